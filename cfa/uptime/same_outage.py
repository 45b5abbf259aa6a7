"""Find the records that checks, servers and clients have made of one and the same outage (pure).

A record's ``failed`` lists its failed requests, and is empty for checks and in records of older releases.
``knows_parts`` is false if the source counts all tenants together, as a balancer does. A record's *subject* is the
tenant or route under the key ``table`` in its scope, or else the whole service.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

TOGETHER_SECONDS = 30.0
"""Tenants that begin to fail within this time, as those of one shard do, share a row."""


@dataclass(eq=False, slots=True)
class SameOutage:
    """The records of one outage, which make one row of downtime."""

    records: list[RecordedOutage]
    ended_at: float
    incident: str | None

    @property
    def main(self) -> RecordedOutage:
        """The record that describes the outage best. It is a blip (too short to page) only if all are."""
        return max(self.records, key=lambda each: (not each.is_blip, _weight(each)))

    @property
    def seen_by(self) -> tuple[EvidenceSource, ...]:
        """The sources that saw it."""
        sources = {record.source for record in self.records}
        return tuple(source for source in ALL_SOURCES if source in sources)

    @property
    def parts(self) -> tuple[str, ...]:
        """The tenants or routes to which it was limited. There are none if it has hit the service as a whole."""
        records = [record for record in self.records if record.knows_parts]
        if not all(record.is_limited_to_parts for record in records):
            return ()
        return tuple(sorted({part for record in records for part in record.parts}))

    def includes(self, later: RecordedOutage) -> bool:
        """Return whether a record that began no earlier than the others belongs to this outage."""
        if self.incident and later.incident and self.incident != later.incident:
            return False
        if later.estimate or self.records[0].estimate:
            return False  # an estimate keeps a row of its own, so that it is shown as one
        of_same_source = [record for record in self.records if record.source == later.source]
        # A source that tells tenants apart may record unrelated faults at once, so an overlap is not enough there.
        if later.failed and later.knows_parts and of_same_source:
            return any(_are_one_fault(record, later) for record in of_same_source)
        if later.failed and any(record.ended_at >= later.started_at for record in of_same_source):
            return True
        # The sources date an outage differently, so their records of a short one need not overlap.
        if later.source not in self.seen_by and later.incident and later.incident == self.incident:
            return later.started_at <= self.ended_at + LATE_SECONDS
        of_others = (record for record in self.records if record.source != later.source)
        return any(later.started_at <= record.ended_at for record in of_others)

    def add(self, record: RecordedOutage) -> None:
        """Add a further record."""
        self.records.append(record)
        self.ended_at = max(self.ended_at, record.ended_at)
        self.incident = self.incident or record.incident


def _are_one_fault(earlier: RecordedOutage, later: RecordedOutage) -> bool:
    """Return whether two records of one source began together, or one continues the other, as at an upgrade."""
    began_together = later.started_at - earlier.started_at <= TOGETHER_SECONDS and later.overlaps(earlier)
    if not earlier.failed:  # an older release's record, which was about all subjects
        return later.started_at <= earlier.ended_at
    is_same_subject = earlier.scope.get("table") in (None, later.scope.get("table"))
    return began_together or (is_same_subject and earlier.ended_at == later.started_at)


def _weight(record: RecordedOutage) -> float:
    """Return a record's downtime. That of checks counts double, because only they say how the service failed."""
    return 2 * record.seconds if record.source == "checks" else record.seconds


def same_outages(records: Iterable[RecordedOutage]) -> dict[str, SameOutage]:
    """Return the outage to which each of a service's records belongs, by the record's id."""
    by_id = {}
    recent: list[SameOutage] = []
    for record in sorted(records, key=lambda each: each.started_at):
        if record.source != "checks" and not record.stretches:
            continue  # its failed requests turned out to be those of single parts
        recent = [outage for outage in recent if record.started_at <= outage.ended_at + LATE_SECONDS]
        outage = next((outage for outage in reversed(recent) if outage.includes(record)), None)
        if outage:
            outage.add(record)
        else:
            outage = SameOutage([record], record.ended_at, record.incident)
            recent.append(outage)
        by_id[record.id] = outage
    return by_id
