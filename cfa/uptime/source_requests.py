"""Apply excuses to the requests of a line (a service or part) at one source, and keep the downtime that results (pure).

A :class:`Mask` is an excuse in the form that is needed here: a time, and whose failed requests it covers. It may cover
the whole line, or only some *places*. A place is one part, or that part as one host counts it.

A mask can be limited to a part in two ways. Its ``scope`` is that of the excuse, and may have patterns. Its ``part`` is
set if an incident is excluded, which gives a mask for each part that failed in it. Both must fit:

    Mask(start, end)                                     the whole line
    Mask(start, end, scope=(("table", "api/acme"),))     acme, for which work was planned
    Mask(start, end, part="acme")                        acme, which failed in an excluded incident
    Mask(start, end, (("host", "web1"),), part="acme")   acme, but only as web1 counts it
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import ceil
from typing import NamedTuple

from cfa.incidents.silence import lies_inside
from cfa.uptime.masks import Mask
from cfa.uptime.requests.counts import PartAtHost, Requests, are_among
from cfa.uptime.requests.downtime import Downtime, spans_of
from cfa.uptime.requests.end_to_end import DowntimeInputs, downtimes_of
from cfa.uptime.requests.masking import without_places, without_times
from cfa.uptime.requests.rules import NOTHING_SHARED, Shared
from cfa.uptime.requests.runs import failed_slots, open_run
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import Span, length, subtract, union
from fivenines_core.wire.categories import OperationClass
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.part import Part
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.slots import has_bad_minute, whole_slots
from fivenines_core.wire.traffic import SOURCE_BY_NAME, TrafficSource


class Charged(NamedTuple):
    """The requests without their excused failures, their downtime, and the wholly excused times (``masked``)."""

    requests: Requests
    downtime: Downtime
    masked: Sequence[Span]

    def failed_share(self, start: float, end: float) -> float | None:
        """Return the share that failed in a period's unmasked time.

        Counts are kept only for intervals that have failures. Of the others, ``worked`` says just that they may have
        had successes. If the period has such an interval, the total is unknown, and the result is None.
        """
        own = self.requests.between(start, end)
        uncounted_times = subtract(own.worked, spans_of(own.intervals))
        if uncounted_times:
            return None
        if with_slots := spans_of(own.slots.starts):
            # An interval without slots at either end would add all of its five minutes' successes.
            start = max(start, min(with_slots[0][0], ceil(start / INTERVAL_SECONDS) * INTERVAL_SECONDS))
            end = min(end, max(with_slots[-1][1], interval_of(end)))
        counts = [self.requests.counted_in(*span) for span in subtract([(start, end)], self.masked)]
        failures = sum(failed for _, failed in counts)
        return failures / sum(good + failed for good, failed in counts) if failures else 0.0

    def without_scattered(self) -> Downtime:
        """Return the downtime without the scattered failures of intervals that have slots, although they are not bad.

        The ledger keeps such slots for a while, or for another part's sake. No event may depend on that.
        """
        slots = self.requests.slots
        not_bad = slots.starts[~has_bad_minute(slots.good, slots.failed)]
        if not not_bad.size:
            return self.downtime
        return self.downtime.take(~are_among(self.downtime.intervals, not_bad) | (self.downtime.estimated > 0))

    def open_run(self, readable: Sequence[Span], now: float) -> Span | None:
        """Return the run that one more failure would prolong, until ``now``."""
        if not readable or not self.requests.has_failures:
            return None
        slots = self.requests.by_slot(self.requests.detailed_intervals, readable)
        # A log is readable only up to its latest line, but the next one will show the time since to be a silence.
        counting = subtract(union([*readable, (readable[-1][1], now)]), self.masked)
        return open_run(slots, self.requests.worked, counting, now)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class SourceRequests:
    """Everything that a line's downtime by one source is computed from."""

    source: TrafficSource
    number: int
    """The source's number in the ledger. Clients have two, for attempts and for whole calls."""
    service_names: Sequence[str]
    """The service's present and former names, by any of which an excuse may name a part."""
    requests: Requests
    readable: Sequence[Span]
    """The times in which a request would have been counted. No other time can be downtime."""
    places: Mapping[PartAtHost, Requests]
    """The failures of single parts, zones and hosts, for the times in which an excuse is limited to some."""
    shared: Shared = NOTHING_SHARED
    """What counts for every tenant: total outages, and the downtime of requests ``lost`` before this source."""
    _results: dict[frozenset[Mask], Charged] = field(default_factory=dict, init=False)

    def charged(self, masks: Sequence[Mask]) -> Charged:
        """Return what counts with these masks."""
        key = self._key(masks)
        if key not in self._results:
            self.charge_together([(self, masks)])
        return self._results[key]

    @staticmethod
    def charge_together(wanted: Iterable[tuple[SourceRequests, Sequence[Mask]]]) -> None:
        """Work out what :meth:`charged` will return for some sources and masks. That is quicker than one by one."""
        keys = dict.fromkeys((source, source._key(masks)) for source, masks in wanted)
        all_inputs = [source._downtime_inputs(list(key)) for source, key in keys]
        for (source, key), inputs, downtime in zip(keys, all_inputs, downtimes_of(all_inputs), strict=True):
            source._results[key] = Charged(inputs.requests, downtime, inputs.masked)

    def _key(self, masks: Sequence[Mask]) -> frozenset[Mask]:
        """Return the masks as a key of ``_results``, cut off at the end of the readable time.

        The mask of maintenance that is under way grows each second, and would otherwise never find its earlier result.
        """
        until = self.readable[-1][1] if self.readable else 0.0
        return frozenset(mask.until(until) for mask in masks if mask.start < until)

    def _downtime_inputs(self, masks: Sequence[Mask]) -> DowntimeInputs:
        return DowntimeInputs(self.unexcused(masks), self.readable, self.masked_times(masks), self.shared)

    @property
    def detailed_count(self) -> int:
        """About how many intervals must be worked through slot by slot."""
        in_total_outages = int(length(self.shared.total_outages)) // INTERVAL_SECONDS
        with_slots = len(self.requests.slots.starts)
        lost_stretches = len(self.shared.lost.start)  # an array, with the start of each stretch
        return with_slots + lost_stretches + in_total_outages

    def lasting_runs(self, masks: Sequence[Mask]) -> list[Span]:
        """Return the times that lie in a lasting run in spite of these masks.

        A run is *lasting* if it has five failures or more, in five different minutes, hours or days. See "Runs" in
        docs/reference/downtime.md.
        """
        requests = self.unexcused(masks)
        slots = requests.by_slot(requests.detailed_intervals, self.readable)  # those that have slots or many failures
        return failed_slots(slots, requests.worked, subtract(self.readable, self.masked_times(masks))).lasting()

    def masked_times(self, masks: Sequence[Mask]) -> list[Span]:
        """Return the slots in which the masks cover all of its requests."""
        for_any_part = [mask for mask in masks if mask.part is None]
        return self._times(for_any_part, scopes=[{}])  # no mask whose scope names a part or a host covers ``{}``

    def unexcused(self, masks: Sequence[Mask]) -> Requests:
        """Return the requests, with the failures that the masks cover turned into successes."""
        requests = self.requests
        masked = self.masked_times(masks)
        if places := list(self._masked_places(masks, masked)):
            requests = without_places(requests, places, self.readable)
        if masked:
            requests = without_times(requests, masked, self.readable)
        return requests

    def _masked_places(self, masks: Sequence[Mask], of_line: Sequence[Span]) -> Iterator[tuple[Requests, list[Span]]]:
        """Yield each place's requests, with the times in which it is masked and nothing larger is.

        No failure may be taken off twice. So a part leaves out the times in which the whole line is masked
        (``of_line``), and a part at one host leaves out those of its whole part.
        """
        by_part = group_by(masks, lambda mask: mask.part)
        for place, requests in self.places.items():
            applicable = by_part.get(None, []) + by_part.get(place.part, [])
            scopes = [Scope(resource=str(Part(name, place.part))) for name in self.service_names]
            of_part = self._times(applicable, scopes)
            if place.host is None:
                times = subtract(of_part, of_line)
            else:
                scopes_at_host = [scope | {"zone": place.zone, "host": place.host} for scope in scopes]
                of_host = self._times(applicable, scopes_at_host)
                times = subtract(of_host, of_part)
            if times:
                yield requests, times

    def _times(self, masks: Sequence[Mask], scopes: Sequence[dict[str, str]]) -> list[Span]:
        """Return the slots of the masks that cover this source's requests in any of the scopes."""
        # A service's requests are stored under the operation ``CHECK``, like its checks.
        of_source = {"vantage": SOURCE_BY_NAME[self.source].value, "operation": OperationClass.CHECK.value}
        covering = (mask for mask in masks if any(lies_inside(scope | of_source, mask.scope) for scope in scopes))
        return union(whole_slots(mask.start, mask.end) for mask in covering)
