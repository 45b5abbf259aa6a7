"""Schedule the extra requests of all checks on one canary host (pure).

Extra requests are those beyond a check's planned probes, such as retries after a failure. Each is returned as a
``Confirmation``, a probe that is evidence for alarms but does not count towards availability.

Each check has its own :class:`~canary.schedule.retry_policy.RetryPolicy`, and this module finds the policy that is due
next. When a check starts to fail, related checks are probed too: those at the same address and port, and those of the
services that the failing service depends on. Times are monotonic seconds.
"""

import heapq
import math
from collections.abc import Container, Iterable

from canary.config import CanaryConfig
from canary.config.checks import AddressedCheck, Check
from canary.config.names import format_address, host_and_port
from canary.schedule.confirmations import Confirmation
from canary.schedule.plan import cells
from canary.schedule.retry_policy import MAX_RESOLVED_ADDRESSES, RetryPolicy, RetrySettings, Trigger
from canary.schedule.retry_state import RetryState
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import possible_waits
from fivenines_core.model.resources import is_check
from fivenines_core.wire.own_faults import HOST_LAG, LATE, STILL_RUNNING

PACED_PROBES_PER_SECOND = 50.0
"""The rate of *paced* probes: those of ``request_soon``, which may be asked for all checks at once."""
SOON_SECONDS = 2.0
"""A check gets no paced probe if its interval is so short that a planned one comes at most this much later."""
NEIGHBOR_GAP_SECONDS = 1.0
"""The checks at one address are notified at most this often, since thousands of them may fail together."""
DEFAULT_OBJECTIVE = 0.9999
"""The objective assumed for a service that the inventory does not list."""


def retry_settings(check: Check, config: CanaryConfig) -> RetrySettings:
    """Return the settings of a check's retry policy."""
    name = check.service or check.name
    service = config.inventory.services.get(name) or MonitoredService(name=name, objective=DEFAULT_OBJECTIVE)
    return RetrySettings(
        interval_seconds=check.cadence_seconds or config.cadence_seconds,
        waits=possible_waits(service),
        address_count=check.address_count,
        may_write=check.may_write,
        retries=check.retries,
        is_enabled=config.close_probes_per_second > 0,
    )


def _configured_addresses(check: Check) -> list[str]:
    if not isinstance(check, AddressedCheck):
        return []
    return [format_address(*host_and_port(address, check.host_and_port[1])) for address in check.addresses]


class _SharedAddresses:
    """Tracks which checks share an address: by their configuration, or by the addresses they last connected to."""

    def __init__(self, checks: Iterable[Check]) -> None:
        self._checks_at: dict[str, set[str]] = {}
        self._notified_at: dict[str, float] = {}
        self._configured: dict[str, list[str]] = {}
        self._resolved: dict[str, list[str]] = {}
        for check in checks:
            if isinstance(check, AddressedCheck):
                self._configured[check.name] = _configured_addresses(check) or [format_address(*check.host_and_port)]
                for address in self._configured[check.name]:
                    self._checks_at.setdefault(address, set()).add(check.name)

    def record(self, name: str, address: str) -> None:
        """Record that a check used ``address``."""
        if name in self._checks_at.get(address, ()):
            return
        self._checks_at.setdefault(address, set()).add(name)
        resolved = self._resolved.setdefault(name, [])
        resolved.append(address)
        if len(resolved) > MAX_RESOLVED_ADDRESSES:
            oldest = resolved.pop(0)
            self._checks_at[oldest].discard(name)
            if not self._checks_at[oldest]:
                del self._checks_at[oldest]
                self._notified_at.pop(oldest, None)

    def neighbors_to_notify(self, name: str, address: str | None, at: float) -> set[str]:
        """Return the other checks at the address or host name at which a check has just failed."""
        configured = self._configured.get(name, [])
        # A single configured address or host name must be the one that failed. Of several, only ``address`` did.
        shared = set(configured) if len(configured) == 1 else set()
        if address:
            shared.add(address)
        neighbors: set[str] = set()
        for key in shared:
            if at - self._notified_at.get(key, -math.inf) >= NEIGHBOR_GAP_SECONDS:
                self._notified_at[key] = at
                neighbors |= self._checks_at[key]
        return neighbors - {name}


class CheckRetries:
    """The retry policies of one host's checks, by check name."""

    def __init__(self, config: CanaryConfig) -> None:
        self._config = config
        self._checks = {check.name: check for check in config.checks}
        self._cells = {cell.check: cell for cell in cells(config) if is_check(cell.operation)}
        self._policies = {check.name: RetryPolicy(retry_settings(check, config)) for check in config.checks}
        self._checks_of_service: dict[str, list[str]] = {}
        for check in config.checks:
            self._checks_of_service.setdefault(check.service or check.name, []).append(check.name)
        self._shared_addresses = _SharedAddresses(config.checks)
        self._paced_at = -math.inf
        """The earliest time for the next paced probe."""
        self._queue: list[tuple[float, str]] = []
        """A heap of the times at which policies may be due, each with its check's name."""
        self._queued_at: dict[str, float] = {}
        """The time of each check's valid entry in the queue. Entries with another time are skipped."""

    def continue_from(self, previous: CheckRetries, unchanged: Container[str], at: float) -> None:
        """Go on after a reload. A changed check keeps its outages too, because their end must still be confirmed."""
        for name in previous._policies.keys() & self._policies.keys():
            old, new = previous._policies[name], self._policies[name]
            if name in unchanged and old.settings == new.settings:
                self._policies[name] = old
            elif state := old.state(at):
                new.resume(state)
                if name not in unchanged:
                    new.repeat_unfinished(at)
            self._enqueue(name)

    def resume(self, name: str, state: RetryState, shift: float, at: float) -> None:
        """Let a check go on after a restart. Adding ``shift`` converts the state's times to this run's clock."""
        self._policies[name].resume(state, shift)
        self._policies[name].repeat_unfinished(at)
        self._enqueue(name)

    def state(self, name: str, at: float) -> RetryState | None:
        """Return what must be remembered of a check's retries, if anything."""
        return self._policies[name].state(at)

    def is_idle(self, name: str) -> bool:
        """Return whether a check is neither failing, recovering nor waiting for an extra request."""
        return name not in self._policies or self._policies[name].is_idle

    def confirms_recovery_since(self, name: str, address: str | None, started: float) -> float | None:
        """Return when the address came up again, if a probe at ``started`` is late enough to confirm its recovery."""
        return self._policies[name].confirms_recovery_since(address, started)

    def record_result(
        self,
        name: str,
        address: str | None,
        *,
        is_bad: bool,
        started: float,
        ended: float,
        is_planned: bool,
        aimed_at: str | None = None,
    ) -> None:
        """Record the result of any probe of a check. ``aimed_at`` is the address that ``due`` named."""
        if address is not None:
            self._shared_addresses.record(name, address)
        is_first_failure = self._policies[name].record_result(
            address, is_bad=is_bad, started=started, ended=ended, is_planned=is_planned, aimed_at=aimed_at
        )
        self._enqueue(name)
        if is_first_failure:
            self._request_related(name, address, ended)

    def record_no_result(
        self, name: str, aimed_at: str | None, reason: str, at: float, *, is_planned: bool, was_sent: bool = True
    ) -> None:
        """Record that a probe is unobserved for this reason. If a stall was the cause, it is repeated."""
        if is_planned:
            self._policies[name].record_lost_planned()
        else:
            self._policies[name].record_no_result(aimed_at, at, was_sent=was_sent and reason != STILL_RUNNING)
        # During an outage, the policy repeats a lost retry by itself, so no further request is needed.
        if reason in (LATE, HOST_LAG) and (is_planned or self.is_idle(name)):
            self.request_soon((name,), Trigger.UNWATCHED, at)
        self._enqueue(name)

    def record_clock_set_back(self) -> None:
        """Tell every policy that the time of day has stepped back."""
        for policy in self._policies.values():
            policy.record_clock_set_back()

    def pause(self, name: str, until: float) -> None:
        """Send no extra request for a check before ``until``."""
        self._policies[name].pause(until)

    def request_confirmation(self, name: str, address: str | None, at: float) -> None:
        """Request an extra probe of a check that failed at another canary location, if the check's limits allow."""
        self._request(name, Trigger.OTHER_LOCATION, address, at)

    def request_soon(self, names: Iterable[str], trigger: Trigger, at: float) -> None:
        """Probe these checks once at each configured address, in this order and at a limited rate."""
        self._paced_at = max(self._paced_at, at)
        for name in names:
            check = self._checks[name]
            interval_seconds = check.cadence_seconds or self._config.cadence_seconds
            wait_seconds = self._paced_at - at
            if interval_seconds > wait_seconds + SOON_SECONDS:
                for address in _configured_addresses(check) or (None,):
                    self._request(name, trigger, address, self._paced_at)
                    self._paced_at += 1 / PACED_PROBES_PER_SECOND

    def next_due(self) -> float:
        """Return the time at which ``due`` should be called next; infinite if no request is wanted."""
        return self._queue[0][0] if self._queue else math.inf

    def due(self, at: float) -> tuple[Confirmation, ...]:
        """Return the extra requests to start now."""
        probes: list[Confirmation] = []
        while self._queue and self._queue[0][0] <= at:
            queued_at, name = heapq.heappop(self._queue)
            if self._queued_at.get(name) == queued_at:
                del self._queued_at[name]
                addresses = self._policies[name].due(at)
                probes += [Confirmation(self._cells[name], address=address) for address in addresses]
                self._enqueue(name)
        return tuple(probes)

    def _request_related(self, name: str, address: str | None, at: float) -> None:
        neighbors = self._shared_addresses.neighbors_to_notify(name, address, at)
        for neighbor in neighbors:
            self._request(neighbor, Trigger.RELATED_CHECK, address, at)
        for service in self._config.inventory.dependencies_of(self._checks[name].service or name):
            for needed in self._checks_of_service.get(service, ()):
                self._request(needed, Trigger.RELATED_CHECK, None, at)

    def _request(self, name: str, trigger: Trigger, address: str | None, at: float) -> None:
        self._policies[name].request(trigger, address, at)
        self._enqueue(name)

    def _enqueue(self, name: str) -> None:
        """Queue a check's next request, unless the check is queued for as early a time already."""
        policy = self._policies[name]
        if not policy.is_idle and (due_at := policy.next_due()) < self._queued_at.get(name, math.inf):
            self._queued_at[name] = due_at
            heapq.heappush(self._queue, (due_at, name))
