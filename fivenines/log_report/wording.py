"""Write the texts of a report from access logs: its method, its caveats and its table of the worst parts (pure).

The parts of a service are typically its tenants, so the texts for users say "tenant".
"""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise

from cfa.reports.figures.accounting import REQUEST_NOTES
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering.kind_wording import rests_on
from cfa.reports.rendering.tenants import tenant_rows
from cfa.uptime.part_calculator import PartUptime
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.terms import covered_share
from fivenines_core.model.contracts import Sla
from fivenines_core.model.formatting import duration, failed_percent, uptime_percent
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.part import ServiceOrPart
from fivenines_core.wire.traffic import OTHER

WORST_PARTS = 10
UNDERSTATED_FACTOR = 2
UNDERSTATED_SHARE = 0.01
UNDERSTATED_FAILURES = 10
"""The report warns that a tenant's downtime may be too low if it has at least ``UNDERSTATED_FAILURES`` failed requests,
and their share exceeds both ``UNDERSTATED_SHARE`` and ``UNDERSTATED_FACTOR`` times its share of downtime.
"""
NOTABLE_SHARE = 0.01
"""A note says where the logs begin and end if more than this share of the period lies outside them."""
UNNAMED_SERVICE = "service"
SETTINGS_IGNORED = (
    "A configured service counts its log by other rules, which do not apply here. "
    "To use them, give --bad, --good, --excluded or --fails-after."
)
ONLY_THE_LOG = (
    "The logs show no checks, planned work or excluded time, so none were taken into account. An outage in which no "
    "request was logged counts only if an operator has recorded it."
)
NO_SILENCE = "The logs have requests in every five-minute interval that counts."
STATEMENTS_DIFFER = (
    "The report has fivenines' own figure, and each customer's statement has that of their contract. Both count the "
    "lines by this command's options, not by the service's settings."
)
_CONTRACT_COLUMNS = ("Uptime", "Verdict", "Down", "Credit", "Failed requests")
ACCOUNTING = (
    *REQUEST_NOTES,
    (
        "A run of failures of the whole service counts for every tenant, if three tenants fail in it that had a success "
        "in the hour before."
    ),
    (
        "Uptime is 1 − downtime ÷ watched time. The logs are watched from their first request to their last, except "
        "for a silence of over a week, which may be missing files."
    ),
    (
        "The objective is missed if the downtime is longer than the whole period allows. It is met if that allowance "
        "also covers the time that is unknown, as when the logs end early or a file is missing."
    ),
)


def without_options(note: str) -> str:
    """Return a note for a document, without its sentences that name an option of the command."""
    sentences = re.split(r"(?<=\.) (?=[A-Z-])", note)
    return " ".join(each for each in sentences if not re.search(r"(^| )--[a-z]", each))


def origin(*, has_given_downtime: bool) -> str:
    """Say, in words that a customer may read, where the figures come from."""
    if has_given_downtime:
        return "The figures come from access logs, and from the downtime that an operator has recorded."
    return "All figures come from access logs."


def limits_of_figures(report: Report) -> Iterator[str]:
    """Yield the ways in which the tenants' figures may look better than the truth."""
    understated = sorted(filter(_may_be_understated, report.parts), key=_failed_share, reverse=True)
    if understated:
        shares = [f"{line.part} {failed_percent(_failed_share(line))}" for line in understated[:WORST_PARTS]]
        # Under business hours, only the failures within them are known, but the requests of all hours.
        at_least = "" if report.counts_all_time else ", at least"
        yield f"Downtime may be too low for tenants that are often idle. A far larger share of their requests failed{at_least}: {', '.join(shares)}."
    yield from without_a_part(report)


def _failed_share(line: PartUptime) -> float:
    return line.failed_requests / line.requests


def _may_be_understated(line: PartUptime) -> bool:
    if line.failed_requests < UNDERSTATED_FAILURES:
        return False
    downtime_share = 1 - (line.uptime or 0)
    return _failed_share(line) > max(UNDERSTATED_FACTOR * downtime_share, UNDERSTATED_SHARE)


def without_a_part(report: Report) -> Iterator[str]:
    """Yield a note if requests that belong to no tenant have failed, or are most of all requests."""
    all_requests = sum(line.requests for line in report.parts)
    for line in report.parts:
        if line.part == OTHER and (line.failed_requests or 2 * line.requests > all_requests):
            yield f"Requests without a usable {line.label}, or without a match of the pattern, count as other: {line.requests:,}."


def uncovered_time(log: CountedLog, period: Period, names: Sequence[ServiceOrPart] = ()) -> Iterator[str]:
    """Yield notes, which a customer may read, on the time in which the service or these parts were not watched."""
    watched = union([*log.watched, *log.downtime_in(period, names)])
    first_watched, _ = watched[0]
    _, last_watched = watched[-1]
    if covered_share([(first_watched, last_watched)], period) < 1 - NOTABLE_SHARE:
        first, last = (f"{period.local(at):%d %b %Y %H:%M}" for at in (log.sums.first_at, log.sums.last_at))
        yield f"The logs reach from {first} to {last}. The rest of the period was not watched."
    yield from long_silences(watched, period)


def long_silences(watched: Sequence[Span], period: Period) -> Iterator[str]:
    """Yield a note on each hole that a log's watched time has in a period. Its length is given with the gaps."""
    silences = [(end, start) for (_, end), (start, _) in pairwise(watched)]
    for since, until in clip(silences, period.start, period.end):
        yield (
            f"The logs have no line from {time_range((since, until), period.zone)}. "
            "That time was not watched, because a silence of over a week may be missing files."
        )


def downtime_and_divisor(report: Report) -> str:
    """Return the downtime and the time that it is divided by, such as ``down 3 min in 12 d of watched time``.

    Under a contract, the downtime is that of the worst line. A contract that counts in intervals divides by all the
    time that it covers, and not by the watched time.
    """
    watched = duration(max(line.watched_seconds for line in report.uptime))
    if report.contract is None:
        down = f"down {duration(report.uptime[0].downtime_seconds or 0.0)} in {watched} of watched time"
        return "; ".join([down, *_beside_the_verdict(report), *_basis(report.uptime[0], report)])
    worst = max(report.uptime, key=lambda line: line.downtime_seconds or 0.0)
    is_by_intervals = report.contract.counting.interval is not None
    divisor = f"the contract's {duration(report.counted_seconds)}" if is_by_intervals else f"{watched} of watched time"
    down = f"the worst was down {duration(worst.downtime_seconds or 0.0)} in {divisor}"
    return "; ".join([down, *_basis(worst, report)])


def _basis(line: ServiceUptime, report: Report) -> Iterator[str]:
    if basis := rests_on(line, report):
        whose = "the service's" if len(report.uptime) == 1 else "its"
        yield f"{whose} result rests on {basis}"


def _beside_the_verdict(report: Report) -> Iterator[str]:
    """Yield remarks on a verdict that may surprise: it is met despite a low uptime, or tenants have missed theirs."""
    line = report.uptime[0]
    if line.uptime_verdict == "met" and (line.uptime or 0.0) < line.objective:
        yield f"that meets the objective, which allows {duration(line.downtime_allowed_seconds or 0.0)} in the whole period"
    tenants = [each for each in report.parts if each.part != OTHER]
    if missed := sum(each.uptime_verdict == "missed" for each in tenants):
        yield f"tenants that missed the objective: {missed:,} of {len(tenants):,}"


def unreadable_lines(count: int) -> Iterator[str]:
    """Yield a note, which a customer may read, if any lines could not be read."""
    if count:
        yield f"Unreadable lines in the logs: {count:,}. They count neither way, and may have been failed requests."


def no_credit(sla: Sla, period: Period) -> str:
    """Say why a period earns no credit."""
    return (
        f"No credit is given for {period.name}, because the SLA {sla.name} is settled by the {sla.every}. "
        f"Choose one with --{sla.every}."
    )


def worst_tenants(report: Report) -> list[tuple[str, ...]]:
    """Return a table of the worst tenants in a report under a contract, which lists them first."""
    return [(f"Worst of {len(report.parts):,}", *_CONTRACT_COLUMNS), *tenant_rows(report, WORST_PARTS)]


def worst_customers(statements: Sequence[Statement]) -> list[tuple[str, ...]]:
    """Return a table of the worst customers' lines. The ``statements`` must be sorted with the worst first."""
    rows: list[tuple[str, ...]] = [(f"Customers, worst of {len(statements):,}", "Period", "For", *_CONTRACT_COLUMNS)]
    for row, report in statements[:WORST_PARTS]:
        rows += [(row.name, row.period, *cells) for cells in tenant_rows(report, WORST_PARTS)]
    return rows


def worst_parts(report: Report) -> list[tuple[str, ...]]:
    """Return a table of the parts with the most downtime, or nothing if none has any."""
    rows: list[tuple[str, ...]] = [
        (
            line.part,
            uptime_percent(line.uptime),
            duration(line.downtime_seconds),
            f"{line.failed_requests:,} of {line.requests:,}",
        )
        for line in report.parts[:WORST_PARTS]
        if line.downtime_seconds and line.uptime is not None
    ]
    return [(f"Worst of {len(report.parts):,}", "Uptime", "Down", "Failed requests"), *rows] if rows else []
