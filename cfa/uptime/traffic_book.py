"""Gather what the record and the ledger have on one service's real requests (pure)."""

from collections.abc import Mapping, Sequence
from math import inf

from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES, SourceCounts
from cfa.uptime.masks import Mask
from cfa.uptime.older_releases import RecordedTraffic
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.requests.counts import PartAtHost, Requests
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.requests.everybody import lost_downtime
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.source_requests import SourceRequests
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import TrafficSource


def read_back_by(
    sources: Sequence[str], names: Sequence[str], read_back: Mapping[str, Mapping[str, list[Span]]]
) -> list[Span]:
    """Return the times whose requests some sources have read afterwards, from a log or Prometheus."""
    return union(span for source in sources for name in names for span in read_back.get(name, {}).get(source, ()))


class TrafficBook:
    """A service's requests by source. ``labels`` says what each source's parts are, and ``older`` has recorded outages."""

    def __init__(
        self,
        names: Sequence[str],
        counted: Mapping[int, SourceCounts],
        *,
        readable: Sequence[Span],
        labels: Mapping[TrafficSource, str],
        older: Sequence[RecordedOutage],
        watched: WatchedTime,
    ) -> None:
        self.readable = readable
        self._labels = labels
        self._counted = {number: counts for number, counts in counted.items() if number in TRAFFIC_SOURCES}
        self.older: dict[int, RecordedTraffic] = {}
        counted_from = min((counts.watched[0][0] for counts in self._counted.values() if counts.watched), default=inf)
        for number, source in TRAFFIC_SOURCES.items():
            own = [outage for outage in older if outage.source == source]
            self.older[number] = RecordedTraffic(own, read_back_by([source], names, watched.read_back), counted_from)
            if own and source not in map(TRAFFIC_SOURCES.get, self._counted):  # its counts may have expired
                self._counted[number] = SourceCounts()

        self.sources = {
            number: SourceRequests(
                source=TRAFFIC_SOURCES[number],
                number=number,
                service_names=names,
                requests=self.older[number].of_service(counts.requests, readable),
                readable=readable,
                places=self._places(number),
            )
            for number, counts in sorted(self._counted.items())
        }

    def knows_parts(self, number: int) -> bool:
        """Return whether a source tells tenants or routes apart."""
        return bool(self._labels.get(TRAFFIC_SOURCES[number])) or self._counted[number].has_parts

    def lost_for(self, number: int, counting: Sequence[str], masks: Sequence[Mask], until: float) -> Downtime:
        """Return the downtime from the failures that ``counting`` sources without parts have beyond this one's."""
        servers = self.sources[number].charged(masks).requests
        balancers = [
            own for other, own in self.sources.items() if own.source in counting and not self.knows_parts(other)
        ]
        # The servers may have counted only some of their last slot.
        if until != inf:
            until -= until % SLOT_SECONDS
        compared = clip(self.readable, -inf, until)
        return worst_source([lost_downtime(own.charged(masks).requests, servers, compared) for own in balancers])

    def _places(self, number: int) -> dict[PartAtHost, Requests]:
        """Return a source's places. A balancer has a tenant's failures too, but only another source knows which."""
        label = self._labels.get(TRAFFIC_SOURCES[number])
        others = [other for other in sorted(self._counted) if self._labels.get(TRAFFIC_SOURCES[other]) != label]
        places = {place: requests for place, requests in self._counted[number].places.items() if place.host is not None}
        # Each part is taken from the first source that knows it. One whose counts have expired has only older records.
        for source in (number, *others):
            counts = self._counted[source]
            first_counted_at = counts.watched[0][0] if counts.watched else inf
            expired = {PartAtHost(part): Requests() for part in self.older[source].parts_in((-inf, first_counted_at))}
            for place, requests in (expired | counts.places).items():
                if place.host is None and place not in places:
                    places[place] = self.older[source].of_part(place.part, requests, self.readable)
        return places
