"""Measure one subject's open failure, and turn it into a record (pure).

Counts arrive late, and may turn out to be another subject's. So the latest minutes are measured again at each tick, and
only the older ones are *settled*.
"""

from collections.abc import Collection, Mapping, Sequence
from math import ceil
from typing import NamedTuple

import msgspec

from cfa.detectors.traffic.count_table import Array, CountTable
from cfa.detectors.traffic.measuring import KnownTimes, Steps, edges_of_total_failure, sudden_changes
from cfa.detectors.traffic.meter import Meter
from cfa.detectors.traffic.report import WHOLE
from cfa.uptime.ended_stretches import MAX_STRETCHES
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.traffic import TrafficSource

MINUTE = 60
SETTLED_SECONDS = 150.0
"""No further count is expected for a minute that is this old."""
MAX_PART_STRETCHES = 32
"""An outage is stored again at each tick, so the stretches of its parts are limited."""
_UNMEASURED_PART = Meter(latest_share=1.0)
"""Until its first request, a part is taken to fail like its service."""


class OutageCounts(NamedTuple):
    """The counts of an outage's unsettled time: those of its ``subject``, of the service, and of the parts to name."""

    subject: CountTable
    all_requests: Array
    parts: Mapping[str, CountTable]


class Cost(msgspec.Struct, frozen=True):
    """A failure's downtime ``until`` some time, for the service ``overall`` and for each part that it names."""

    until: Timestamp
    overall: Meter = Meter()
    parts: dict[str, Meter] = {}

    def condensed(self) -> "Cost":
        """Return it in less detail, if it has grown long."""
        parts = {
            part: meter.condensed(MAX_PART_STRETCHES).with_inner_intervals_joined()
            for part, meter in self.parts.items()
        }
        return Cost(self.until, self.overall.condensed(MAX_STRETCHES), parts)


class TrafficOutage(msgspec.Struct, kw_only=True):
    """The failure of a part, or of the whole, by one source's counts."""

    id: str
    service: ServiceName
    source: TrafficSource
    subject: str
    failing: Span
    """The time from its first to its latest failing count."""
    since: Timestamp
    """It is measured from here. Another record may have its earlier failed requests."""
    settled: Cost
    cost: Cost
    knows_parts: bool
    is_lone_client: bool
    is_limited_to_parts: bool = True
    is_ongoing: bool = True
    is_due: bool = False
    """True once it has deserved a page or a ticket. From then on it is put on record at each tick."""
    is_notable: bool = False
    """True if it is to be put on record at its end, even without having become due."""
    incident: str | None = None
    zones: set[str | None] = set()
    """The zones to which it has been limited, and None if it has been everywhere."""

    @property
    def until(self) -> float:
        """The end of its latest failing count."""
        return self.failing[1]

    def measure(self, counts: OutageCounts, known: KnownTimes, other_edges: Collection[float], now: float) -> None:
        """Bring the cost up to date. Steps also end at ``other_edges``, so that simultaneous failures add up exactly."""
        start = self.settled.until
        minutes = map(float, range(ceil(start / MINUTE) * MINUTE, ceil(self.until), MINUTE))
        changes = {*other_edges, *known.edges, *sudden_changes(counts.subject), *edges_of_total_failure(counts.subject)}
        inner = sorted(at for at in {*minutes, *changes} if start < at < self.until)
        edges = [start, *inner, self.until]

        old_edges = [at for at in edges if at <= now - SETTLED_SECONDS]
        if len(old_edges) > 1:
            self.settled = self._cost_through(old_edges, counts, known).condensed()
        new_edges = [at for at in edges if at >= self.settled.until]
        self.cost = self._cost_through(new_edges, counts, known) if len(new_edges) > 1 else self.settled

    def _cost_through(self, edges: Sequence[float], counts: OutageCounts, known: KnownTimes) -> Cost:
        """Return the settled cost, extended by the steps between some edges."""
        steps = Steps(edges, counts.subject, counts.all_requests, self.failing, known)
        failed = counts.subject.failed
        of_service = steps.stretches(counts.all_requests, failed, self.settled.overall.latest_share)
        # A tenant that gives up during a general failure must not stay down for longer than the others.
        idle_limit = of_service if self.subject == WHOLE else ()
        parts = dict(self.settled.parts)
        for part, own in counts.parts.items():
            meter = parts.get(part, _UNMEASURED_PART)
            stretches = steps.stretches(own.requests, own.failed, meter.latest_share, idle_limit)
            parts[part] = meter.extended(stretches, steps.failed_requests(own.failed))
        return Cost(edges[-1], self.settled.overall.extended(of_service, steps.failed_requests(failed)), parts)

    def settle(self) -> None:
        """Keep the cost as it is, because the counts behind it are gone."""
        self.settled = self.cost.condensed()

    def recorded(self) -> RecordedOutage:
        """Return its record so far."""
        record = RecordedOutage(
            id=self.id,
            service=self.service,
            source=self.source,
            started_at=self.since,
            stretches=(Stretch(self.since, self.until, share=0.0),),
            incident=self.incident,
            summary="one client failed",
            is_ongoing=self.is_ongoing,
        )
        if self.is_lone_client:
            return record
        stretches = self.cost.overall.stretches
        share = sum(stretch.seconds for stretch in stretches) / max(1.0, self.cost.until - self.since)
        parts = {part: meter for part, meter in self.cost.parts.items() if meter.stretches}
        return msgspec.structs.replace(
            record,
            stretches=stretches,
            failed=self.cost.overall.failed,
            summary=f"{failed_percent(share)} of requests failed",
            scope=self._scope(),
            is_blip=not (self.is_due or self.is_ongoing or self.incident),
            parts={part: meter.stretches for part, meter in parts.items()},
            failed_by_part={part: meter.failed for part, meter in parts.items()},
            is_limited_to_parts=self.is_limited_to_parts,
            knows_parts=self.knows_parts,
        )

    def _scope(self) -> dict[str, str]:
        scope = {}
        if len(self.zones) == 1 and (zone := next(iter(self.zones))):
            scope["zone"] = zone
        if self.subject != WHOLE:
            scope["table"] = f"{self.service}/{self.subject}"
        return scope
