"""Compute, publish or copy an availability report, as a child process of the alarm engine (shell).

:mod:`cfa.reports.generating.job_process` runs the jobs ``as_json``, ``as_html``, ``publish`` and ``copy``.
"""

import asyncio
import tempfile
from pathlib import Path

import msgspec

from cfa.config.report import Receiver, ReportConfig
from cfa.reports.generating.collectors import fetch_counters, open_collectors
from cfa.reports.generating.files import has_pdf
from cfa.reports.generating.job_process import Output
from cfa.reports.generating.order import Order
from cfa.reports.model.public_fields import to_document
from cfa.reports.model.report import Report
from cfa.reports.publishing.edition import (
    DESCRIPTION_FILE,
    MAIL_HTML,
    MAIL_SUBJECT,
    MAIL_TEXT,
    Edition,
    edition_name,
    media_type,
)
from cfa.reports.publishing.saving import save_files
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.rendering.page import render, render_mail_body
from cfa.reports.rendering.subject import mail_subject
from cfa.reports.revising.baseline import save_baseline
from cfa.services.ledgers import ObservedLedger
from fivenines_core.io.buckets import connect_to_bucket
from fivenines_core.io.durable_files import make_folder, replace_durably
from fivenines_core.wire.exclusion import LedgerExclusion

DETAILED_SERVICES_MAX = 50
"""A page on demand passes through the alarm engine's memory, so only the worst services get details."""


async def load_and_compute(order: Order) -> tuple[Report, float]:
    """Compute the report from the configured collectors, and return it with the end of the counts that it needed."""
    counters = await fetch_counters(order.config, order.period.starts_before(order.now))
    async with open_collectors(order.config) as ledgers:
        ledger = ObservedLedger(ledgers)
        return await order.compute(ledger, counters), ledger.read_until


async def _load_exclusions(order: Order) -> list[LedgerExclusion]:
    async with open_collectors(order.config) as ledgers:
        return await ledgers.excluded_times()


def as_json(order: Order, extra_fields: dict[str, object]) -> Output:
    """Return the report as JSON, with ``extra_fields`` added."""
    report, read_until = asyncio.run(load_and_compute(order))
    body = msgspec.json.encode(to_document(report) | extra_fields)
    return Output(body, read_until)


def as_html(order: Order) -> Output:
    """Return the report's page."""
    report, read_until = asyncio.run(load_and_compute(order))
    body = render(report, max_services=DETAILED_SERVICES_MAX).encode()
    return Output(body, read_until)


def publish(order: Order, folder: Path) -> None:
    """Compute the report and save it in ``folder``."""
    tempfile.tempdir = str(folder)  # in a container only the data folder may be writable
    page = f"{order.period.name}/fivenines-{edition_name(order.period.name, order.report.key)}.html"
    link = "" if order.report.public else f"{order.config.console_url.rstrip('/')}/reports/{page}"
    exclusions = asyncio.run(_load_exclusions(order))
    report, _ = asyncio.run(load_and_compute(order))
    save_baseline(folder, order, exclusions, report)
    save_edition(order.report, report, folder, link, logo_file=order.config.supplier.logo_file)


def save_edition(
    settings: ReportConfig, report: Report, folder: Path, link: str = "", *, logo_file: Path | None = None
) -> Edition:
    """Write an edition (one finished report) to ``folder``: its files, its mail bodies and finally their index."""
    default_formats = ["xlsx", "csv", "json"]
    if not settings.formats and has_pdf():
        default_formats.append("pdf")
    formats = ["html", *(settings.formats or default_formats)]
    files = save_files(report, settings.key, formats, folder, logo_file=logo_file)
    has_fixed_services = settings.only and not settings.team  # a team's may also be discovered
    edition = Edition(
        period=report.period,
        made_at=report.computed_at,
        headline=one_line_summary(report),
        files=files,
        key=settings.key,
        title=settings.heading,
        services=list(settings.only if has_fixed_services else report.services),
        public=settings.public,
        reply_to=report.supplier_contact,
    )
    replace_durably(folder / MAIL_SUBJECT, [mail_subject(report).encode()])
    finish_edition(edition, report, folder, link)
    return edition


def finish_edition(edition: Edition, report: Report, folder: Path, link: str = "") -> None:
    """Add the mail bodies to an edition's files, and then the description that marks it as complete."""
    for name, body in zip((MAIL_TEXT, MAIL_HTML), render_mail_body(report, link), strict=True):
        replace_durably(folder / name, [body.encode()])
    replace_durably(folder / DESCRIPTION_FILE, [msgspec.json.encode(edition)])


def copy(source: Path, files: list[str], to: Receiver) -> None:
    """Copy files to a folder or an S3 bucket. Each appears atomically, and a repeat is harmless. Raises ``OSError``."""
    if to.folder is not None:
        make_folder(to.folder)
        for name in files:
            replace_durably(to.folder / name, [(source / name).read_bytes()])
    if to.bucket is not None:
        bucket = connect_to_bucket(to.bucket, to.endpoint_url, to.region)
        for name in files:
            path = f"{to.bucket.removeprefix('s3://').rstrip('/')}/{name}"
            with bucket.open_output_stream(path, metadata={"Content-Type": media_type(name)}) as stream:
                stream.write((source / name).read_bytes())
