"""Put the failures of all of a service's sources into one report for its alert (pure).

A *lone client* is a small client that fails while the others work, which deserves only a ticket. An *echo* is one
source's failure of the whole service that only repeats the failed requests of the other source's failing parts.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import replace
from typing import NamedTuple

from cfa.detectors.traffic.failures.endings import GOES_ON, end_reason
from cfa.detectors.traffic.failures.source import Sources
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.findings.describe import describe
from cfa.detectors.traffic.findings.echo import Echo, follow_echo
from cfa.detectors.traffic.findings.level import level_of
from cfa.detectors.traffic.findings.lone_client import LoneClient
from cfa.detectors.traffic.findings.measuring import Judged
from cfa.detectors.traffic.findings.page_time import review_page_time
from cfa.detectors.traffic.findings.standing import moves_to_ticket
from cfa.detectors.traffic.model.report import WHOLE, PageTime, TrafficFailure, TrafficReport, TrafficSeries
from cfa.detectors.traffic.stops.finding import Stops
from cfa.detectors.traffic.stops.lock_outs import describe_lock_outs
from cfa.detectors.traffic.stops.locked_parts import LockOut
from cfa.incidents.recovery_reasons import STANDING_ERRORS
from cfa.incidents.removal import NO_LONGER_WATCHED
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.spans import Span
from fivenines_core.wire.incident import LEARNED_LATE
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import TrafficSource


class Reporter(NamedTuple):
    """Makes the report of one tick. It brings the ``echoes`` up to date."""

    service: MonitoredService
    sources: Sources
    lone: LoneClient
    stops: Stops
    echoes: dict[TrafficSource, Echo]

    def report(
        self, ticks: Mapping[TrafficSource, Tick], lone_tick: Tick | None, dark_at: float, now: float
    ) -> TrafficReport | None:
        """Describe the open failures, or return None if there are none. Ended ones have an ``end_reason``.

        ``lone_tick`` is the tick in which only the lone client's requests fail, if it has failures. ``dark_at`` is the
        latest time at which the checks were down and no request succeeded.
        """
        sources = self.sources
        failing = {name: tick for name, tick in ticks.items() if sources[name].has_failures}
        judged = {name: Judged(name, sources[name], tick, sources[name].failures) for name, tick in failing.items()}
        failures = [failure for each in judged.values() for failure in self._failures_of(each)]
        lone = None
        if lone_tick:
            lone = Judged("clients", sources["clients"], lone_tick, self.lone.failures, "lone client")
        tickets = list(self._failures_of(lone)) if lone else []

        stop = self.stops.paging
        muted = self._muted_parts()
        lock_outs = self.stops.lock_outs.paging
        shown_lock_outs = _lock_outs_to_describe(lock_outs, failures, muted)
        # The report lists all failures, but describes only one thing. That is a stop, unless requests still arrive and
        # fail for the whole service. Next come locked-out parts, and then the lone client, unless another failure is due
        # and not muted.
        if stop and not any(each.is_due and each.is_general and each.has_failed_in_tick for each in failures):
            description = stop.describe()
        elif shown_lock_outs:
            description = describe_lock_outs(shown_lock_outs)
        elif lone and not any(failure.is_due and not failure.is_muted for failure in failures):
            description = replace(describe(tickets, sources, {"clients": lone}), lone_client=self.lone.name)
        elif failures:
            description = describe(failures, sources, judged)
        else:
            return None
        if stop:
            failures.append(stop.as_failure(sources))
        for each in lock_outs:
            failures.append(replace(each.stop.as_failure(sources, each.part), is_muted=each.part in muted))

        def review(series: TrafficSeries, span: Span, delivered: set[str]) -> PageTime:
            if series.kind != "requests":
                return PageTime({}, set())
            own = judged[series.source]
            return review_page_time(own.counts_of(series.part), own.tick, span, delivered)

        wholes = [source.tracked.failures.get(WHOLE) for source in sources.values()]
        return TrafficReport(
            failures=(*failures, *tickets),
            parts_failing_alike={part for whole in wholes if whole for part in whole.parts},
            idle_sources=tuple(name for name, source in sources.items() if source.is_idle(now)),
            lost_writers={name: set(source.writers.lost(now)) for name, source in sources.items()},
            review_page_time=review,
            dark_at=dark_at,
            description=description,
        )

    def _muted_parts(self) -> set[str]:
        return {part for each in self.sources.values() for part in each.tracked.muted}

    def _failures_of(self, judged: Judged) -> Iterator[TrafficFailure]:
        muted = self._muted_parts()
        for part in judged.failures:
            # The end of an echo gives the failure a new start, so this comes before it is measured.
            echo_of = self._follow_echo(judged) if part == WHOLE and judged.kind == "requests" else ()
            yield replace(
                judged.measure(part),
                echo_of=echo_of,
                lone_host=self._lone_host(judged, part),
                # An echo is muted if all the parts that it repeats are.
                is_muted=muted.issuperset(echo_of or [part]),
                end_reason=self._end_reason(judged, part),
            )

    def _follow_echo(self, judged: Judged) -> tuple[str, ...]:
        """Return the other source's parts that explain this source's failure of the whole."""
        for other in self.sources.keys() - {judged.name}:  # there is at most one
            level = level_of(judged.failures[WHOLE], judged.counts_of(WHOLE), judged.tick)
            if echo := follow_echo(self.echoes.pop(judged.name, None), judged.source, level, self.sources[other]):
                self.echoes[judged.name] = echo
                return echo.parts
        return ()

    def _lone_host(self, judged: Judged, part: str) -> str | None:
        """Return the ledger's name for the lone client if a failure is its own, or seems to be. Otherwise None."""
        lone = self.lone
        is_own = judged.kind == "lone client" or (judged.name == "clients" and lone.is_suspected_for(part))
        if not is_own or lone.has_grown:
            return None
        writers = judged.source.writers.by_name.values()
        return next((writer.ledger_name for writer in writers if writer.client == lone.name), None)

    def _end_reason(self, judged: Judged, part: str) -> str:
        source = judged.source
        failure = judged.failures[part]
        # A source that has a ``part_label`` was once configured. One without has only ever been pushed.
        was_removed = source.part_label is not None and judged.name not in self.service.part_labels
        if was_removed:
            return NO_LONGER_WATCHED
        if judged.kind == "requests":  # a lone client's failure is a ticket already
            if part in source.tracked.suspects:
                return GOES_ON
            if moves_to_ticket(part, failure, source.tracked, judged.tick.at):
                return STANDING_ERRORS
        return end_reason(part, failure, source, judged.tick, has_stop=self.stops.stop is not None)


def _lock_outs_to_describe(
    lock_outs: Sequence[LockOut], failures: Sequence[TrafficFailure], muted: set[str]
) -> Sequence[LockOut]:
    """Return the lock-outs that a message is about. There are none if failed requests are the wider or the later news."""
    going_on = [each for each in lock_outs if not each.stop.end_reason]
    unmuted = [each for each in going_on if each.part not in muted]
    # A lock-out takes minutes to find, so it may be the later news even if it began first.
    latest = max((each.stop.found_at for each in unmuted), default=NEVER)
    due = [each for each in failures if each.is_due and each.is_failing and not each.is_muted]
    if any(each.is_general or each.noticed_at >= latest for each in due):
        return []
    return unmuted or going_on or lock_outs


def report_late_outage(judged: Judged, sources: Sources) -> TrafficReport:
    """Describe an outage that was over before its counts arrived."""
    muted = judged.source.tracked.muted
    failures = [
        replace(judged.measure(part), is_due=True, is_muted=part in muted, end_reason=LEARNED_LATE)
        for part in judged.failures
    ]
    return TrafficReport(failures=tuple(failures), description=describe(failures, sources, {judged.name: judged}))
