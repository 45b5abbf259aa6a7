"""Word the figures of tenants under a contract, alike for the terminal and the page of a log's report (pure)."""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import gaps_outcome
from cfa.reports.rendering.public_durations import DurationFormat
from fivenines_core.model.customer_wording import NOTHING
from fivenines_core.model.formatting import join_names, objective_percent, plural
from fivenines_core.model.gap_wording import MAX_NAMED, time_range
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.traffic import OTHER


class TenantRow(NamedTuple):
    """One line's cells."""

    name: str
    uptime: str
    verdict: str
    downtime: str
    credit: str
    failed: str


def tenant_rows(report: Report, most: int) -> list[TenantRow]:
    """Return the cells of the report's first lines."""
    durations = DurationFormat(report)
    return [
        TenantRow(
            name=line.about.name,
            uptime=wording.uptime(line, *durations.limits(line)),
            verdict=_verdict(line, report),
            downtime=_downtime(line, durations),
            credit=wording.credit_cell(line, if_unsettled="not known"),
            failed=_failed(line, report),
        )
        for line in report.uptime[:most]
    ]


def tenants_outcome(report: Report) -> str:
    """Return text such as ``Target 99.9 %, which allows 43 min 12 s: 1 missed, 139 met; 1 credit due``."""
    # The line ``OTHER`` sums the tenants that have no line of their own. It is counted only if it is the only one.
    lines = [line for line in report.uptime if line.about.name != OTHER] or report.uptime
    verdicts = Counter(_verdict(line, report) for line in lines)
    counts = [
        f"{count:,} with {verdict}" if verdict == wording.NO_VERDICT else f"{count:,} {verdict}"
        for verdict, count in verdicts.items()
    ]
    allowed = DurationFormat(report).allowed(report.objective)
    outcome = f"Target {objective_percent(report.objective)}, which allows {allowed}: {', '.join(counts)}"
    if owed := sum(bool(line.credit) for line in lines):
        outcome += f"; {plural(owed, 'credit')} due"
    if gaps := gaps_outcome(report):
        outcome += f"; {gaps}"
    return outcome


def recorded_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield a labelled line on the recorded downtime, if there is any. It has each time once, and not for each tenant."""
    rows = [row for row in report.downtime if row.kind == "recorded"]
    times = union((row.began_at, row.ended_at) for row in rows)
    named = []
    for time in times[:MAX_NAMED]:
        hit = {row.service for row in rows if clip([time], row.began_at, row.ended_at)}
        whose = "" if len(hit) == len(report.uptime) else f" (for {len(hit):,} of {len(report.uptime):,})"
        named.append(f"{time_range(time, report.time_zone)}{whose}")
    if more := times[MAX_NAMED:]:
        named.append(f"{len(more):,} more")
    if named:
        yield "Recorded downtime", f"{join_names(named)}."


def _verdict(line: ServiceUptime, report: Report) -> str:
    if wording.awaits_verdict(line, report):
        return "met so far"
    return str(line.uptime_verdict) if line.uptime_verdict in ("met", "missed") else wording.NO_VERDICT


def _downtime(line: ServiceUptime, durations: DurationFormat) -> str:
    if line.downtime_seconds is None:
        return NOTHING
    downtime = durations.downtime(line.downtime_seconds)
    return f"{downtime} (estimated)" if line.uptime_estimated else downtime


def _failed(line: ServiceUptime, report: Report) -> str:
    """Return ``120 of 44,640``, but only if both numbers are of the same time.

    Failures count only within a contract's hours, and from its first day. The requests are limited to that time only
    under ``interval: period``, which divides the failures by them. Otherwise they are those of the whole period.
    """
    if not line.requests:
        return NOTHING
    divides_by_requests = report.contract is not None and report.contract.counting.interval == "period"
    if divides_by_requests or report.counts_all_time:
        return f"{line.failed_requests:,} of {line.requests:,}"
    return f"{line.failed_requests:,} in the time that counts"
