"""Fetch a report from the alarm engine, and write a report to files in the requested formats (shell)."""

import contextlib
import io
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

import aiohttp
import msgspec

from cfa.config.report import FORMATS
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.public_fields import from_document, to_document
from cfa.reports.model.report import Report
from cfa.reports.rendering.page import render
from cfa.reports.rendering.sheets import csv_bytes, table_columns, write_csv, write_parquet, write_xlsx
from cfa.reports.rendering.workbook import workbook_bytes
from cfa.uptime.book import UptimeRecord
from fivenines_core.io.http_client import http_session

REPORT_TIMEOUT_SECONDS = 900.0
REPORT_CONNECT_SECONDS = 30.0
"""On a busy machine, a process of low priority may not run for seconds."""
PDF_ROWS = 40
PUBLIC_PDF_ROWS = 200
"""The most rows of a list in a PDF. A public one has more, because a customer may get no other format."""
PDF_ALL_SERVICES_MAX, PDF_WORST_SERVICES = 25, 5
"""Details are slow to lay out, so a PDF with over 25 services has them only for the worst 5."""

T = TypeVar("T")
Query = Mapping[str, str | Sequence[str]]


class ReportUnavailable(OSError):
    """The alarm engine did not return a report. The message gives the cause and a remedy."""


class _IncidentList(msgspec.Struct):
    incidents: list[ReportedIncident]


async def fetch_report(
    cfa_url: str, week: str, headers: dict[str, str] | None = None, path: str = "/v1/report", query: Query | None = None
) -> Report:
    """Fetch ``GET /v1/report``. Raises ``ValueError`` for an invalid week, or :class:`ReportUnavailable`."""
    return await _fetch(cfa_url, path, {"week": Period.parse(week).name, **(query or {})}, headers, _decode_report)


def _decode_report(body: bytes) -> Report:
    return from_document(msgspec.json.decode(body, type=dict[str, Any]))


async def fetch_incidents(cfa_url: str, start: float, end: float, headers: dict[str, str]) -> list[ReportedIncident]:
    """Fetch ``GET /v1/report/incidents``. Raises :class:`ReportUnavailable`."""
    query = {"since": f"{start:.0f}", "until": f"{end:.0f}"}
    decode = msgspec.json.Decoder(_IncidentList).decode
    return (await _fetch(cfa_url, "/v1/report/incidents", query, headers, decode)).incidents


async def fetch_record(cfa_url: str, since: float, headers: dict[str, str]) -> UptimeRecord:
    """Fetch ``GET /v1/report/outages``. Raises :class:`ReportUnavailable`."""
    decode = msgspec.json.Decoder(UptimeRecord).decode
    return await _fetch(cfa_url, "/v1/report/outages", {"since": f"{since:.0f}"}, headers, decode)


async def _fetch(
    cfa_url: str, path: str, query: Query, headers: dict[str, str] | None, decode: Callable[[bytes], T]
) -> T:
    timeout = aiohttp.ClientTimeout(total=REPORT_TIMEOUT_SECONDS, connect=REPORT_CONNECT_SECONDS)
    try:
        async with (
            http_session(timeout=timeout, headers=headers) as session,
            session.get(f"{cfa_url.rstrip('/')}{path}", params=query) as response,
        ):
            body = await response.read()
    except (aiohttp.ClientError, OSError, TimeoutError) as error:
        raise ReportUnavailable(
            f"no alarm engine at {cfa_url} ({str(error) or 'no answer'}): start it with `fivenines up` or `fivenines cfa run`, set"
            " cfa.host and cfa.port, or read the ledger's files with `fivenines report --history`"
        ) from error
    if response.status != 200:
        raise ReportUnavailable(
            f"the alarm engine at {cfa_url} answered HTTP {response.status}: {_error_message(body)}"
        )
    try:
        return decode(body)
    except msgspec.DecodeError as error:
        raise ReportUnavailable(
            f"the server at {cfa_url} is not an alarm engine of this version ({error}): set cfa.host and cfa.port, or upgrade it"
        ) from error


def _error_message(body: bytes) -> str:
    """Extract the error message from a response body, JSON or not."""
    try:
        return str(msgspec.json.decode(body, type=dict[str, Any])["error"])
    except (msgspec.DecodeError, KeyError):
        return body[:300].decode(errors="replace")


def write_report(report: Report, formats: Sequence[str], out_dir: Path, logo_file: Path | None = None) -> list[Path]:
    """Write the report in each format and return the paths. Raise ``ValueError`` (unknown format) or ``OSError``."""
    check_formats(formats)
    out_dir.mkdir(parents=True, exist_ok=True)
    stem = out_dir / f"fivenines-{report.period}"
    table_writers = {"csv": write_csv, "xlsx": write_xlsx, "parquet": write_parquet}
    paths: list[Path] = []
    for name in (known for known in FORMATS if known in formats):
        if name == "xlsx" and report.public and report.proof:
            paths.append(Path(f"{stem}-workbook.xlsx"))
            paths[-1].write_bytes(workbook_bytes(report))
        if name in table_writers:
            paths += table_writers[name](report, stem)
        else:
            paths.append(Path(f"{stem}.{name}"))
            paths[-1].write_bytes(encode(report, name, logo_file))
        if name == "csv" and not report.public and not report.judges_tenants:
            paths.append(Path(f"{stem}-provenance.json"))
            paths[-1].write_bytes(_encode_json(report.provenance))
    return paths


def encode(report: Report, file_format: str, logo_file: Path | None = None) -> bytes:
    """Return the report as ``json``, ``pdf`` or ``html``, or its proof as ``xlsx`` (the workbook) or ``csv``.

    Only a public report shows the logo.
    """
    if file_format == "xlsx":
        return workbook_bytes(report)
    if file_format == "csv":
        return csv_bytes(table_columns(report, "proof"))
    if file_format == "json":
        return _encode_json(to_document(report))
    if file_format == "pdf":
        return _encode_pdf(report, logo_file)
    return render(report, logo_file=logo_file).encode()


def check_formats(formats: Sequence[str]) -> None:
    """Raise ``ValueError`` if a format is unknown or unavailable, listing the known formats or what to install."""
    unknown = [name for name in formats if name not in FORMATS]
    if unknown or not formats:
        raise ValueError(f"unknown format {', '.join(unknown) or '(none)'}: there are {', '.join(FORMATS)}")
    if "pdf" in formats and not has_pdf():
        raise ValueError(
            "PDF needs WeasyPrint and Pango: python -m pip install 'weasyprint>=66', and see docs/guide/report.md"
        )


def has_pdf() -> bool:
    """Return True if the libraries for writing PDF are installed."""
    try:
        with contextlib.redirect_stdout(io.StringIO()):  # without Pango it prints advice there
            import weasyprint  # noqa: F401, PLC0415 -- an optional dependency
    except (ImportError, OSError):
        return False
    return True


def _encode_json(value: object) -> bytes:
    return msgspec.json.format(msgspec.json.encode(value)) + b"\n"


def _encode_pdf(report: Report, logo_file: Path | None) -> bytes:
    import weasyprint  # noqa: PLC0415 -- an optional dependency

    if report.public:
        html = render(report, PUBLIC_PDF_ROWS, logo_file=logo_file)
    else:
        services = max(len(report.uptime), sum(summary.scope_kind == "service" for summary in report.summaries))
        html = render(report, PDF_ROWS, None if services <= PDF_ALL_SERVICES_MAX else PDF_WORST_SERVICES, on_paper=True)
    return bytes(weasyprint.HTML(string=html).write_pdf())
