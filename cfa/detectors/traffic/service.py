"""Judge one service's traffic at each tick (pure).

A tick first judges each source by itself. It then looks across the sources for a lone client and for a stop, and puts
all failures into one report. :mod:`cfa.detectors.traffic` explains *whole*, *suspect*, *due* and *settled*.
"""

from math import inf

import msgspec

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.detectors.traffic.counts.own_probes import OwnProbes
from cfa.detectors.traffic.failures.endings import keep_open_without_successes
from cfa.detectors.traffic.failures.late_outages import late_outages
from cfa.detectors.traffic.failures.paging_rule import Policy
from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.findings.echo import Echo
from cfa.detectors.traffic.findings.lone_client import LoneClient
from cfa.detectors.traffic.findings.measuring import Judged
from cfa.detectors.traffic.findings.reporting import Reporter, report_late_outage
from cfa.detectors.traffic.findings.standing import StandingErrors
from cfa.detectors.traffic.model.report import WHOLE, Findings, KnownOfService, TrafficReport
from cfa.detectors.traffic.stops.finding import Stops
from cfa.incidents.actions import RESOLVED
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import page_after
from fivenines_core.model.spans import clip
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import OTHER, UNSPLIT, TrafficSource

MIN_ALLOWED = 1e-9
"""The rule needs a share above zero, even for an objective of 100 %."""


class ServiceTraffic(msgspec.Struct):
    """The sources of one service, and what is known across them.

    ``probes`` has the canaries' requests by route, which are subtracted from the servers' counts. ``lone_client`` is
    a client that fails while the others work, which is only worth a ticket.
    """

    sources: dict[TrafficSource, SourceTraffic] = {}
    probes: dict[str, OwnProbes] = {}
    lone_client: LoneClient = msgspec.field(default_factory=LoneClient)
    standing: StandingErrors = msgspec.field(default_factory=StandingErrors)
    stops: Stops = msgspec.field(default_factory=Stops)
    echoes: dict[TrafficSource, Echo] = {}
    """The sources whose failure of the whole is explained by the other source's parts."""
    dark_at: Timestamp = NEVER
    """The latest tick in which all checks were down and no request succeeded."""
    has_read_ledger: bool = False
    """True once the usual failed shares of its series have been read from the collector's database."""

    def source(self, name: TrafficSource) -> SourceTraffic:
        """Return a source, which is created if it is new."""
        if name not in self.sources:
            self.sources[name] = SourceTraffic()
        return self.sources[name]

    def record_probes(self, route: str, at: float, good: int, bad: int) -> None:
        """Note the canaries' probes of a route. If the servers do not count that route, they belong to ``OTHER``."""
        servers = self.sources.get("servers")
        is_a_part = route == UNSPLIT or (servers is not None and route in servers.tracked.history.columns)
        self.probes.setdefault(route if is_a_part else OTHER, OwnProbes()).add(at, good, bad)

    def policy(self, service: MonitoredService, false_pages_per_year: float) -> Policy:
        """Return the settings for its series, which share the service's allowance of false pages."""
        series_count = sum(1 + len(source.tracked.history.columns) for source in self.sources.values())
        page_after_seconds, _ = page_after(service, had_short_outage=False)
        return Policy(
            allowed=max(MIN_ALLOWED, 1.0 - service.objective),
            wait_seconds=max(TRAFFIC_WAIT_SECONDS, page_after_seconds),
            false_pages_per_year=false_pages_per_year / max(1, series_count),
        )

    def parts_counted_until(self, now: float) -> float:
        """Return the time after which counts by part are still on their way, or infinity if none are expected."""
        delivering = (source for source in self.sources.values() if source.knows_parts and not source.is_stale(now))
        return min((source.tracked.history.until for source in delivering), default=inf)

    # --- A tick ---

    def tick(self, service: MonitoredService, policy: Policy, known: KnownOfService, now: float) -> Findings:
        """Judge the counts that have arrived, and return what the alerts must know."""
        self._end_failures_found_by(known.resolved_at)
        ticks: dict[TrafficSource, Tick] = {}
        late: list[TrafficReport] = []
        for name, source in self.sources.items():
            if tick := self._begin_tick(name, service, policy, known, now):
                _judge_source(source, tick, known)
                ticks[name] = tick
                late += self._late_outages(name, tick)
        lone_tick = self.lone_client.follow(self.sources, ticks.get("clients"))
        self.standing.paged.follow(known.outages_of_checks, self.sources)
        self.stops.tick(service, self.sources, known, now)
        # An echo ends with the failure that it explains.
        self.echoes = {name: echo for name, echo in self.echoes.items() if WHOLE in self.sources[name].failures}
        are_checks_down = any(until >= now - TICK_SECONDS for _, until in known.totally_down)
        if are_checks_down and all(now - each.succeeded_at > each.sample_seconds for each in self.sources.values()):
            self.dark_at = now

        reporter = Reporter(service, self.sources, self.lone_client, self.stops, self.echoes)
        return Findings(reporter.report(ticks, lone_tick, self.dark_at, now), late)

    def _begin_tick(
        self, name: TrafficSource, service: MonitoredService, policy: Policy, known: KnownOfService, now: float
    ) -> Tick | None:
        """Take in a source's new counts, and return its tick, or None if it is plainly healthy."""
        source = self.sources[name]
        tracked = source.tracked
        if name in service.part_labels:
            source.follow_label(service.part_labels[name], service.part_patterns.get(name, ""), policy, now)
            source.follow_counting(service.counting_digests.get(name, ""), now)
        tracked.muted = known.muted_among(tracked.history.columns)
        arrived = source.take_counts(now)
        has_lone_client = name == "clients" and bool(self.lone_client.failures)
        if has_lone_client:
            self.lone_client.settle_new_counts(source)
        elif not source.needs_judging(arrived):
            return None
        return Tick(
            at=now,
            policy=policy,
            table=tracked.unsettled(),
            writers=source.writers,
            sample_seconds=source.sample_seconds,
            new_since=float(arrived.since.min()) if arrived else inf,
            new_until=float(arrived.until.min()) if arrived else inf,
            usual_good=self.stops.usual_good(name, service, known, now),
        )

    def _late_outages(self, name: TrafficSource, tick: Tick) -> list[TrafficReport]:
        source = self.sources[name]
        late_since = source.tracked.late_since
        outages = late_outages(source.tracked, late_since, tick) if late_since else []
        return [report_late_outage(Judged(name, source, tick, failures), self.sources) for failures in outages]

    def tidy_up(self, name: TrafficSource, now: float) -> None:
        """Learn a source's usual shares, and condense its counts."""
        tracked = self.sources[name].tracked
        if self.sources[name].requested_at == now:
            tracked.learn_usual_shares()
        tracked.condense(self.lone_client.failures.values(), self.standing.paged.by_part.get(WHOLE, []))

    # --- Ends ---

    def end_failures(self, report: TrafficReport) -> None:
        """Forget the failures whose end the alert has been told."""
        ended = [failure for failure in report.failures if failure.end_reason]
        for failure in ended:
            if failure.is_ticket:
                del self.lone_client.failures[failure.part]
        for name, source in self.sources.items():
            own = (each for each in ended if each.source == name and each.series.kind == "requests")
            source.end_failures({each.part: each.end_reason for each in own})

    def _end_failures_found_by(self, at: float) -> None:
        """Forget the failures that an operator's resolve has dealt with. If they go on, they are found anew."""
        for source in self.sources.values():
            source.end_failures({part: RESOLVED for part, each in source.failures.items() if each.found_at <= at})
        lone = self.lone_client
        lone.failures = {part: failure for part, failure in lone.failures.items() if failure.found_at > at}


def _judge_source(source: SourceTraffic, tick: Tick, known: KnownOfService) -> None:
    tracked = source.tracked
    suspect = tracked.suspects.get(WHOLE)
    source.judge(tick)

    # The whole was suspected while the checks were down, but recovered before it met the paging rule. That outage is
    # theirs, and must not open a ticket for standing errors later.
    if suspect and WHOLE not in source.failures and clip(known.totally_down, suspect.traced_to, suspect.failed_by):
        suspect.traced_to = min(suspect.traced_to, *(since for since, _ in known.totally_down))
        tracked.settle({WHOLE: suspect})
    everything = tick.table.together()
    for part, failure in tracked.failures.items():
        keep_open_without_successes(failure, everything, tick)
        # The alert has not heard of a failure that was found in this tick, so its acknowledgement cannot cover that.
        if failure.is_due and failure.found_at < tick.at and part not in tracked.muted:
            failure.follow_acknowledgement(tick.at, is_acknowledged=known.is_acknowledged)
