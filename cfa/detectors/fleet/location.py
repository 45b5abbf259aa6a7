"""Keep the latest reports of one location's canary hosts (pure).

Times are those at which the collector received something, unless stated otherwise, so a canary's clock cannot affect them.
"""

import msgspec

from cfa.config.policy import BLIND_SECONDS
from fivenines_core.wire.canary_report import REPORT_SECONDS, CanaryReport, UnusableCheck
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.series import FeedEntry, Health

REORDER_SECONDS = 2 * REPORT_SECONDS
"""For this long after a report has arrived, one with an earlier time is ignored as having been delayed.

After that, an earlier time is taken to mean that the host's clock was set back.
"""
REPORT_LIFETIME_SECONDS = 4 * REPORT_SECONDS
"""A host's ``report`` is forgotten once its health reports have come without a new one for this long."""


class CanaryHost(msgspec.Struct):
    """One canary host. ``written_at`` is the time of its ``report`` on its own clock.

    ``apparent_offset`` is the time on its latest health report minus the time of its arrival. ``faults`` are the
    self-checks that it fails.

    ``report`` describes the host's software and configuration, and arrived at ``reported_at``. Only some health reports
    carry one.
    """

    seen_at: Timestamp
    report: CanaryReport | None = None
    reported_at: Timestamp = NEVER
    written_at: Timestamp = NEVER
    apparent_offset: float | None = None
    faults: tuple[str, ...] = ()

    @property
    def clock_offset(self) -> float | None:
        """Its clock minus the centre's: its own measurement, or else an estimate that includes the time in transit."""
        measured = self.report.clock_offset_seconds if self.report else None
        return self.apparent_offset if measured is None else measured

    def record_health(self, health: Health, at: float) -> None:
        """Record a health report, unless it was delayed and a newer one has overtaken it."""
        age = at - self.reported_at
        if health.at < self.written_at and age < REORDER_SECONDS:
            return
        self.apparent_offset = health.at - at
        # ``untrusted`` means that the host has failed its self-check.
        self.faults = (health.reasons or ("unknown",)) if health.untrusted else ()
        if health.report is not None:
            self.report, self.reported_at, self.written_at = health.report, at, health.at
        elif age > REPORT_LIFETIME_SECONDS:
            self.report = None


class Location(msgspec.Struct):
    """One configured location, known since ``added_at``. It has reported without a pause from ``resumed_at`` on.

    ``hosts`` are those that report now, or else those that reported last.
    """

    added_at: Timestamp
    seen_at: Timestamp | None = None
    resumed_at: Timestamp = NEVER
    hosts: dict[str, CanaryHost] = {}

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Apply an entry of one of its hosts, and forget the hosts that have gone."""
        if not self.is_reporting(at):
            self.resumed_at = at
        host = self.hosts.setdefault(entry.host, CanaryHost(at))
        self.seen_at = host.seen_at = at
        for health in entry.health:
            host.record_health(health, at)
        # After a pause of the whole location, its other hosts get time to report before they count as gone.
        if len(self.hosts) > 1 and at - self.resumed_at > BLIND_SECONDS:
            self.hosts = {name: host for name, host in self.hosts.items() if at - host.seen_at <= BLIND_SECONDS}

    def is_reporting(self, at: float) -> bool:
        """Return whether one of its hosts has sent something recently."""
        return self.seen_at is not None and at - self.seen_at <= BLIND_SECONDS

    @property
    def reports(self) -> list[CanaryReport]:
        """The reports of its hosts. A host's first batches may have none."""
        return [host.report for host in self.hosts.values() if host.report]

    @property
    def clock_offset(self) -> float | None:
        """The offset of the host whose clock is furthest off."""
        offsets = (host.clock_offset for host in self.hosts.values())
        return max((offset for offset in offsets if offset is not None), key=abs, default=None)

    @property
    def faults(self) -> tuple[str, ...]:
        """The failed self-checks, if all hosts fail one, so that none of the location's probes of tables are used."""
        by_host = [host.faults for host in self.hosts.values()]
        return tuple(sorted({fault for faults in by_host for fault in faults})) if all(by_host) else ()

    @property
    def unusable(self) -> dict[str, UnusableCheck]:
        """The checks that any of its hosts cannot run, by name."""
        return {check.check: check for report in self.reports for check in report.unusable}

    @property
    def lists_all_unusable(self) -> bool:
        """True if a check that is missing from :attr:`unusable` is known to be usable."""
        reports = self.reports
        # A report may list only some of its unusable checks. ``unusable_count`` is their full number.
        return len(reports) == len(self.hosts) and all(len(each.unusable) >= each.unusable_count for each in reports)

    def cannot_run(self) -> set[str]:
        """Return the checks that none of its hosts can run."""
        by_host = [
            {check.check for check in host.report.unusable} if host.report else set() for host in self.hosts.values()
        ]
        return set.intersection(*by_host) if by_host else set()

    def runs(self, digest: str | None) -> bool | None:
        """Return whether all hosts run the configuration with this digest, or None if that is unknown."""
        reports = self.reports
        if digest is None or not reports:
            return None
        if any(report.digest != digest for report in reports):
            return False
        return True if len(reports) == len(self.hosts) else None
