"""Keep expired records from looking like flawless time, and say what a report of an old period lacks (pure)."""

from collections.abc import Iterable, Iterator
from copy import copy
from math import inf

from msgspec import structs

from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.record import RETENTION_SECONDS
from fivenines_core.model.spans import clip, length
from fivenines_core.wire.part import Part

MAX_IDLE_SECONDS = 7 * 86_400
"""A service may have no requests over the holidays. If its counts begin later than this, they may have expired."""


def without_expired(record: UptimeRecord, now: float) -> UptimeRecord:
    """Return the record without the watched time whose outages have been deleted."""
    watched = copy(record.watched)
    watched.keep(now - RETENTION_SECONDS, inf)
    return structs.replace(record, watched=watched)


def missing_records(calculator: UptimeCalculator, services: Iterable[str], period: Period) -> Iterator[str]:
    """Yield a note for each kind of record that does not reach back to the start of the period."""
    kept_from = calculator.at - RETENTION_SECONDS
    if period.start < kept_from:
        yield (
            f"Outages are kept for {RETENTION_SECONDS / 86_400:.0f} days. The time before {_date(kept_from, period)} "
            "is estimated where counts remain, and otherwise counts as not watched."
        )
    late_starts = [at for service in services if (at := _late_start_of_counts(calculator, service, period))]
    if late_starts:
        yield (
            f"Before {_date(max(late_starts), period)}, counts of requests have expired or there were none. "
            "The downtime may lack failed requests of that time."
        )


def late_parts(counts: PartCounts, parts: Iterable[Part], period: Period) -> Iterator[str]:
    """Yield a note for each part whose counts begin late, as when ``part`` was set during the period."""
    for part in parts:
        first_at = counts.first_counted_at(part)
        if period.start + MAX_IDLE_SECONDS < first_at < period.end:
            yield (
                f"No requests for “{part.name}” were counted before {_date(first_at, period)}, "
                "so the downtime has no failed requests of that time."
            )


def _late_start_of_counts(calculator: UptimeCalculator, service: str, period: Period) -> float | None:
    """Return when the ledger's counts of a service begin, if its traffic was watched long before that."""
    by_source = calculator.shares.services.get(service, {}).values()
    first_count_at = min((start for counts in by_source for start, _ in counts.watched), default=inf)
    until = min(first_count_at, period.end, calculator.at)
    watched = calculator.evidence(service, calculator.sources_of(service)).traffic_time
    return until if length(clip(watched, period.start, until)) > MAX_IDLE_SECONDS else None


def _date(at: float, period: Period) -> str:
    return f"{period.local(at):%d %b %Y}"
