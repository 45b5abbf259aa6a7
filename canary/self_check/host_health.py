"""Decide from a canary host's self-checks if its probes of DynamoDB tables can be trusted (pure).

A canary with a broken network or clock would blame the service for its own problem. So the host checks itself every
second (:class:`SelfCheckResult`). It marks itself untrusted when the same check fails twice in a row, or at
once if its event loop stalled for too long. It is trusted again after five good seconds.

One check sends an echo request to the canary of each other zone. A refused connection does not count against this host,
because it shows that the network works. A missing response counts only if two zones are silent at once, because a
single silent zone may itself be at fault.
"""

from dataclasses import dataclass, field
from enum import StrEnum

LAG_LIMIT_MS = 500.0
"""The longest stall of a trusted host. The alarms of tables react to a second of results."""
CLOCK_LIMIT_MS = 2000.0
FD_LIMIT_RATIO = 0.9
FAILURES_IN_A_ROW = 2
RECOVERY_SECONDS = 5.0
SILENT_ZONES = 2


class EchoResult(StrEnum):
    """The result of an echo request."""

    ANSWERED = "answered"
    REFUSED = "refused"
    SILENT = "silent"
    UNKNOWN = "unknown"
    """No request was sent, because the name has no address."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SelfCheckResult:
    """The measurements of one self-check.

    ``loopback``, ``own_zone`` and ``other_zones`` are the results of echo requests. ``lag_ms`` is the event loop's
    longest stall. ``clock_offset_ms`` is our clock minus the other canaries', or None if none responded. ``fd_ratio``
    is the fraction of the file descriptor limit in use. ``was_stalled`` means that the echoes had too little of their
    time, so that their silence says nothing about the network.
    """

    loopback: EchoResult
    own_zone: EchoResult
    other_zones: dict[str, EchoResult] = field(default_factory=dict)
    lag_ms: float = 0.0
    clock_offset_ms: float | None = None
    fd_ratio: float = 0.0
    was_stalled: bool = False


def failed_checks(check: SelfCheckResult) -> tuple[str, ...]:
    """Return the names of the checks that failed in one self-check."""
    silent = sum(echo is EchoResult.SILENT for echo in check.other_zones.values())
    offset = check.clock_offset_ms
    passing = (EchoResult.ANSWERED, EchoResult.SILENT) if check.was_stalled else (EchoResult.ANSWERED,)
    failed_by_name = {
        "loopback_failed": check.loopback not in passing,
        "control_echo_failed": check.own_zone not in passing,
        "zones_unreachable": silent >= SILENT_ZONES and not check.was_stalled,
        "loop_lag": check.lag_ms > LAG_LIMIT_MS,
        "clock_offset": offset is not None and abs(offset) > CLOCK_LIMIT_MS,
        "fd_exhausted": check.fd_ratio > FD_LIMIT_RATIO,
    }
    return tuple(name for name, wrong in failed_by_name.items() if wrong)


class HostHealth:
    """Tracks whether one host is trusted, across its self-checks."""

    def __init__(self) -> None:
        self._consecutive_failures: dict[str, int] = {}
        self._untrusted_reasons: tuple[str, ...] = ()
        self._last_failed_at = 0.0

    def step(self, check: SelfCheckResult, at: float) -> tuple[str, ...]:
        """Apply one self-check, made at monotonic time ``at``, and return the reasons not to trust the host."""
        failed = failed_checks(check)
        self._consecutive_failures = {name: self._consecutive_failures.get(name, 0) + 1 for name in failed}
        confirmed = tuple(
            name
            for name, times in self._consecutive_failures.items()
            if times >= FAILURES_IN_A_ROW or name == "loop_lag"
        )
        if failed:
            self._last_failed_at = at
        if confirmed:
            self._untrusted_reasons = confirmed
        elif at - self._last_failed_at >= RECOVERY_SECONDS:
            self._untrusted_reasons = ()
        return self._untrusted_reasons

    @property
    def suspicious(self) -> bool:
        """True if a check has failed once and should be repeated soon."""
        return bool(self._consecutive_failures) and not self._untrusted_reasons
