"""Gather what the record and the ledger have on one service's real requests (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from math import inf

from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES, SourceCounts
from cfa.uptime.masks import Mask
from cfa.uptime.record import WatchedTime
from cfa.uptime.recorded_traffic import RecordedTraffic
from cfa.uptime.requests.counts import PartAtHost, Requests
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.requests.everybody import lost_downtime
from cfa.uptime.requests.sections import BY_INTERVAL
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


class TrafficCalculator:
    """A service's requests by source. Each source has a ``number``; clients have two, for attempts and for calls.

    ``names`` are the service's present and former names, and ``counted`` holds the ledger's counts by source number.
    ``labels`` gives the label or field by which each source divides its requests into parts, such as ``tenant``.
    The ``recorded`` outages of a source take the place of its counts in their times.
    """

    def __init__(
        self,
        names: Sequence[str],
        counted: Mapping[int, SourceCounts],
        *,
        readable: Sequence[Span],
        labels: Mapping[TrafficSource, str],
        recorded: Mapping[TrafficSource, RecordedTraffic],
        watched: WatchedTime,
    ) -> None:
        self.readable = readable
        self._labels = labels
        self._counted = {number: counts for number, counts in counted.items() if number in TRAFFIC_SOURCES}
        self._recorded = recorded
        self._read_back = {source: read_back_by([source], names, watched.read_back) for source in recorded}
        self._kept_from = min((each.watched[0][0] for each in self._counted.values() if each.watched), default=inf)
        for number, source in TRAFFIC_SOURCES.items():
            # A source whose counts have expired still needs an entry, so that its recorded outages count.
            if source in recorded and source not in map(TRAFFIC_SOURCES.get, self._counted):
                self._counted[number] = SourceCounts()

        self.sources = {
            number: SourceRequests(
                source=TRAFFIC_SOURCES[number],
                number=number,
                service_names=names,
                requests=self.with_recorded(counts.requests, number, None, readable),
                readable=readable,
                places=self._places(number),
            )
            for number, counts in sorted(self._counted.items())
        }

    def with_recorded(self, counted: Requests, number: int, part: str | None, readable: Sequence[Span]) -> Requests:
        """Return what a source has ``counted`` of a part or of the whole service, with its recorded outages."""
        source = TRAFFIC_SOURCES[number]
        if source not in self._recorded:
            return counted
        return self._recorded[source].applied_to(counted, part, readable, self._read_back[source], self._kept_from)

    def recorded_parts(self, number: int, period: Span) -> Iterable[str]:
        """Return the parts to which a source's recorded outages give downtime in a period."""
        recorded = self._recorded.get(TRAFFIC_SOURCES[number])
        return recorded.parts_in(period) if recorded else ()

    def knows_parts(self, number: int) -> bool:
        """Return whether a source tells tenants or routes apart."""
        return bool(self._labels.get(TRAFFIC_SOURCES[number])) or self._counted[number].has_parts

    def lost_for(self, number: int, counting: Sequence[str], masks: Sequence[Mask], until: float) -> Downtime:
        """Return the downtime from requests that never reached the source ``number``, which knows the parts.

        That source is called the servers here, and any source without parts a balancer. The failures that a balancer
        has beyond the servers' were lost on the way. ``counting`` names the sources that count for uptime, and
        ``until`` is the time up to which the servers' counts have arrived.
        """
        servers = self.sources[number].charged(masks).requests
        balancers = [
            each for each in self.sources.values() if each.source in counting and not self.knows_parts(each.number)
        ]
        # The servers may have counted only some of their last slot.
        if until != inf:
            until -= until % SLOT_SECONDS
        compared = clip(self.readable, -inf, until)
        lost = [lost_downtime(each.charged(masks).requests, servers, compared) for each in balancers]
        return worst_source(lost, BY_INTERVAL)  # several balancers are the attempts and the calls of the same clients

    def _places(self, number: int) -> dict[PartAtHost, Requests]:
        """Return the failures that an excuse can take off a source: those of each part, and of each part at each host.

        Those at single hosts are always the source's own. Whole parts may be borrowed from a source with another label:
        a load balancer's counts include a tenant's failures, but only the servers may know how many they are.
        """
        label = self._labels.get(TRAFFIC_SOURCES[number])
        others = [other for other in sorted(self._counted) if self._labels.get(TRAFFIC_SOURCES[other]) != label]
        places = {place: requests for place, requests in self._counted[number].places.items() if place.host is not None}
        # Each part is taken from the first source that knows it. A part that is known only from recorded outages,
        # since its counts have expired, starts without requests. ``with_recorded`` then adds those outages.
        for source in (number, *others):
            counts = self._counted[source]
            first_counted_at = counts.watched[0][0] if counts.watched else inf
            expired = {PartAtHost(part): Requests() for part in self.recorded_parts(source, (-inf, first_counted_at))}
            for place, requests in (expired | counts.places).items():
                if place.host is None and place not in places:
                    places[place] = self.with_recorded(requests, source, place.part, self.readable)
        return places
