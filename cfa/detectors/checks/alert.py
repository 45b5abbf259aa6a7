"""Define a service's alerts and the table of their states (pure).

An *outage* alert is about a service that is down or fails often. A *chronic* alert is about a low failure rate that
lasts. A *location* alert is about a minority of locations that cannot reach the service. A service has at most one
alert of each kind, and one for each location. :mod:`cfa.detectors.checks.groups` turns alerts into incidents.
"""

from enum import StrEnum
from types import MappingProxyType
from typing import Literal, NamedTuple, Self

import msgspec

from cfa.detectors.checks.downtime import DowntimeMeter, whole_second
from cfa.statistics.spans import Stretch
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.subject import Subject
from fivenines_core.wire.flapping import RETURN_RECOVERY_SECONDS, Returns
from fivenines_core.wire.incident import LEARNED_LATE, FailureExample, Severity, Span
from fivenines_core.wire.marks import NEVER, Scope, ServiceName, Timestamp
from fivenines_core.wire.series import CutOff

AlertKind = Literal["outage", "chronic", "location"]

NO_ADDRESS = ""
"""The address of results that name none: all results of a check with one address, or else its failed DNS lookups."""

RECOVERED = "recovered"
BLIP = "blip"
RECOVERY_REASONS = (RECOVERED, BLIP, LEARNED_LATE)
"""The reasons for an alert's end that mean that the service is up again."""
MAX_EXAMPLES = 5
MAX_ENDPOINTS = 64


class TargetKey(NamedTuple):
    """The name of a *target*: one check at one address."""

    check: str
    address: str

    @classmethod
    def of(cls, subject: Subject) -> Self:
        """Return the target that a result is about."""
        return cls(subject.check, subject.address or NO_ADDRESS)


class AlertState(StrEnum):
    """The state of an alert. A pending alert is down, but not yet for long enough to notify anyone."""

    HEALTHY = "healthy"
    PENDING = "pending"
    FIRING = "firing"


class Signal(StrEnum):
    """An input of the state machine. RECOVERED means confirmed up, and for the alert's ``recovery_seconds``."""

    DOWN = "down"
    UP = "up"
    DUE = "due"
    RECOVERED = "recovered"


TRANSITIONS: MappingProxyType[tuple[AlertState, Signal], AlertState] = MappingProxyType(
    {
        (AlertState.HEALTHY, Signal.DOWN): AlertState.PENDING,
        (AlertState.HEALTHY, Signal.DUE): AlertState.FIRING,
        (AlertState.PENDING, Signal.UP): AlertState.HEALTHY,
        (AlertState.PENDING, Signal.DUE): AlertState.FIRING,
        (AlertState.FIRING, Signal.RECOVERED): AlertState.HEALTHY,
    }
)
"""The next state by state and signal. Any other pair changes nothing; in particular, no signal stands for "unknown"."""


class Failure(msgspec.Struct, frozen=True):
    """One failed probe, which took ``seconds``. ``is_planned`` is false for a retry."""

    target: TargetKey
    location: str
    is_planned: bool
    is_wrong_response: bool
    phase: str | None
    example: FailureExample
    seconds: float = 0.0


class AlertCounts(msgspec.Struct):
    """The results that an alert has seen, retries included.

    ``endpoints`` holds the ``IP:port`` of failures, ``examples`` the latest failure of each of a few checks and
    reasons, and ``successes_since`` the successes after the latest failure.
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
    endpoints: list[str] = []
    examples: list[FailureExample] = []

    def add_failure(self, failure: Failure, count: int = 1) -> None:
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
        if example.address and example.address not in self.endpoints:
            self.endpoints = [*self.endpoints, example.address][-MAX_ENDPOINTS:]
        others = [old for old in self.examples if (old.endpoint, old.reason) != (example.endpoint, example.reason)]
        self._keep_examples([example, *others])

    def add_failures_of(self, other: "AlertCounts") -> None:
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
        self.endpoints = list(dict.fromkeys([*self.endpoints, *other.endpoints]))[-MAX_ENDPOINTS:]
        examples = {(example.endpoint, example.reason): example for example in (*self.examples, *other.examples)}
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
    """The location that cannot reach the service, if that is its kind."""
    severity: Severity = "page"
    state: AlertState = AlertState.HEALTHY
    reason: str = ""
    """The rule by which it fired."""
    targets: list[TargetKey] = []
    """The targets that have failed and not yet recovered."""
    scope: Scope = {}
    """The narrowest thing that holds these targets."""
    counts: AlertCounts = msgspec.field(default_factory=AlertCounts)
    downtime: DowntimeMeter = msgspec.field(default_factory=DowntimeMeter)
    is_failing: bool = True
    """False while it only waits for its recovery to last."""
    recovered_at: Timestamp | None = None
    """Set while its recovery is confirmed, but has yet to last."""
    partial_at: Timestamp = NEVER
    """The latest time at which the rule for partial failures was met."""
    down_span: Span | None = None
    """The run of failures that makes it a total outage."""
    unbroken_since: Timestamp | None = None
    """It has failed since then without ten healthy seconds."""
    down_seconds: float = 0.0
    """The length of that stretch of failures."""
    recovery_seconds: float = RECOVERY_SECONDS
    """For how long the service must work before it ends."""
    incident_id: str | None = None
    returns: Returns | None = None
    """Set for an outage that came back soon after it was resolved."""
    has_fired: bool = False
    ended_at: Timestamp | None = None
    """The time from which the service was up again."""
    end_reason: str = ""
    note: str = ""
    """A remark for the message."""
    earlier: list[Span] = []
    """The service's previous alerts in the same open incident."""
    earlier_downtime: float = 0.0
    """The seconds of downtime in those."""

    @property
    def key(self) -> str:
        """The name of the alert among those of its service."""
        return f"{self.kind}/{self.location}" if self.location else self.kind

    @property
    def was_partial(self) -> bool:
        """True if it has met the rule for partial failures at some time."""
        return self.partial_at != NEVER

    def began_in(self, cut_off: CutOff) -> bool:
        """Return whether it began with failures of a centre that was cut off. A chronic alert rests on many more."""
        if self.kind == "chronic":
            return False
        return any(cut_off.covers(host, self.started_at) for host in self.counts.failing_hosts)

    def stretches(self, at: float) -> tuple[Stretch, ...]:
        """Return its downtime up to its recovery, or up to ``at``."""
        until = self.ended_at or self.recovered_at or at
        return self.downtime.stretches(whole_second(until))

    def downtime_seconds(self, at: float) -> float:
        """Return its downtime together with that of the service's ``earlier`` alerts."""
        return self.earlier_downtime + sum(stretch.seconds for stretch in self.stretches(at))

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

    def become_return(self) -> None:
        """Put it under the flapping rule, so that it stays open until the service has worked for a long time."""
        self.recovery_seconds = max(self.recovery_seconds, RETURN_RECOVERY_SECONDS)
        self.returns = Returns(self.unbroken_since or self.started_at)
        self._count_return()

    def _count_return(self) -> None:
        if self.returns and self.unbroken_since and self.has_fired:
            self.returns = self.returns.after(self.unbroken_since, self.down_seconds)

    def continue_from(self, previous: "Alert") -> None:
        """Take over from the service's previous alert in the same incident, whose cost includes both."""
        self.earlier = [*previous.earlier, (previous.started_at, previous.ended_at or self.started_at)]
        self.earlier_downtime = previous.downtime_seconds(self.started_at)
        self.counts.planned_failures += previous.counts.planned_failures

    # --- States ---

    def signal(self, signal: Signal) -> None:
        """Move to the next state."""
        self.state = TRANSITIONS.get((self.state, signal), self.state)
        if self.state is AlertState.FIRING:
            self.has_fired = True

    def fire(self, reason: str) -> None:
        """Make it notify."""
        self.reason = reason
        self.signal(Signal.DUE)

    def end(self, signal: Signal, up_since: float, reason: str) -> None:
        """End it, because the service has been up since then."""
        self.signal(signal)
        self._record_end(up_since, reason)

    def close(self, reason: str, at: float) -> None:
        """End it without a good result."""
        self.state = AlertState.HEALTHY
        self._record_end(at, reason)

    def _record_end(self, at: float, reason: str) -> None:
        self.ended_at = at
        self.end_reason = reason
        self.is_failing = False
