"""Gather what the record and the ledger have on one service's real requests (pure)."""

from collections.abc import Mapping, Sequence
from math import inf

from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES, SourceCounts
from cfa.uptime.masks import Mask
from cfa.uptime.older_releases import RecordedTraffic
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.requests.counts import Place, Requests
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.requests.everybody import lost_downtime
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.source_requests import SourceRequests
from fivenines_core.model.spans import Span, clip, intersect, subtract, union
from fivenines_core.wire.interval import whole_intervals
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import TrafficSource


def traffic_times(
    watched: WatchedTime, names: Sequence[str], intervals_with_counts: Sequence[Span]
) -> tuple[list[Span], list[Span]]:
    """Return the times in which a service's requests were watched, and those in which they were *readable*.

    The two differ for a log. A dead server logs nothing, so an interval without a line proves no uptime. But nobody had
    a success in it either, so a run of failures goes on through it.
    """
    recorded = union(span for name in names for span in watched.traffic.get(name, ()))
    logged_until = max(watched.logged_until.get(name, -inf) for name in names)
    # An interval with counts of which the record knows nothing is watched as a whole: they came late, or under an older
    # release. Except in a log, a single second is the trace of a pushed count that did not say what time it covers.
    exact = (span for span in recorded if span[1] - span[0] > 1 or span[0] < logged_until)
    unrecorded = subtract(intervals_with_counts, union(whole_intervals(*span) for span in exact))
    times = union([*recorded, *unrecorded])
    if not times or logged_until == -inf:
        return times, times

    # The latest line may be a few seconds newer than the latest sign of the log.
    silences = [gap for gap in subtract([(times[0][0], times[-1][1])], times) if gap[0] < logged_until]
    unreadable = union(span for name in names for span in watched.unreadable.get(name, ()))
    readable = union([*times, *subtract(silences, unreadable)])
    return union([*times, *intersect(intervals_with_counts, readable)]), readable


def with_latest_silence(readable: Sequence[Span], watched: WatchedTime, names: Sequence[str]) -> list[Span]:
    """Return the readable times, and that since a log's last line in which it could still be read."""
    if not readable:
        return []
    logged_until = max(watched.logged_until.get(name, -inf) for name in names)
    unreadable = union(span for name in names for span in watched.unreadable.get(name, ()))
    return union([*readable, *subtract([(readable[-1][1], logged_until)], unreadable)])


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
        for number, source in TRAFFIC_SOURCES.items():
            own = [outage for outage in older if outage.source == source]
            self.older[number] = RecordedTraffic(own, read_back_by([source], names, watched.read_back))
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
        compared = clip(self.readable, -inf, until if until == inf else until - until % SLOT_SECONDS)
        return worst_source([lost_downtime(own.charged(masks).requests, servers, compared) for own in balancers])

    def _places(self, number: int) -> dict[Place, Requests]:
        """Return a source's places. A balancer has a tenant's failures too, but only another source knows which."""
        label = self._labels.get(TRAFFIC_SOURCES[number])
        others = [other for other in sorted(self._counted) if self._labels.get(TRAFFIC_SOURCES[other]) != label]
        places = {place: requests for place, requests in self._counted[number].places.items() if place.host is not None}
        for source in (number, *others):
            counts = self._counted[source]
            first_counted_at = counts.watched[0][0] if counts.watched else inf
            expired = {Place(part): Requests() for part in self.older[source].parts_in((-inf, first_counted_at))}
            for place, requests in (expired | counts.places).items():
                if place.host is None and place not in places:
                    places[place] = self.older[source].of_part(place.part, requests, self.readable)
        return places
