"""Write a report to files in the requested formats (shell)."""

import contextlib
import io
from collections.abc import Sequence
from pathlib import Path

import msgspec

from cfa.config.report import FORMATS
from cfa.reports.model.public_fields import to_document
from cfa.reports.model.report import Report
from cfa.reports.rendering.page import render
from cfa.reports.rendering.paper import paper_size
from cfa.reports.rendering.sheets import csv_bytes, table_columns, write_csv, write_parquet, write_xlsx
from cfa.reports.rendering.workbook import workbook_bytes

PDF_ROWS = 40
PUBLIC_PDF_ROWS = 200
"""The most rows of a list in a PDF. A public one has more, because a customer may get no other format."""
PDF_ALL_SERVICES_MAX, PDF_WORST_SERVICES = 25, 5
"""Details are slow to lay out, so a PDF with over 25 services has them only for the worst 5."""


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
    except ImportError, OSError:
        return False
    return True


def _encode_json(value: object) -> bytes:
    return msgspec.json.format(msgspec.json.encode(value)) + b"\n"


def _encode_pdf(report: Report, logo_file: Path | None) -> bytes:
    import weasyprint  # noqa: PLC0415 -- an optional dependency

    if report.public:
        html = render(report, PUBLIC_PDF_ROWS, on_paper=True, logo_file=logo_file)
    else:
        services = max(len(report.uptime), sum(summary.scope_kind == "service" for summary in report.summaries))
        html = render(report, PDF_ROWS, None if services <= PDF_ALL_SERVICES_MAX else PDF_WORST_SERVICES, on_paper=True)
    paper = weasyprint.CSS(string=f"@page {{ size: {paper_size(report.time_zone)} }}")
    return bytes(weasyprint.HTML(string=html).write_pdf(stylesheets=[paper], presentational_hints=True))
