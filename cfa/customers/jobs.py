"""Compute customers' drafts and write their files, as a low-priority child process of the alarm engine (shell)."""

import asyncio
import shutil
from collections.abc import Sequence
from functools import cache
from pathlib import Path

import msgspec

from cfa.customers.documents import Draft, pack, unpack
from cfa.customers.files import Released
from cfa.customers.naming import file_name, subject_title
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.files import check_formats, encode, has_pdf
from cfa.reports.jobs import finish_edition
from cfa.reports.publishing.edition import Edition
from cfa.reports.rendering.layout import one_line_summary
from fivenines_core.io.durable_files import make_folder, replace_durably


def drafts(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> bytes:
    """Return the drafts as MessagePack."""

    async def compute() -> list[Draft]:
        async with open_collectors(figures.config) as ledgers:
            return [Draft(row, pack(report)) async for row, report in figures.reports(ledgers, contracts)]

    return msgspec.msgpack.encode(asyncio.run(compute()))


def render(document: bytes, file_format: str, logo_file: Path | None) -> bytes:
    """Return a packed report as HTML or PDF, or its proof as XLSX or CSV."""
    check_formats([file_format])
    return encode(unpack(document), file_format, logo_file)


def write_edition(released: Released, logo_file: Path | None) -> None:
    """Write the edition of a released report."""
    if released.read() is not None:  # the job before this one may have written it
        return
    formats = _page_formats()
    report = unpack(released.document)
    if report.proof:  # the workbook is made from it
        formats = (*formats, "xlsx")
    shutil.rmtree(released.folder, ignore_errors=True)
    make_folder(released.folder)
    names = {file_format: file_name(report, file_format) for file_format in formats}
    for file_format, name in names.items():
        replace_durably(released.folder / name, [encode(report, file_format, logo_file)])
    edition = Edition(
        period=report.period,
        made_at=report.computed_at,
        headline=one_line_summary(report),
        files=list(names.values()),
        key=released.edition_key,
        title=subject_title(report),
        services=list(report.services),
        public=True,
        reply_to=report.supplier_contact,
    )
    finish_edition(edition, report, released.folder)


@cache  # an attempt to load WeasyPrint is slow even if it fails
def _page_formats() -> tuple[str, ...]:
    return ("html", "pdf") if has_pdf() else ("html",)
