"""Render the report as a self-contained HTML page and as a mail body, with Jinja templates (shell)."""

import datetime as dt
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import jinja2
import jinja2.ext
import numpy as np

from cfa.reports.figures.strip import SHADES, merge_runs, shade, strip, strip_title
from cfa.reports.model.report import Report
from cfa.reports.rendering import kind_wording, layout, trend_wording, wording
from cfa.reports.rendering.accounts import build_accounts
from cfa.reports.rendering.customer_tables import customer_tables
from cfa.reports.rendering.events import build_events
from cfa.reports.rendering.gaps import gap_lines
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.listings import build_listings
from cfa.reports.rendering.overview import build_overview
from cfa.reports.rendering.part_lines import parts_line
from cfa.reports.rendering.public_document import build_document
from cfa.reports.rendering.public_page import public_html, public_text
from cfa.reports.rendering.services_table import services_table
from cfa.reports.rendering.source_chart import STROKES, source_chart
from cfa.reports.rendering.tenants import recorded_lines, tenant_rows, tenants_outcome
from cfa.reports.rendering.trend_charts import hours_chart, weeks_chart
from fivenines_core.model.formatting import WHAT_IT_SEES, objective_percent, plural, sample_note
from fivenines_core.model.unbroken import with_unbroken_values

PAGE_ROWS = 1000
MAIL_ROWS = 10
"""The maximum number of rows per list in the mail, because Gmail clips long messages."""
CUSTOMER_ROWS = 10
"""The rows that each table of customers shows. One outage can put a thousand customers into it."""

_INDENTATION = re.compile(r"^ +", re.MULTILINE)
_BREAKS_NEXT_TO_TAG = re.compile(r"(?<=>)\n+|\n+(?=<|\{[%#])")
_ENDS_OF_OUTPUT_LINES = ("</tr>", "</p>", "</li>", "</h1>", "</h2>", "</h3>", "</section>")


def render(
    report: Report,
    max_rows: int = PAGE_ROWS,
    max_services: int | None = None,
    *,
    on_paper: bool = False,
    logo_file: Path | None = None,
) -> str:
    """Render the HTML page, which loads no external resources.

    Each list is cut after ``max_rows`` rows, with a note on where to find the rest. Only the worst ``max_services``
    services get details and trends. ``on_paper`` leaves out what the page folds away for engineers.
    Only a public report has a logo.
    """
    if report.public:
        return public_html(report, max_rows, logo_file, on_paper=on_paper)
    if report.judges_tenants:
        return _render_tenants(report, max_rows)
    headlines = layout.build_headlines(report)
    of_services = [one for one in headlines if one.figure.of_service]
    pageless = [] if max_services is None else of_services[max_services:]  # these are listed without details
    return _render_template(
        "report.html.j2",
        report,
        most=max_rows,
        on_paper=on_paper,
        counts_requests=layout.counts_requests(report),
        probes={
            line.scope: line.ratio for line in report.totals if (line.scope_kind, line.source) == ("service", "canary")
        },
        max_services=max_services,
        headlines=headlines,
        pageless={one.name for one in pageless},
        locations=layout.locations_by_service(report),
        has_store=layout.has_store(report),
        sources=layout.sources_with_data(report),
        by_letter=layout.sla_figures_by_source(report),
        sections=layout.build_sections(report),
        outages=layout.outage_rows((incident for incident in report.incidents if not incident.blip), None, report),
        incident_seconds=layout.paged_seconds(report),
    )


def render_mail_body(report: Report, link: str) -> tuple[str, str]:
    """Render the mail as text and as HTML. Mail clients drop SVG and style sheets, so it uses inline-styled tables."""
    if report.public:  # without the logo, because many mail clients refuse a picture that is part of the HTML
        return public_text(report, MAIL_ROWS), public_html(report, MAIL_ROWS, logo_file=None)
    values = {
        "most": MAIL_ROWS,
        "link": link,
        "headlines": layout.build_headlines(report),
    }
    text, html = (_render_template(f"mail.{kind}.j2", report, **values) for kind in ("txt", "html"))
    return text, html


class _CompactHtml(jinja2.ext.Extension):
    """Keeps the layout of the HTML templates out of the output, because Gmail clips long messages.

    Indentation is removed, and so are line breaks next to an HTML tag or a Jinja statement, except after a row, a
    paragraph and the like. A template that needs a space at such a break writes ``{{ " " }}``.
    """

    def preprocess(self, source: str, name: str | None, filename: str | None = None) -> str:  # noqa: ARG002
        """Return the source to compile. That of the text mail stays as it is."""
        if name and name.endswith(".txt.j2"):
            return source
        return _BREAKS_NEXT_TO_TAG.sub(_hide_line_breaks, _INDENTATION.sub("", source))


def _hide_line_breaks(breaks: re.Match[str]) -> str:
    """Put line breaks into a Jinja comment. Deleting them would change the line numbers in tracebacks."""
    if breaks.string.endswith(_ENDS_OF_OUTPUT_LINES, 0, breaks.start()):
        return breaks.group()
    return "{#" + breaks.group() + "#}"


def _environment(report: Report) -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(Path(__file__).with_name("templates")),
        autoescape=jinja2.select_autoescape(["html.j2"]),
        extensions=[_CompactHtml],
        trim_blocks=True,
        lstrip_blocks=True,
        undefined=jinja2.StrictUndefined,
        optimized=False,  # a template is compiled for one report, so folding its constants costs more than it saves
    )
    # These functions of ``wording`` become filters under their own names.
    names = (
        "against",
        "availability",
        "budget",
        "coverage",
        "duration",
        "exact",
        "impact",
        "time_to_page",
        "interval",
        "within",
    )
    filters: dict[str, Any] = {
        "stamp": lambda at: f"{report.span.local(at):%Y-%m-%d %H:%M:%S}",
        "budget_cost": lambda outage: wording.budget_cost(outage, report.title_of),
        "local": report.span.format_time,
        "day": lambda text: f"{dt.date.fromisoformat(text):%a}",
        "number": lambda value: f"{value:,}",
        "objective_percent": objective_percent,
        "service_title": report.title_of,
        "off_seconds": lambda outage: layout.off_seconds(outage, report),
        "parts_line": lambda service: parts_line(report, service),
        "strip_of_source": lambda source: _render_source_strip(report, source),
        "in_time": wording.in_time,
        "facts": lambda page: layout.mail_facts(page, report),
        "story": lambda page: layout.describe_failures(page, report),
    }
    environment.filters |= filters | {name: getattr(wording, name) for name in names}
    environment.globals |= {"wording": wording, "plural": plural, "strip": strip, "shade": shade, "SHADES": SHADES}
    environment.globals |= {"trend_wording": trend_wording, "weeks_chart": weeks_chart, "hours_chart": hours_chart}
    environment.globals |= {"source_chart": source_chart, "STROKES": STROKES, "WHAT_IT_SEES": WHAT_IT_SEES}
    environment.globals["strip_title"] = strip_title
    environment.globals["CUSTOMER_ROWS"] = CUSTOMER_ROWS
    environment.globals["kind_wording"] = kind_wording
    return environment


def _render_template(template: str, report: Report, **values: Any) -> str:
    accounts = build_accounts(report)
    events = build_events(report, accounts, values["most"])
    left_out = {row for rows in events.left_out for row in rows}
    text = (
        _environment(report)
        .get_template(template)
        .render(
            report=report,
            title=layout.report_title(report),
            accounts=accounts,
            events=events,
            overview=build_overview(report),
            customer_tables=customer_tables(report),
            services=services_table(report, accounts, left_out, values["most"]),
            listings=build_listings(report, accounts, values["most"]),
            jobs=job_lines(report),
            sample_note=sample_note(report.sample_until, report.time_zone),
            counted_until=layout.counted_until(report),
            lists={kind: lines for kind in ("service", "table") if (lines := layout.ranked_totals(report, kind))},
            **values,
        )
    )
    return text if template.endswith(".txt.j2") else with_unbroken_values(text)


def _render_tenants(report: Report, most: int) -> str:
    template = _environment(report).get_template("tenants.html.j2")
    # The tiers are worded as in each tenant's own statement.
    statement = build_document(replace(report, uptime=report.uptime[:1]), most)
    html = template.render(
        report=report,
        most=most,
        outcome=tenants_outcome(report),
        remarks=[*gap_lines(report), *recorded_lines(report)],
        rows=tenant_rows(report, most),
        tiers=statement.tiers,
    )
    return with_unbroken_values(html)


def _render_source_strip(report: Report, source: str) -> str:
    counts = {line.start: (line.good, line.bad) for line in report.timeline if line.source == source}
    starts = report.span.starts_before(report.until)
    good, bad = np.array([counts.get(start, (0, 0)) for start in starts], dtype=np.int64).reshape(-1, 2).T
    return strip(merge_runs(starts, good, bad), report.span)
