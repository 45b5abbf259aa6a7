"""Compute, publish or copy an availability report, as a low-priority child process of the alarm engine (shell).

:mod:`cfa.reports.job_process` starts this program. It passes the job's name (``as_json``, ``publish`` or ``copy``) as
the argument, and the job's parameters pickled on standard input.
"""

import asyncio
import gc
import os
import pickle
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import msgspec

from cfa.config import CfaConfig
from cfa.config.report import Receiver
from cfa.feeds.port import FeedUnavailable
from cfa.reports.collectors import fetch_counters, open_collectors
from cfa.reports.compute import compute_report
from cfa.reports.edition import DESCRIPTION_FILE, MAIL_HTML, MAIL_TEXT, Edition, media_type
from cfa.reports.files import has_pdf, write_report
from cfa.reports.incidents import ReportedIncident
from cfa.reports.layout import one_line_summary
from cfa.reports.model import Report
from cfa.reports.page import render_mail_body
from cfa.reports.period import Period
from fivenines_core.io.buckets import connect_to_bucket
from fivenines_core.io.durable_files import make_folder, replace_durably

NICENESS = 5


async def _load_and_compute(config: CfaConfig, period: Period, incidents: list[ReportedIncident], now: float) -> Report:
    """Fetch the period's request counts from the configured collectors, and compute the report."""
    counters = await fetch_counters(config, period.starts_until(now))
    async with open_collectors(config) as ledgers:
        return await compute_report(config, period, ledgers, incidents, now, counters=counters)


def as_json(
    config: CfaConfig, period: Period, incidents: list[ReportedIncident], now: float, extra_fields: dict[str, object]
) -> None:
    """Print the report as JSON, with ``extra_fields`` added."""
    report = asyncio.run(_load_and_compute(config, period, incidents, now))
    sys.stdout.buffer.write(msgspec.json.encode(msgspec.to_builtins(report) | extra_fields))


def publish(config: CfaConfig, period: Period, incidents: list[ReportedIncident], now: float, folder: Path) -> None:
    """Compute the report and save it in ``folder``."""
    tempfile.tempdir = str(folder)  # in a container only the data folder may be writable
    link = f"{config.console_url.rstrip('/')}/reports/{period.name}/fivenines-{period.name}.html"
    save_edition(config, asyncio.run(_load_and_compute(config, period, incidents, now)), folder, link)


def save_edition(config: CfaConfig, report: Report, folder: Path, link: str = "") -> Edition:
    """Write an edition (one finished report) to ``folder``: its files, its mail bodies and finally their index."""
    configured_formats = config.report.formats if config.report else ()
    formats = ["html", *(configured_formats or ["xlsx", "csv", "json", *["pdf"] * has_pdf()])]
    make_folder(folder)
    with tempfile.TemporaryDirectory() as drafts:
        files = [path.name for path in write_report(report, formats, Path(drafts))]
        copy(Path(drafts), files, Receiver(folder=folder))
    for name, body in zip((MAIL_TEXT, MAIL_HTML), render_mail_body(report, link), strict=True):
        replace_durably(folder / name, [body.encode()])
    edition = Edition(period=report.period, made_at=report.computed_at, headline=one_line_summary(report), files=files)
    replace_durably(folder / DESCRIPTION_FILE, [msgspec.json.encode(edition)])
    return edition


def copy(source: Path, files: list[str], to: Receiver) -> None:
    """Copy files to a folder or an S3 bucket. Each appears atomically, and a repeat is harmless. Raises ``OSError``."""
    if to.folder is not None:
        make_folder(to.folder)
        for name in files:
            replace_durably(to.folder / name, [(source / name).read_bytes()])
    if to.bucket is not None:
        bucket = connect_to_bucket(to.bucket, to.endpoint_url, to.region)
        for name in files:
            path, metadata = f"{to.bucket.removeprefix('s3://').rstrip('/')}/{name}", {"Content-Type": media_type(name)}
            with bucket.open_output_stream(path, metadata=metadata) as stream:
                stream.write((source / name).read_bytes())


def main(job: str) -> None:
    """Run one job with the pickled arguments from standard input."""
    os.nice(NICENESS)
    gc.freeze()
    gc.set_threshold(20_000)  # a report builds many objects that live to its end
    jobs: dict[str, Callable[..., None]] = {"as_json": as_json, "publish": publish, "copy": copy}
    try:
        jobs[job](*pickle.load(sys.stdin.buffer))  # noqa: S301 -- a pipe from the parent
    except FeedUnavailable as error:
        sys.exit(f"the collector's ledger: {error}")
    except (OSError, ValueError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(sys.argv[1])
