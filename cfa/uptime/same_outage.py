"""Find the records that checks, servers and clients have made of one and the same outage (pure)."""

from collections.abc import Iterable
from dataclasses import dataclass

from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource


@dataclass(eq=False, slots=True)
class SameOutage:
    """The records of one outage, which make one row of downtime."""

    records: list[RecordedOutage]
    ended_at: float
    incident: str | None

    @property
    def main(self) -> RecordedOutage:
        """The record that describes the outage best. It is a blip only if all are."""
        return max(self.records, key=lambda each: (not each.is_blip, _weight(each)))

    @property
    def seen_by(self) -> tuple[EvidenceSource, ...]:
        """The sources that saw it."""
        sources = {record.source for record in self.records}
        return tuple(source for source in ALL_SOURCES if source in sources)

    def includes(self, later: RecordedOutage) -> bool:
        """Return whether a record that began no earlier than the others is another source's view of this outage."""
        if self.incident and later.incident and self.incident != later.incident:
            return False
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


def _weight(record: RecordedOutage) -> float:
    """Return a record's downtime. That of checks counts double, because only they say how the service failed."""
    seconds = sum(piece.seconds for piece in record.stretches)
    return 2 * seconds if record.source == "checks" else seconds


def same_outages(records: Iterable[RecordedOutage]) -> dict[str, SameOutage]:
    """Return the outage to which each of a service's records belongs, by the record's id."""
    by_id = {}
    recent: list[SameOutage] = []
    for record in sorted(records, key=lambda each: each.started_at):
        recent = [outage for outage in recent if record.started_at <= outage.ended_at + LATE_SECONDS]
        outage = next((outage for outage in reversed(recent) if outage.includes(record)), None)
        if outage:
            outage.add(record)
        else:
            outage = SameOutage([record], record.ended_at, record.incident)
            recent.append(outage)
        by_id[record.id] = outage
    return by_id
