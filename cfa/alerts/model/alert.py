"""Define a service's alerts and the table of their states (pure).

An *outage* alert is about a service that is down, or that often fails (a *partial failure*). A *chronic* alert is about
a low failure rate that lasts. A *location* alert is about a minority of locations that cannot reach the service. A
*standing* alert is about failed requests that do not page, and a *silent* alert about missing ones. A *slow* alert is
about responses that succeed too late. A service has at most one alert of each kind, but one location alert for each
location.

The rules in the modules of those names create the alerts and fill their fields.
:mod:`cfa.alerts.grouping.groups` turns alerts into incidents.
"""

from collections.abc import Collection
from dataclasses import replace
from enum import StrEnum
from typing import Literal

import msgspec

from cfa.alerts.model.faults import FaultLog
from cfa.alerts.model.signs import are_new, failing_signs
from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.target import TargetKey
from cfa.detectors.slow.report import SlowReport
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.spans import Stretch, added_up, whole_second
from fivenines_core.wire.flapping import RETURN_RECOVERY_SECONDS, Returns
from fivenines_core.wire.incident import FailureExample, Fault, Severity, Span
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.scope import Scope, StoredScope
from fivenines_core.wire.series import CutOff
from fivenines_core.wire.traffic import FailingTraffic

AlertKind = Literal["outage", "chronic", "location", "standing", "silent", "slow"]


MAX_EXAMPLES = 5
MAX_ADDRESSES = 64


class AlertState(StrEnum):
    """The state of an alert. A pending alert is down, but not yet for long enough to notify anyone."""

    HEALTHY = "healthy"
    PENDING = "pending"
    FIRING = "firing"


class Signal(StrEnum):
    """An input of the state machine.

    DUE means that it is time to notify. UP ends only a pending alert. A firing alert needs RECOVERED, which means that
    the service has been confirmed up for the alert's ``recovery_seconds``.
    """

    DOWN = "down"
    UP = "up"
    DUE = "due"
    RECOVERED = "recovered"


TRANSITIONS: frozendict[tuple[AlertState, Signal], AlertState] = frozendict(
    {
        (AlertState.HEALTHY, Signal.DOWN): AlertState.PENDING,
        (AlertState.HEALTHY, Signal.DUE): AlertState.FIRING,
        (AlertState.PENDING, Signal.UP): AlertState.HEALTHY,
        (AlertState.PENDING, Signal.DUE): AlertState.FIRING,
        (AlertState.FIRING, Signal.RECOVERED): AlertState.HEALTHY,
    }
)
"""The next state by state and signal. Any other pair changes nothing; in particular, no signal stands for "unknown"."""


class AlertCounts(msgspec.Struct):
    """The results that an alert has seen, retries included.

    ``addresses`` holds the ``IP:port`` of failures, ``examples`` the latest failure of each of a few checks and
    reasons, and ``successes_since`` the successes after the latest failure. ``planned_failures`` leaves out retries.
    Each dict counts failures by name, such as ``{"timeout": 3}``, except that ``succeeding_hosts`` counts successes.
    """

    failures: int = 0
    attempts: int = 0
    planned_failures: int = 0
    wrong_responses: int = 0
    successes_since: int = 0
    last_failure_at: Timestamp = NEVER
    reasons: dict[str, int] = {}
    phases: dict[str, int] = {}
    checks: dict[str, int] = {}
    locations: dict[str, int] = {}
    failing_hosts: dict[str, int] = {}
    succeeding_hosts: dict[str, int] = {}
    addresses: list[str] = msgspec.field(name="endpoints", default=[])
    examples: list[FailureExample] = []

    def add_failure(self, failure: FailedProbe, count: int = 1) -> None:
        """Count a failed probe, or several that failed alike."""
        example = failure.example
        self.failures += count
        self.attempts += count
        self.successes_since = 0
        if failure.is_planned:
            self.planned_failures += count
        if failure.is_wrong_response:
            self.wrong_responses += count
        self.last_failure_at = max(self.last_failure_at, example.at)
        _add(self.reasons, {example.reason: count})
        _add(self.phases, {failure.phase or "": count})
        _add(self.checks, {failure.target.check: count})
        _add(self.locations, {failure.location: count})
        _add(self.failing_hosts, {example.host: count})
        if example.address and example.address not in self.addresses:
            self.addresses = [*self.addresses, example.address][-MAX_ADDRESSES:]
        # The new example replaces an older one of the same check and reason.
        others = [old for old in self.examples if (old.check, old.reason) != (example.check, example.reason)]
        self._keep_examples([example, *others])

    def add_failures_of(self, other: AlertCounts) -> None:
        """Add counts that hold only failures."""
        self.failures += other.failures
        self.attempts += other.failures
        self.planned_failures += other.planned_failures
        self.wrong_responses += other.wrong_responses
        self.last_failure_at = max(self.last_failure_at, other.last_failure_at)
        _add(self.reasons, other.reasons)
        _add(self.phases, other.phases)
        _add(self.checks, other.checks)
        _add(self.locations, other.locations)
        _add(self.failing_hosts, other.failing_hosts)
        distinct_addresses = list(dict.fromkeys([*self.addresses, *other.addresses]))
        self.addresses = distinct_addresses[-MAX_ADDRESSES:]
        examples = {(example.check, example.reason): example for example in (*self.examples, *other.examples)}
        self._keep_examples(list(examples.values()))

    def _keep_examples(self, examples: list[FailureExample]) -> None:
        """Keep the first few examples, and always one of the most frequent reason."""
        self.examples = examples[:MAX_EXAMPLES]
        typical = max(examples, key=lambda example: self.reasons[example.reason], default=None)
        if typical and typical not in self.examples:
            self.examples[-1] = typical

    def add_successes(self, count: int, host: str) -> None:
        """Count successful probes."""
        self.attempts += count
        self.successes_since += count
        _add(self.succeeding_hosts, {host: count})


def _add(totals: dict[str, int], counts: dict[str, int]) -> None:
    for name, count in counts.items():
        totals[name] = totals.get(name, 0) + count


class Alert(msgspec.Struct, kw_only=True):
    """One problem of one service."""

    service: ServiceName
    kind: AlertKind
    started_at: Timestamp
    location: str = ""
    """For a location alert, the location that cannot reach the service. Empty for the other kinds."""
    severity: Severity = "page"
    state: AlertState = AlertState.HEALTHY
    reason: str = ""
    """The rule by which it fired."""
    targets: list[TargetKey] = []
    """The targets that have failed and not yet recovered."""
    scope: StoredScope = msgspec.field(default_factory=Scope)
    """The narrowest description that covers all of ``targets``, such as one address, one check or the whole service."""
    counts: AlertCounts = msgspec.field(default_factory=AlertCounts)
    downtime: DowntimeMeter = msgspec.field(default_factory=DowntimeMeter)
    is_failing: bool = True
    """False once the service works again, even if the alert stays open to see whether the recovery lasts."""
    recovered_at: Timestamp | None = None
    """When the service came up again. It is set once the recovery is confirmed, and cleared if the service fails."""
    partial_at: Timestamp = NEVER
    """The latest time at which the rule for partial failures was met."""
    down_span: Span | None = None
    """The start and end of the run of failures in which the service was down completely, if there is such a run."""
    unbroken_since: Timestamp | None = None
    """The start of the current stretch of failures. Ten healthy seconds end a stretch, and reset this to None.

    For example, a service fails from 12:00 to 12:01, and again from 12:02 while its alert is still open. At 12:03,
    ``started_at`` is 12:00, ``unbroken_since`` is 12:02, and ``down_seconds`` is 60.
    """
    down_seconds: float = 0.0
    """The length of that stretch of failures."""
    grown_at: Timestamp = NEVER
    """For an outage that continues a chronic failure, when it fired."""
    has_outgrown_page: bool = False
    """True if such an outage is worse than the chronic failure's page has said."""
    recovery_seconds: float = RECOVERY_SECONDS
    """For how long the service must work before the alert ends."""
    incident_id: str | None = None
    """The incident that the alert belongs to, once grouping has put it into one."""
    returns: Returns | None = None
    """Set for an outage that came back soon after it was resolved. It counts each such new failure, or *return*."""
    has_fired: bool = False
    ended_at: Timestamp | None = None
    """The time from which the service was up again."""
    end_reason: str = ""
    is_remainder: bool = False
    """True if it holds only the last failures of an outage that is on record already, such as its late timeouts."""
    note: str = ""
    """A remark that the alert's rule adds to the incident's summary, such as that only one host of a location fails."""
    earlier: list[Span] = []
    """The start and end of each of the service's previous alerts in the same open incident."""
    fault_log: FaultLog = msgspec.field(default_factory=FaultLog)
    """The separate faults of this alert (:mod:`cfa.alerts.model.faults`)."""
    earlier_faults: list[Fault] = []
    """The faults of the ``earlier`` alerts."""
    blip_seconds: float = 0.0
    """The downtime of earlier outages that were too short to page, if it would not yet have fired without them."""
    traffic: FailingTraffic | None = None
    """Set if it is a standing or a joint alert (:mod:`cfa.alerts.traffic.joint`). ``counts`` are still those of its probes."""
    checks_failed_since: Timestamp = NEVER
    """In a joint alert, the start of the failure that ``counts`` describes. Its traffic may have failed earlier."""
    traffic_failed_at: Timestamp = NEVER
    """A time after which a real request has certainly failed."""
    traffic_late_seconds: float = 0.0
    """How late that request was delivered. By the clock of its own writer, it failed this many seconds earlier."""
    last_count: Span | None = None
    """Once it has ended, the time that its latest count with a failed request covers."""
    cost: dict[str, list[Stretch]] = {}
    """The downtime by real requests (:mod:`cfa.alerts.traffic.cost`), for each part and for the whole service."""
    earlier_cost: dict[str, list[Stretch]] = {}
    """The same for the ``earlier`` alerts."""
    failing: list[StoredScope] = []
    """With ``traffic``, the scope of each of its failures."""
    signs: list[str] = msgspec.field(default_factory=lambda: ["checks"])
    """Who sees the failure (checks, servers or clients), and which parts fail: see :mod:`cfa.alerts.model.signs`.

    A later failure with other signs is a new outage rather than a return of this one.
    """

    slowness: SlowReport | None = None
    """For a slow alert, the latest report. Its ``traffic_failed_at`` is then about a slow response."""
    announced_share: float = 0.0
    """For a slow alert, the share of slow responses that its latest ticket gives."""
    was_slow: bool = False
    """True for an outage in the incident of its service's page for slow responses."""
    slow_until: Timestamp | None = None
    """For such an outage, when the service was fast again, if that was after its end."""

    def __post_init__(self) -> None:
        self.scope = Scope(self.scope)
        self.failing = list(map(Scope, self.failing))

    @property
    def last_failure_at(self) -> float:
        """The time of the latest failed probe or request."""
        return max(self.counts.last_failure_at, self.traffic_failed_at)

    @property
    def only_traffic(self) -> FailingTraffic | None:
        """Its ``traffic``, if no check fails."""
        return None if self.counts.failures else self.traffic

    @property
    def failures(self) -> int:
        """The failed probes, or the failed requests if no check fails."""
        return self.only_traffic.failures if self.only_traffic else self.counts.failures

    @property
    def attempts(self) -> int:
        """The probes or requests among which ``failures`` were counted."""
        return self.only_traffic.requests if self.only_traffic else self.counts.attempts

    @property
    def key(self) -> str:
        """The name of the alert among those of its service."""
        return f"{self.kind}/{self.location}" if self.location else self.kind

    @property
    def can_return(self) -> bool:
        """True if the flapping rule applies to it."""
        return self.kind == "outage" or (self.kind == "slow" and self.severity == "page")

    @property
    def was_partial(self) -> bool:
        """True if it has met the rule for partial failures at some time."""
        return self.partial_at != NEVER

    @property
    def first_began_at(self) -> float:
        """The start of its service's first alert in the incident."""
        return min([self.started_at, *(start for start, _ in self.earlier)])

    @property
    def faults(self) -> list[Fault]:
        """Its service's faults in the incident."""
        own = self.fault_log.faults(self.service, self.started_at, self.ended_at or self.recovered_at)
        return [*self.earlier_faults, *own]

    def began_in(self, cut_off: CutOff) -> bool:
        """Return whether the alert began with failures that mean nothing, because fivenines itself was offline.

        A chronic alert never counts, because it rests on failures over a much longer time.
        """
        if self.kind == "chronic":
            return False
        return any(cut_off.covers(host, self.started_at) for host in self.counts.failing_hosts)

    def stretches(self, at: float) -> tuple[Stretch, ...]:
        """Return the alert's periods of downtime up to the service's recovery, or up to ``at`` if it still fails."""
        until = self.ended_at or self.recovered_at or at
        return self.downtime.stretches(whole_second(until))

    # --- Stretches of failures, and the flapping rule ---

    def record_failing(self, since: float, until: float) -> None:
        """Record a time in which the service was down, or failed a part of its probes."""
        if self.unbroken_since is None:
            self.unbroken_since = since
        self.down_seconds = max(self.down_seconds, until - self.unbroken_since)
        self.is_failing = True
        self.recovered_at = None
        self._count_return()

    def record_recovery(self, up_since: float) -> None:
        """Record that the service has worked for ten seconds. Its next failure begins a new stretch."""
        self.unbroken_since = None
        self.down_seconds = 0.0
        if self.recovered_at is None:
            self.recovered_at = up_since
            self.fault_log.end_checks(up_since)

    def become_return(self) -> None:
        """Mark the alert as a return: a failure soon after a recovery, which is also called flapping.

        The alert then stays open until the service has worked for at least ``RETURN_RECOVERY_SECONDS``.
        """
        self.recovery_seconds = max(self.recovery_seconds, RETURN_RECOVERY_SECONDS)
        self.returns = Returns(since=self.unbroken_since or self.started_at)
        self._count_return()

    def _count_return(self) -> None:
        """Bring ``returns`` up to date with the current stretch of failures.

        A new stretch counts as one more return, and a stretch that is long enough to page is noted as lasting.
        """
        if self.returns and self.unbroken_since and self.has_fired:
            self.returns = self.returns.after(self.unbroken_since, self.down_seconds)

    def add_signs(self, signs: Collection[str]) -> None:
        """Add the ``signs`` of how the service fails now.

        A return normally pages only once it has lasted. If its signs show that it is another outage, it pages at once.
        """
        # A source that saw the earlier outage and is healthy now suggests another fault. That is ignored if checks have
        # failed, because the traffic's counts lag behind them and may still look healthy.
        signs_to_compare = failing_signs(signs) if self.targets else signs
        is_another_outage = are_new(signs_to_compare, self.signs)
        self.signs = sorted({*failing_signs(self.signs), *signs})
        if self.returns and is_another_outage:
            # ``lasting`` is the number of the latest return that deserves a page.
            self.returns = replace(self.returns, lasting=self.returns.count)

    def continue_from(self, previous: Alert) -> None:
        """Add the times and failures of the service's previous alert in the same incident to this alert's totals."""
        self.earlier = [*previous.earlier, (previous.started_at, previous.ended_at or self.started_at)]
        self.earlier_faults = previous.faults
        self.counts.planned_failures += previous.counts.planned_failures
        names = previous.earlier_cost | previous.cost
        self.earlier_cost = {name: previous.cost_in_incident(name) for name in names}

    def cost_in_incident(self, part_or_whole: str) -> list[Stretch]:
        """Return the downtime of a part or the whole by real requests, in this alert and the earlier ones together."""
        return added_up([*self.earlier_cost.get(part_or_whole, ()), *self.cost.get(part_or_whole, ())])

    # --- States ---

    def signal(self, signal: Signal) -> None:
        """Move to the next state."""
        self.state = TRANSITIONS.get((self.state, signal), self.state)
        if self.state is AlertState.FIRING:
            self.has_fired = True

    def fire(self, reason: str) -> None:
        """Move the alert to the firing state, in which it notifies."""
        self.reason = reason
        self.signal(Signal.DUE)

    def end(self, signal: Signal, up_since: float, reason: str) -> None:
        """End the alert, because the service has been up since ``up_since``."""
        self.signal(signal)
        self._record_end(up_since, reason)

    def close(self, reason: str, at: float) -> None:
        """End the alert although no probe has shown that the service is up."""
        self.state = AlertState.HEALTHY
        self._record_end(at, reason)

    def _record_end(self, at: float, reason: str) -> None:
        self.ended_at = at
        self.end_reason = reason
        self.is_failing = False
