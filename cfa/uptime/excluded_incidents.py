"""Find all downtime that belongs to an excluded incident, so that nothing of it is left (pure).

Most of it is in the records that name the incident. But a second source may have seen the same outage as a blip, a quiet
tenant's estimate may reach beyond it, and a few of its failed requests may have been taken for scattered ones.

An *excuse* is a reason why downtime does not count. One with a ``note`` is an exclusion, which an operator has made
afterwards, and one without is planned work. A scope with the key ``table`` is limited to one tenant or route.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import SHARE, IntervalShares, columns_between, value_at
from cfa.uptime.record import RecordedOutage
from cfa.uptime.same_outage import same_outages
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.model.spans import Span, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals


class ExcludedTime(NamedTuple):
    """An exclusion with its ``spans``. Failures that are taken off the ledger's counts there are listed under it."""

    excuse: Excuse
    spans: Sequence[Span]


def with_excluded_incidents_named(outages: list[RecordedOutage], excuses: Sequence[Excuse]) -> list[RecordedOutage]:
    """Return the outages, with the incident's id on each further record of an excluded incident."""
    excluded = {excuse.incident for excuse in excuses if excuse.incident}
    known = [outage for outage in outages if outage.incident in excluded]
    if not known:
        return outages
    same = same_outages(outages)

    def incident_of(outage: RecordedOutage) -> str | None:
        # A "dead" outage is estimated for a quiet tenant whose few requests all failed.
        if outage.estimate == "dead":
            return next((other.incident for other in known if _touch(outage, other)), None)
        return same[outage.id].incident if outage.id in same else None

    named = []
    for outage in outages:
        incident = outage.incident or incident_of(outage)
        named.append(replace(outage, incident=incident) if incident in excluded else outage)
    return named


def _touch(first: RecordedOutage, second: RecordedOutage) -> bool:
    return first.started_at <= second.ended_at and second.started_at <= first.ended_at


def excluded_times(outages: Sequence[RecordedOutage], evidence: UptimeEvidence) -> list[ExcludedTime]:
    """Return the intervals that each exclusion without a scope touches. No time is in two, or in planned work."""
    taken = evidence.planned_time
    times = []
    for excuse in evidence.excuses:
        if excuse.note and not excuse.scope:
            touched = union(whole_intervals(start, end) for start, end in _times_of(excuse, outages, evidence))
            times.append(ExcludedTime(excuse, subtract(touched, taken)))
            taken = union([*taken, *touched])
    return times


def _times_of(excuse: Excuse, outages: Sequence[RecordedOutage], evidence: UptimeEvidence) -> Iterator[Span]:
    if not excuse.incident:
        yield excuse.start, excuse.end
        return
    # In everybody's outage, a quiet tenant may have had a single failed request, and so no record of its own.
    of_everybody = [each for each in evidence.all_outages if not each.is_limited_to_parts and "table" not in each.scope]
    for outage in (*outages, *of_everybody):
        if excuse.concerns(outage):
            yield outage.started_at, min(excuse.end, outage.ended_at + LATE_SECONDS)


def at_usual_level(shares: IntervalShares, times: Sequence[ExcludedTime]) -> IntervalShares:
    """Cap the failed share in an excluded incident's intervals at the higher of the shares just before and after."""
    spans = union(whole_intervals(*span) for each in times if each.excuse.incident for span in each.spans)
    if not spans:
        return shares
    failures = shares.failures.copy()
    for start, end in spans:
        usual_share = max(value_at(shares.failures, start - INTERVAL_SECONDS), value_at(shares.failures, end))
        for column in columns_between(failures, start, end):
            failures[SHARE, column] = min(failures[SHARE, column], usual_share)
    return IntervalShares(shares.watched, failures[:, failures[SHARE] > 0])
