"""Follow all parts of one service as its servers, or its clients, count them (pure)."""

from collections.abc import Mapping

import msgspec

from cfa.detectors.traffic.failure import PartFailure
from cfa.detectors.traffic.hosts import UNREAD_SECONDS, Hosts
from cfa.detectors.traffic.new_failures import open_worst_failures, proven_to_fail
from cfa.detectors.traffic.outage import TrafficOutage
from cfa.detectors.traffic.part import Limits, PartTraffic
from cfa.detectors.traffic.places import Dimension, Places
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.sample_counts import SampleCounts
from cfa.detectors.traffic.tally import Tally, total
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_RECENT_RESULTS
from cfa.statistics.count_policy import PAUSES_VANISHED, TICK_SECONDS, VANISHED_SECONDS
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.spans import Stretch
from cfa.uptime.counted_downtime import RecentCounts
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

MAX_PARTS = 2 * HIGHEST_PARTS_MAX
"""Further parts count only in the whole. Scraped sources have fewer, so this limits only what is pushed."""
FORGET_SECONDS = 86_400.0
RELABEL_SECONDS = 1.5 * TICK_SECONDS
"""Counts by the old ``part`` setting may arrive for this long after a reload."""


class SourceTraffic(msgspec.Struct, kw_only=True):
    """One source of one service."""

    parts: dict[str, PartTraffic] = {}
    places: Places = msgspec.field(default_factory=Places)
    counts: RecentCounts = msgspec.field(default_factory=RecentCounts)
    outage: TrafficOutage | None = None
    latest_downtime: tuple[Stretch, ...] = ()
    latest_sample_seconds: float = 0.0
    """Those of its latest outage. They outlive it, to date the failures that a slower source reports later."""
    hosts: Hosts = msgspec.field(default_factory=Hosts)
    part_label: str | None = None
    split_at: Timestamp = NEVER
    """The ``part`` setting, which is None if counts are pushed without any setting, and the time of its last change."""
    overflowed_at: Timestamp = NEVER
    """The time of the latest count from a collector that has reached ``parts_max``."""

    @property
    def failures(self) -> dict[str, PartFailure]:
        """The open failures, by part."""
        return {name: part.failure for name, part in self.parts.items() if part.failure}

    @property
    def failing(self) -> Tally:
        """A tally whose times are those of all open failures. Its counts mean nothing, as the whole is among them."""
        return total(failure.counted for failure in self.failures.values())

    @property
    def sample_seconds(self) -> float:
        """The time between two samples of a failing source."""
        return max(failure.sample_seconds for failure in self.failures.values())

    def is_stale(self, now: float) -> bool:
        """Return whether a failing source has had no counts for much longer than is usual."""
        requested_at = max(part.requested_at for part in self.parts.values())
        return now - requested_at > UNREAD_SECONDS + 2 * self.sample_seconds

    def follow_label(self, label: str, now: float) -> None:
        """Note the ``part`` setting. After a change, the whole goes on with the failure of the former parts."""
        if self.part_label not in (None, label):
            self.split_at = now
        self.part_label = label
        if now - self.split_at <= RELABEL_SECONDS and WHOLE in self.failures:
            self.parts = {WHOLE: self.parts[WHOLE]}

    def add(self, places: Mapping[Dimension, str], counts: SampleCounts) -> None:
        """Add the counts of one sample to their parts and to the whole."""
        whole = counts.total()
        self.places.add(places, counts)
        self.hosts.record_report(places["host"], whole.until)
        self.parts.setdefault(WHOLE, PartTraffic()).arriving += whole
        for name, requests in counts.requests.items():
            part = self.parts.get(name)
            if part is None and len(self.parts) < MAX_PARTS:
                part = self.parts[name] = PartTraffic()
            if part is not None and name != WHOLE:
                bad = counts.failures.get(name, 0)
                part.arriving += Tally.of_count(requests - bad, bad, counts.covered)

    def tick(self, limits: Limits, now: float) -> None:
        """Judge the counts that have arrived."""
        if WHOLE in self.parts:
            self._judge_parts(limits, now)
        has_failures = bool(self.failures)
        for name, part in list(self.parts.items()):
            if not has_failures:
                part.stop_waiting()
            if part.failure is None and now - part.requested_at > FORGET_SECONDS:
                del self.parts[name]
        self.hosts.forget_silent(now)
        self.places.tick(self.failing.first_failure_at if has_failures else None, now)
        if has_failures:
            self.places.follow_hosts(in_service=self.hosts.reported_at)
        else:
            self.places.failing_hosts = []

    def _judge_parts(self, limits: Limits, now: float) -> None:
        whole = self.parts[WHOLE]
        arrived = whole.arriving
        suspects = [part for part in self.parts.values() if part.tick(limits, now)]
        proven = proven_to_fail(suspects, limits)
        if any(part is whole for part in proven):
            whole.open_failure(limits, now)
        if others := [part for part in proven if part is not whole]:
            followed = [part for part in self.parts.values() if part.failure]
            open_worst_failures(others, followed, arrived, limits, now)

    # --- Ends ---

    def misses_failing_host(self, failure: PartFailure) -> bool:
        """Return whether a failing host has not been heard from since. The others' good counts do not speak for it."""
        last_failing = failure.counted.last_failing
        return any(self.hosts.is_missing_after(host, last_failing) for host in self.places.failing_hosts)

    def recovered_parts(self, allowed: float) -> set[str]:
        """Return the parts with an open failure whose counts show that it is over."""
        failures = self.failures
        recovered = {name for name, failure in failures.items() if failure.has_recovered(allowed)}
        if WHOLE in recovered:
            recovered |= {name for name, failure in failures.items() if _has_shared_fate(failure, failures[WHOLE])}
        return recovered

    def end_reasons(self, allowed: float, now: float) -> dict[str, str]:
        """Return the parts whose failure is over, each with the reason."""
        recovered = self.recovered_parts(allowed)
        # A host that went silent while it failed may be dead, or may still fail its requests.
        is_confirmed = all(host in self.hosts.reported_at for host in self.places.failing_hosts)
        reasons = {}
        for name, failure in self.failures.items():
            if self.misses_failing_host(failure):
                continue
            if name in recovered:
                reasons[name] = RECOVERED if is_confirmed else NO_RECENT_RESULTS
            elif self._has_no_requests(self.parts[name], failure, now):
                reasons[name] = NO_RECENT_RESULTS
        return reasons

    def _has_no_requests(self, part: PartTraffic, failure: PartFailure, now: float) -> bool:
        """Return whether the source has been read for a long time without a request for this part."""
        read_until = self.hosts.read_at if self.hosts.are_scraped else now
        idle_seconds = read_until - max(part.requested_at, self.hosts.read_since)
        usual_pause = failure.seconds / failure.counted.requests
        return idle_seconds >= max(VANISHED_SECONDS, PAUSES_VANISHED * usual_pause)


def _has_shared_fate(part: PartFailure, whole: PartFailure) -> bool:
    """Return whether a part has failed only while the others did, and not much more.

    The end of a total outage then need not wait for its smallest tenant to make enough requests.
    """
    others = Tally(whole.counted.good - part.counted.good, whole.counted.bad - part.counted.bad)
    # In the first and the last tick, there may be too few failures to show in the whole.
    edge_seconds = TICK_SECONDS + whole.sample_seconds
    has_begun_earlier = part.counted.since < whole.counted.since - edge_seconds
    has_failed_later = part.counted.last_failure_at > whole.counted.last_failure_at + TICK_SECONDS
    # A small part's share is high by chance, the more so as its counts begin and end with a failure.
    least_share, _ = jeffreys_interval(part.counted.bad - 1, part.counted.requests)
    return not has_begun_earlier and not has_failed_later and 2 * others.share >= least_share
