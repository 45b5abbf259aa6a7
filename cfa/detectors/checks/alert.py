"""Define a service's alerts and the table of their states (pure).

An *outage* alert is about a service that is down or fails often. A *chronic* alert is about a low failure rate that
lasts. A *location* alert is about a minority of locations that cannot reach the service. A service has at most one
alert of each kind, and one for each location. :mod:`cfa.detectors.checks.groups` turns alerts into incidents.
"""

from collections import Counter
from enum import StrEnum
from types import MappingProxyType
from typing import Literal

import msgspec

from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.statistics.spans import Stretch
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.wire.flapping import Returns
from fivenines_core.wire.incident import LEARNED_LATE, FailureExample, Severity, Span
from fivenines_core.wire.series import CutOff

AlertKind = Literal["outage", "chronic", "location"]
TargetKey = tuple[str, str]
"""A check and an address. The address is empty if the check has only one, or if its name did not resolve."""

RECOVERED, BLIP = "recovered", "blip"
RECOVERY_REASONS = (RECOVERED, BLIP, LEARNED_LATE)
"""The reasons for an alert's end that mean that the service is up again."""
MAX_EXAMPLES = 5
MAX_ENDPOINTS = 64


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
    last_failure_at: float = 0.0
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
        self.failures, self.attempts, self.successes_since = self.failures + count, self.attempts + count, 0
        self.planned_failures += count * failure.is_planned
        self.wrong_responses += count * failure.is_wrong_response
        self.last_failure_at = max(self.last_failure_at, example.at)
        for counts, name in (
            (self.reasons, example.reason),
            (self.phases, failure.phase or ""),
            (self.checks, failure.target[0]),
            (self.locations, failure.location),
            (self.failing_hosts, example.host),
        ):
            counts[name] = counts.get(name, 0) + count
        if example.address and example.address not in self.endpoints:
            self.endpoints = [*self.endpoints[1 - MAX_ENDPOINTS :], example.address]
        others = [old for old in self.examples if (old.endpoint, old.reason) != (example.endpoint, example.reason)]
        self._keep_examples([example, *others])

    def add_failures_of(self, other: "AlertCounts") -> None:
        """Add counts that hold only failures."""
        self.failures, self.attempts = self.failures + other.failures, self.attempts + other.failures
        self.planned_failures += other.planned_failures
        self.wrong_responses += other.wrong_responses
        self.last_failure_at = max(self.last_failure_at, other.last_failure_at)
        for field in ("reasons", "phases", "checks", "locations", "failing_hosts"):
            setattr(self, field, dict(Counter(getattr(self, field)) + Counter(getattr(other, field))))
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
        self.succeeding_hosts[host] = self.succeeding_hosts.get(host, 0) + count


class Alert(msgspec.Struct, kw_only=True):
    """One problem of one service.

    ``targets`` are those that have failed and not yet recovered, and ``scope`` names the narrowest thing that holds
    them. ``is_failing`` is false while the alert only waits for its recovery to last. ``down_seconds`` is for how long
    it has failed without ten healthy seconds, from ``unbroken_since`` on. ``partial_at`` is the latest time at which
    the rule for partial failures was met, or 0. ``down_span`` is the run of failures that makes it a total outage.
    ``recovered_at`` is set while its recovery is confirmed, but has yet to last.

    ``incident_id`` is set once the alert belongs to an incident. ``returns`` is set for an outage that came back soon
    after it was resolved. ``ended_at`` is the time from which the service was up again, and
    ``end_reason`` says why the alert ended. ``note`` is a remark for the message. ``earlier`` holds the start
    and end of the service's previous alerts in the same open incident.
    """

    service: str
    kind: AlertKind
    started_at: float
    location: str = ""
    severity: Severity = "page"
    state: AlertState = AlertState.HEALTHY
    reason: str = ""
    targets: list[TargetKey] = []
    scope: dict[str, str] = {}
    counts: AlertCounts = msgspec.field(default_factory=AlertCounts)
    downtime: DowntimeMeter = msgspec.field(default_factory=DowntimeMeter)
    is_failing: bool = True
    recovered_at: float | None = None
    partial_at: float = 0.0
    down_span: Span | None = None
    unbroken_since: float | None = None
    down_seconds: float = 0.0
    recovery_seconds: float = RECOVERY_SECONDS
    incident_id: str | None = None
    returns: Returns | None = None
    has_fired: bool = False
    ended_at: float | None = None
    end_reason: str = ""
    note: str = ""
    earlier: list[tuple[float, float]] = []
    earlier_downtime: float = 0.0

    @property
    def key(self) -> str:
        """The name of the alert among those of its service."""
        return f"{self.kind}/{self.location}" if self.location else self.kind

    def began_in(self, cut_off: CutOff) -> bool:
        """Return whether it began with failures of a centre that was cut off."""
        return self.kind != "chronic" and any(
            cut_off.covers(host, self.started_at) for host in self.counts.failing_hosts
        )

    def stretches(self, at: float) -> tuple[Stretch, ...]:
        """Return its downtime up to its recovery, or up to ``at``."""
        return self.downtime.stretches(float(round(self.ended_at or self.recovered_at or at)))

    def downtime_seconds(self, at: float) -> float:
        """Return its downtime together with that of the service's ``earlier`` alerts."""
        return self.earlier_downtime + sum(stretch.seconds for stretch in self.stretches(at))

    def record_failing(self, since: float, until: float) -> None:
        """Record a time in which the service was down, or failed a part of its probes."""
        self.unbroken_since, self.recovered_at = self.unbroken_since or since, None
        self.is_failing, self.down_seconds = True, max(self.down_seconds, until - self.unbroken_since)
        self.count_return()

    def count_return(self) -> None:
        """Apply the flapping rule to the current stretch of failures."""
        if self.returns and self.unbroken_since and self.has_fired:
            self.returns = self.returns.after(self.unbroken_since, self.down_seconds)

    def signal(self, signal: Signal) -> None:
        """Move to the next state."""
        self.state = TRANSITIONS.get((self.state, signal), self.state)
        self.has_fired |= self.state is AlertState.FIRING

    def fire(self, reason: str) -> None:
        """Make it notify."""
        self.reason = reason
        self.signal(Signal.DUE)

    def end(self, signal: Signal, up_since: float, reason: str) -> None:
        """End it, because the service has been up since then."""
        self.signal(signal)
        self.ended_at, self.end_reason, self.is_failing = up_since, reason, False

    def close(self, reason: str, at: float) -> None:
        """End it without a good result."""
        self.state, self.ended_at, self.end_reason, self.is_failing = AlertState.HEALTHY, at, reason, False
