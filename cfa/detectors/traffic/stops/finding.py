"""Decide whether a service's missing successes deserve a page or a ticket (pure).

Each source has a ``flow``, which keeps a week of its ``volume``. From that, ``expectation`` says what should arrive.
The ``rules`` compare it with the ``shortfall`` of the latest counts. Whatever they find becomes a ``Stop``: a plain
stop of the requests, a *refusal* in which they get a 4xx, a crash of the servers, or a lost writer. The rule for
refusals is also applied to each part, which gives the ``lock_outs``.
"""

from collections.abc import Iterator, Mapping
from math import inf

import msgspec

from cfa.detectors.traffic.failures.source import Sources
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.report import WHOLE, KnownOfService, StopReport
from cfa.detectors.traffic.stops import expectation, rules
from cfa.detectors.traffic.stops.flow import Flow
from cfa.detectors.traffic.stops.lock_outs import LockOuts
from cfa.detectors.traffic.stops.rules import Missing
from cfa.detectors.traffic.stops.shortfall import Shortfall
from cfa.detectors.traffic.stops.stop import Stop
from cfa.detectors.traffic.stops.volume import SourceVolume
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED, NO_RECENT_RESULTS
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import TrafficSource

PROBE_MARGIN = 1.5
"""Probes do not come quite evenly, so their rate is taken to be this many times the configured one."""
MAX_STRAY_PROBE_RATE = 0.05
"""Probes are taken off the servers' counters, but a rare one stays if its result arrives after its count."""

type Shortfalls = Mapping[TrafficSource, Shortfall]


class Stops(msgspec.Struct):
    """The flow at each source of one service. It has at most one serious ``stop``, and one lesser ``ticket``.

    A serious stop pages, unless ``when_traffic_stops`` is ``ticket``. It can be found while a lesser one is open.
    """

    flows: dict[TrafficSource, Flow] = {}
    stop: Stop | None = None
    ticket: Stop | None = None
    lock_outs: LockOuts = msgspec.field(default_factory=LockOuts)
    callers_muted_at: Timestamp = NEVER
    """The latest tick in which all services that need this one were muted. Their work may be why nothing arrives."""

    @property
    def paging(self) -> Stop | None:
        """The stop that belongs to the service's alert."""
        return self.stop if self.stop and self.stop.pages else None

    def report_for_ticket(self) -> StopReport | None:
        """Describe what deserves only a ticket. A service has one such ticket at a time."""
        if self.stop and not self.stop.pages:
            return self.stop.report()
        return self.lock_outs.report_for_ticket() or (self.ticket.report() if self.ticket else None)

    def usual_good(self, name: TrafficSource, service: MonitoredService, known: KnownOfService, now: float) -> float:
        """Return a source's lowest rate of good requests in the last hour, and at this time a week ago.

        An all-clear waits for good requests to come back, but never expects more than this. Zero means that it does
        not wait, and infinity that neither rate is known.
        """
        if service.when_traffic_stops != "page" or known.is_caller_away or name not in self.flows:
            return 0.0
        volume = self.flows[name].volume
        lowest = min(expectation.last_hour(volume, now), default=inf) / INTERVAL_SECONDS
        return min(lowest, expectation.rate_week_ago(volume, now))

    def tick(self, service: MonitoredService, sources: Sources, known: KnownOfService, now: float) -> None:
        """Take in a tick, in which the sources have been judged."""
        self._forget_ended(sources, known)
        if known.are_callers_muted:
            self.callers_muted_at = now
        shortfalls = self._shortfalls(service, sources, now)
        # Only ordinary time teaches a flow its usual volume. While the callers are muted, even a serious stop is only
        # a ticket. Its time must not be learnt, because it is to page if it outlasts the mute.
        may_page_after_mute = self.ticket is not None and known.are_callers_muted
        is_ordinary = self.stop is None and not known.is_down and not may_page_after_mute
        for each in shortfalls.values():
            each.flow.follow(each.source, now, is_caller_away=known.is_caller_away, is_ordinary=is_ordinary)

        if service.when_traffic_stops != "ignore" and self.stop is None:
            self._find(service, shortfalls, known, now)
        for stop in filter(None, (self.stop, self.ticket)):
            if stop.kind == "lost_writer":
                _follow_lost_writers(stop, sources, now)
            else:
                stop.follow(shortfalls, now)
        self._follow_lock_outs(service, shortfalls, known, now)
        for stop in filter(None, (self.stop, self.ticket, *(each.stop for each in self.lock_outs.open))):
            # A source that has a ``part_label`` was once configured. One without has only ever been pushed.
            unconfigured = stop.rates_to_end.keys() - service.part_labels.keys()
            is_removed = any(sources[name].part_label is not None for name in unconfigured)
            if service.when_traffic_stops == "ignore" or is_removed:
                stop.end_reason = NO_LONGER_WATCHED

    def would_page(self, service: MonitoredService, sources: Sources, seconds: float, now: float) -> bool:
        """Return whether a stop has paged, or would do so if it needed to last only for so many seconds."""
        if self.stop or service.when_traffic_stops != "page":
            return self.paging is not None
        shortfalls = self._shortfalls(service, sources, now)
        return any(stop.pages for stop in self._candidates(service, shortfalls, seconds, now))

    def _shortfalls(self, service: MonitoredService, sources: Sources, now: float) -> Shortfalls:
        for name in sources:
            if name not in self.flows:
                self.flows[name] = Flow(volume=SourceVolume(began_at=interval_of(now), until=interval_of(now)))
            self.flows[name].probe_rate = _probe_rate(service, name)
        return {name: Shortfall(self.flows[name], source, now) for name, source in sources.items()}

    def _forget_ended(self, sources: Sources, known: KnownOfService) -> None:
        if self.ticket and self.ticket.is_over(known):
            # A day has taught the flows what is left. A ticket that is resolved by hand may be too young for that.
            if not self.ticket.end_reason and self.ticket.kind != "lost_writer":
                self._settle(self.ticket, sources)
            self.ticket = None
        if self.stop and self.stop.is_over(known):
            self._settle(self.stop, sources)
            self.stop = None

    def _settle(self, stop: Stop, sources: Sources) -> None:
        for name, flow in self.flows.items():
            flow.watched_since = max(flow.watched_since, stop.until)
            flow.settled_until = max(flow.settled_until, stop.until)
            # Whoever resolves a stop by hand, or lets it last for a day, knows where the traffic has gone.
            if not stop.has_recovered:
                flow.accept_what_is_left(sources[name].tracked.history, stop.since, stop.until)

    def _follow_lock_outs(
        self, service: MonitoredService, shortfalls: Shortfalls, known: KnownOfService, now: float
    ) -> None:
        self.lock_outs.follow(shortfalls, known, now)
        # The whole service's stop stands for its parts. They are followed all the same, as a repair may miss some.
        if service.when_traffic_stops == "ignore" or (self.stop and not self.stop.end_reason):
            return
        muted = {part for each in shortfalls.values() for part in each.source.tracked.muted}
        may_page = service.when_traffic_stops == "page" and now - self.callers_muted_at >= thresholds.STOP_SECONDS
        # After the whole service's repair, a part may be seen to recover a little later, as when a writer is late.
        is_just_repaired = self.stop is not None or any(
            now - each.source.delay_seconds < each.flow.settled_until + 2 * thresholds.BACK_SECONDS
            for each in shortfalls.values()
        )
        may_open_ticket = self.report_for_ticket() is None and not is_just_repaired
        self.lock_outs.announce(muted, known.customer_of, now, may_page=may_page, may_open_ticket=may_open_ticket)

    def _find(self, service: MonitoredService, shortfalls: Shortfalls, known: KnownOfService, now: float) -> None:
        """Keep the first serious candidate as ``stop``. Another becomes the ``ticket``, except during an outage."""
        is_outage_known = known.is_down or any(WHOLE in each.source.tracked.failures for each in shortfalls.values())
        for stop in self._candidates(service, shortfalls, thresholds.STOP_SECONDS, now):
            # So far, ``pages`` says only that the candidate is serious. The setting is applied below.
            is_serious = stop.pages or (self.ticket is not None and _leaves_a_fifth(self.ticket, stop))
            if is_serious and now - self.callers_muted_at >= thresholds.STOP_SECONDS:
                stop.pages = service.when_traffic_stops == "page"
                self.stop = stop
                return
            if self.ticket is None and not is_outage_known:
                stop.pages = False
                self.ticket = stop

    def _candidates(
        self, service: MonitoredService, shortfalls: Shortfalls, seconds: float, now: float
    ) -> Iterator[Stop]:
        """Yield what the rules find, the most telling first."""
        # Pushed counts may stop with their sender, so only a source that the collector reads can show a stop.
        polled = {name: each for name, each in shortfalls.items() if name in service.polled_sources}
        # Only a service without checks is tested for a crash. A check would show that sooner, or show that it works.
        unchecked = {name: each for name, each in polled.items() if name == "servers" and not service.checks}
        for rule, judged in ((rules.refusal, shortfalls), (rules.crash, unchecked), (rules.stop, polled)):
            results = {name: rule(each, seconds, now) for name, each in judged.items()}
            found = {name: missing for name, missing in results.items() if missing}
            if found:
                yield _new_stop(found, shortfalls, seconds, now)
        for name, shortfall in shortfalls.items():
            # The writers of other sources are callers, and a caller that ends is no fault of the service.
            is_of_service = name == "servers" or name in service.logged_sources
            missing = rules.lost_writers(shortfall, now) if is_of_service else None
            # If a source that the collector reads has no counts at all, that is left to the rule for stops.
            if missing and not (name in polled and shortfall.source.is_stale(now)):
                yield _new_stop({name: missing}, {name: shortfall}, seconds, now)


def _leaves_a_fifth(ticket: Stop, further: Stop) -> bool:
    """Return whether a ticket's refusal and a further one have together left at most a fifth of a busy service."""
    are_refusals = all(each.kind == "refusal" and each.is_of_whole_service for each in (ticket, further))
    was_busy = ticket.usual_rate * INTERVAL_SECONDS >= thresholds.BUSY_REQUESTS
    left = further.left_share * further.usual_rate
    return are_refusals and was_busy and left <= thresholds.STOPPED_FRACTION * ticket.usual_rate


def _new_stop(found: Mapping[TrafficSource, Missing], shortfalls: Shortfalls, seconds: float, now: float) -> Stop:
    """Return the stop that some sources see. It ``pages`` if it is serious, and concerns all sources and parts."""
    name = max(found, key=lambda each: (found[each].is_serious, found[each].rate))
    main = found[name]
    shortfall = shortfalls[name]
    since = max(each.since for each in found.values())
    unaffected = [other for other in shortfalls if other not in found and _has_kept(shortfalls[other], since, seconds)]
    only_part = None if main.writers else shortfall.only_part(since)
    end_fraction = thresholds.KEPT_FRACTION if main.kind == "refusal" else thresholds.STOPPED_FRACTION
    usual = {each: shortfalls[each].baseline(since) for each in found}
    return Stop(
        kind=main.kind,
        found_at=now,
        since=since,
        until=since,
        usual_rate=main.rate,
        rates_to_end={each: end_fraction * found[each].rate + shortfalls[each].flow.probe_rate for each in found},
        usual_refusals={
            each: usual[each].refusals - (usual[each].deliberate if main.ignored_statuses else 0.0) for each in found
        },
        ignored_statuses=main.ignored_statuses,
        other_sources=tuple(unaffected),
        left_share=min(1.0, max(0.0, shortfall.latest_rate(seconds)) / main.rate),
        refusal=shortfall.new_refusal(since),
        writers=main.writers,
        named_writers=tuple(shortfall.source.writers.shown_names(main.writers) or _went_down(shortfalls, since)),
        only_part=only_part,
        part_label=shortfall.source.part_label or "",
        # Refusals that only one source sees are real all the same, as when a proxy has dropped the route.
        pages=main.is_serious and only_part is None and (main.kind == "refusal" or not unaffected),
    )


def _went_down(shortfalls: Shortfalls, since: float) -> list[str]:
    """Return the servers that are down, and had requests until about the start of a stop."""
    writers = shortfalls["servers"].source.writers.by_name if "servers" in shortfalls else {}
    down = {name: writer for name, writer in writers.items() if writer.is_down and not writer.has_left}
    return sorted(name for name in down if down[name].counted_until > since - thresholds.MAX_RHYTHM_SECONDS)


def _has_kept(shortfall: Shortfall, since: float, seconds: float) -> bool:
    """Return whether a source still has half of its requests. One with only a trickle proves nothing."""
    rate = max(shortfall.rate_before(since), thresholds.LEAST_REQUESTS / INTERVAL_SECONDS)
    return shortfall.latest_rate(seconds) > thresholds.KEPT_FRACTION * rate


def _follow_lost_writers(stop: Stop, sources: Sources, now: float) -> None:
    """End a ticket once none of its writers is lost. It is no recovery if one of them has only been forgotten."""
    (name,) = stop.rates_to_end  # such a ticket is about a single source
    writers = [sources[name].writers.by_name.get(each) for each in stop.writers]
    stop.until = now
    if not any(writer and writer.is_lost(now) for writer in writers):
        stop.end_reason = RECOVERED if all(writers) else NO_RECENT_RESULTS


def _probe_rate(service: MonitoredService, name: TrafficSource) -> float:
    """Return the most that may be left of our own probes in a source's counts."""
    if name in service.logged_sources:  # its lines say who has asked
        return 0.0
    rate = PROBE_MARGIN * service.probes_per_second
    return min(rate, MAX_STRAY_PROBE_RATE) if name == "servers" else rate
