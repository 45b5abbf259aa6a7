"""Read the outages of traffic that releases up to 0.4.0 recorded (pure).

Today's downtime of requests is computed from the ledger's counts, but an upgrade must not change that of these outages.
They can be converted only together with the counts, so they stay as they were, in the table ``traffic_outages``.
"""

import contextlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

import msgspec

from cfa.migrations.readers.made_up_slots import FailedRequests, OutageRecord, with_made_up_slots
from cfa.uptime.recorded_traffic import TrafficByService
from cfa.uptime.requests.counts import Requests
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span, Stretch, seconds_between
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource


class OldOutage(msgspec.Struct, frozen=True, kw_only=True):
    """An outage as those releases stored it, whether the checks, the servers or the clients saw it."""

    id: str
    service: str
    started_at: float
    stretches: tuple[Stretch, ...]
    source: EvidenceSource = "checks"
    incident: str | None = None
    scope: dict[str, str] = {}
    is_blip: bool = False
    parts: dict[str, tuple[Stretch, ...]] = {}
    """The tenants or routes that it names, each with its own downtime from its first to its last failing count."""
    is_limited_to_parts: bool = False
    """True as long as nothing shows that it has hit the parts that it does not name."""
    failed: tuple[FailedRequests, ...] = ()
    failed_by_part: dict[str, tuple[FailedRequests, ...]] = {}
    """The requests behind ``stretches`` and ``parts``. No other record of its source has them.

    Checks have none. Neither have releases up to 0.3.0, which kept one record for all failures of a source.
    """
    knows_parts: bool = True
    """False if its source, such as a balancer, counts all tenants or routes together."""

    @property
    def seconds(self) -> float:
        """Its downtime."""
        return sum(stretch.seconds for stretch in self.stretches)

    @property
    def ended_at(self) -> float:
        """The end of its downtime."""
        return self.stretches[-1].end if self.stretches else self.started_at


@dataclass
class _OutagesAtSource:
    """Implements :class:`cfa.uptime.recorded_traffic.RecordedTraffic`, which explains the methods."""

    records: dict[str | None, list[tuple[OldOutage, OutageRecord]]] = field(default_factory=dict)
    """What each outage has recorded, by part. The key None has the whole service."""

    def add(self, outage: OldOutage) -> None:
        if outage.seconds:
            self.records.setdefault(None, []).append((outage, OutageRecord(outage.stretches, outage.failed)))
        for part, stretches in outage.parts.items():
            self.records.setdefault(part, []).append(
                (outage, OutageRecord(stretches, outage.failed_by_part.get(part, ())))
            )

    def parts_in(self, period: Span) -> Iterator[str]:
        for part, records in self.records.items():
            if part is not None and any(seconds_between(record.stretches, *period) for _, record in records):
                yield part

    def stretches(self, part: str | None, incident: str | None = None, since: float = NEVER) -> list[Stretch]:
        stretches: list[Stretch] = []
        for outage, record in self.records.get(part, ()):
            if incident in (None, outage.incident) and outage.ended_at >= since:
                stretches += record.stretches
        return stretches

    def applied_to(
        self, counted: Requests, part: str | None, readable: Sequence[Span], read_back: Sequence[Span], kept_from: float
    ) -> Requests:
        records = [record for _, record in self.records.get(part, ())]
        return with_made_up_slots(counted, records, readable, read_back, kept_from) if records else counted


def recorded_traffic(rows: Iterable[tuple[str, bytes]], renames: Renames) -> TrafficByService:
    """Return the outages in some rows, each of which has a service's name and a body."""
    by_service: dict[str, dict[TrafficSource, _OutagesAtSource]] = {}
    for service, body in rows:
        with contextlib.suppress(msgspec.DecodeError, UnicodeDecodeError):  # the counts then give its downtime
            outage = msgspec.json.decode(body, type=OldOutage)
            assert outage.source != "checks"
            by_source = by_service.setdefault(renames.name(service), {})
            by_source.setdefault(outage.source, _OutagesAtSource()).add(outage)
    return by_service
