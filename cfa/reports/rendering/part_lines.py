"""Word the verdicts on the parts of a report's services, such as their tenants (pure)."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from cfa.reports.model.report import Report, ReportedPart, ServiceUptime
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.wording import counts_checks, exact, part_noun, rests_on_checks_alone, some
from cfa.services.part_summary import MAX_NAMED, summary_of
from cfa.uptime.timeline import worst_first
from fivenines_core.model.formatting import join_names
from fivenines_core.model.part_wording import common_label, plural_label
from fivenines_core.model.uptime_wording import all_failed
from fivenines_core.wire.part import parse_name, parts_among
from fivenines_core.wire.traffic import OTHER

MAX_SERVICES = 3
HARDER_FACTOR = 1.25
HARDER_SECONDS = 60
"""A part was hit clearly harder if its downtime exceeds that of its service both by the factor and by the seconds."""


def parts_line(report: Report, service: str) -> str:
    """Return a line such as ``1 of 140 tenants missed: elm 97.1 %``; empty if the service has no parts."""
    parts = [line for line in report.parts if line.service == service]
    summary = summary_of(parts)
    whole = next((line for line in report.uptime if line.service == service), None)
    if summary and whole and (doubt := doubt_about(parts, whole)):
        summary += f"; {doubt}"
    return summary


def some_parts(service: str, parts: Sequence[str], report: Report) -> str:
    """Return text such as ``customer Acme Inc.`` or ``routes cart, login, search and 2 more``."""
    label = common_label(line.label for line in report.parts if line.service == service and line.part in parts)
    names = _titles(service, parts[:MAX_NAMED], report)
    has_customers_titles = {customer.title for customer in report.customers}.issuperset(names)
    noun = "customer" if has_customers_titles else part_noun(label)
    if more := parts[MAX_NAMED:]:
        names.append(f"{len(more):,} more")
    return f"{noun if len(names) == 1 else plural_label(noun)} {join_names(names)}"


def hit_hardest(report: Report, service: str) -> str:
    """Name the parts that missed the objective and were hit clearly harder than their whole service; empty if none."""
    missed = _missed_parts(report, service)
    if not missed:
        return ""
    whole = next(line for line in report.uptime if line.service == service)
    return _with_losses(service, [line for line in missed if _was_hit_harder(line, whole)], report)


def _missed_parts(report: Report, service: str) -> list[ReportedPart]:
    return [line for line in report.parts if line.service == service and line.uptime_verdict == "missed"]


def _was_hit_harder(part: ReportedPart, whole: ServiceUptime) -> bool:
    if whole.has_only_failures:
        return False
    if part.has_only_failures:  # its few requests may amount to little downtime
        return True
    average = whole.downtime_seconds or 0.0
    return (part.downtime_seconds or 0.0) >= max(HARDER_FACTOR * average, average + HARDER_SECONDS)


def _with_losses(service: str, parts: Sequence[ReportedPart], report: Report) -> str:
    titles = _titles(service, [line.part for line in parts], report)
    return some(f"{title} ({_loss(line)})" for title, line in zip(titles, parts, strict=True))


def _loss(line: ReportedPart) -> str:
    if line.has_only_failures:
        return all_failed(line.failed_requests)
    return f"down {exact(line.downtime_seconds)}"


def _titles(service: str, parts: Sequence[str], report: Report) -> list[str]:
    """Return the parts' names for people, such as ``Acme Inc.`` for ``acme``.

    A part gets a customer's title only if no other customer has that part, and the customer has no other part of the
    service. Any other part keeps its name.
    """
    candidates = defaultdict(list)  # for each part, one title from every customer who has it
    for customer in report.customers:
        of_customer = [part for part in parts_among(map(parse_name, customer.services)) if part.service == service]
        for part in of_customer:
            candidates[part.name].append(customer.title if len(of_customer) == 1 else part.name)
    titles = {part: names[0] for part, names in candidates.items() if len(names) == 1}
    titles[OTHER] = "all others together"
    return [titles.get(part, part) for part in parts]


def named_parts_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield lines on what the figures of the report's named parts rest on. The summary has those without requests."""
    for line in report.uptime:
        if line.about in report.named_parts and line.has_requests:
            yield report.title_of(line.service), basis_of_part(line, report)


def basis_of_part(line: ServiceUptime, report: Report) -> str:
    """Return a sentence on what a part's figures rest on."""
    part = line.about.name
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
        parts = _with_losses(service, _missed_parts(report, service), report)
        yield report.title_of(service), f"its objective was missed only for {parts}."
    if more := services[MAX_SERVICES:]:
        yield "Also missed in part", f"{some(map(report.title_of, more))}."
