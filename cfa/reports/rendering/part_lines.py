"""Word the verdicts on the parts of a report's services, such as their tenants (pure)."""

from collections.abc import Collection, Iterator, Sequence

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.wording import counts_checks, rests_on_checks_alone
from cfa.services.part_summary import MAX_NAMED, summary_of
from cfa.uptime.timeline import worst_first
from fivenines_core.model.formatting import join_names
from fivenines_core.model.part_wording import common_label, plural_label
from fivenines_core.model.subject import part_of

MAX_SERVICES = 3


def parts_line(report: Report, service: str) -> str:
    """Return a line such as ``1 of 140 tenants missed: elm 97.1 %``; empty if the service has no parts."""
    parts = [line for line in report.parts if line.service == service]
    summary = summary_of(parts)
    gaps = next((line.gaps for line in report.uptime if line.service == service), ()) if summary else ()
    if doubt := doubt_about(parts, gaps):
        summary += f"; {doubt}"
    return summary.replace(" %", "\N{NO-BREAK SPACE}%")


def some_parts(service: str, parts: Sequence[str], report: Report) -> str:
    """Return text such as ``tenant acme`` or ``tenants acme, birch, elm and 2 more``."""
    label = common_label(line.label for line in report.parts if line.service == service and line.part in parts)
    names = list(parts[:MAX_NAMED])
    if more := parts[MAX_NAMED:]:
        names.append(f"{len(more):,} more")
    return f"{label if len(names) == 1 else plural_label(label)} {join_names(names)}"


def named_parts_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on what the figures of the report's named parts rest on."""
    for line in report.uptime:
        if line.service in report.named_parts:
            yield report.title_of(line.service), basis_of_part(line, report)


def basis_of_part(line: ServiceUptime, report: Report) -> str:
    """Return a sentence on what a part's figures rest on."""
    part = part_of(line.service)
    if line.has_requests and not counts_checks(line):
        return f"Only the requests for “{part}” are considered."
    if line.has_requests:
        return f"Only the requests for “{part}” are considered, together with any checks of the service."
    if line.uptime is None:
        return f"No requests for “{part}” were counted, so there is no figure."
    if not rests_on_checks_alone(line, report):
        return f"No requests for “{part}” were counted."
    return f"No requests for “{part}” were counted, so the figure is that of the service's checks alone."


def missed_parts_lines(report: Report, explained: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on parts that missed, but not for the services that it has ``explained`` already.

    A service may meet its objective while a small tenant is down for an hour.
    """
    missed = [line for line in report.parts if line.uptime_verdict == "missed" and line.service not in explained]
    missed.sort(key=worst_first)
    services = list(dict.fromkeys(line.service for line in missed))
    for service in services[:MAX_SERVICES]:
        yield f"Within {report.title_of(service)}", parts_line(report, service)
    if more := services[MAX_SERVICES:]:
        yield "Other services with parts that missed", f"{len(more):,}"
