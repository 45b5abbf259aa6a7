"""Fill the templates of a public report (shell)."""

import base64
from pathlib import Path

import jinja2

from cfa.reports.model.report import Report
from cfa.reports.rendering.public_document import build_document
from cfa.reports.rendering.public_events import merged_events
from fivenines_core.io.logo import read_logo
from fivenines_core.model.unbroken import with_unbroken_values

_TEMPLATES = jinja2.Environment(
    loader=jinja2.FileSystemLoader(Path(__file__).parent / "templates" / "public"),
    autoescape=jinja2.select_autoescape(["html.j2"]),
    trim_blocks=True,
    lstrip_blocks=True,
    undefined=jinja2.StrictUndefined,
)
_TEMPLATES.globals["merged_events"] = merged_events


def public_html(report: Report, most: int, logo_file: Path | None, *, on_paper: bool = False) -> str:
    """Render the page, which also serves for the PDF and the mail. Each list has at most ``most`` items."""
    template = _TEMPLATES.get_template("report.html.j2")
    logo = _data_url(logo_file) if logo_file else None
    return with_unbroken_values(template.render(document=build_document(report, most), logo=logo, on_paper=on_paper))


def public_text(report: Report, most: int) -> str:
    """Render the mail's plain text."""
    return _TEMPLATES.get_template("report.txt.j2").render(document=build_document(report, most))


def _data_url(logo_file: Path) -> str | None:
    try:
        logo = read_logo(logo_file)
    except ValueError:  # a logo that has been moved since the start must not hold up a report
        return None
    return f"data:{logo.content_type};base64,{base64.b64encode(logo.body).decode()}"
