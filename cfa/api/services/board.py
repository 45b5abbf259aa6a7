"""Compute the state and availability of every service at one moment, sorted worst first (pure).

The result backs ``GET /v1/services`` and the per-service metrics. A service's counts come from canary probes if it has
any, and otherwise from the request counters of servers or customers.

There may be thousands of services, so the work is done on NumPy arrays. A service's ``number`` is its index in them, as
assigned by :class:`cfa.api.services.catalogue.ServiceCatalogue`. Database tables that belong to no service are listed
together as one service, the "store".
"""

import fnmatch
from collections.abc import Collection, Iterable, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.api.services.catalogue import ServiceCatalogue
from cfa.config.policy import BLIND_SECONDS, WINDOWS
from cfa.detectors.counters.counter_set import CounterSet
from cfa.detectors.counters.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import SEVERITY_ORDER, Incident
from cfa.statistics.objective import availability, budget_remaining, burn_rate
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.wire.observation import Vantage

STATES = ("ok", "maintenance", "unknown", "degraded", "failing")
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(len(STATES))
SHOWN_WINDOWS = {name: w for w, (name, _) in enumerate(WINDOWS) if name in ("5m", "1h", "1d", "30d")}
WINDOW_SECONDS = [seconds for _, seconds in WINDOWS]
RECENT_SECONDS = 20
"""A service whose probes have all failed for this long is degraded, even before an incident opens."""
DEFAULT_CADENCE_SECONDS = 20.0
"""The probe interval assumed for a service that is not in the configuration."""
_INCIDENT_FIELDS = ("id", "severity", "category", "summary", "first_failure_at", "acknowledged_by", "muted_by")


class ServiceBoard:
    """The state of all services at one time. It is a copy, and stays valid while the evaluator continues.

    ``names`` and ``state`` (an index into ``STATES``) are indexed by service number. ``counts[window, service]`` holds
    the good and the bad count. ``order`` lists the numbers of the services to show, worst first.
    """

    def __init__(
        self, evaluator: Evaluator, catalogue: ServiceCatalogue, incidents: Iterable[Incident], at: float
    ) -> None:
        self.at, self._config, self._store_name = at, evaluator.config, catalogue.store
        evaluator.statistics.windows.advance(at)
        catalogue.update(evaluator.statistics, evaluator.counters.counter_set.table_index)
        self._incidents = _incidents_by_service(evaluator, catalogue, incidents)
        self.names = list(catalogue.numbers)
        self._allowed_failure_ratio = np.array([evaluator.statistics.objective.allowed(name) for name in self.names])
        probed = _probe_counts(evaluator.statistics.windows.sums, catalogue)
        self._is_probed = probed[-1].any(axis=1)
        self.counts = np.where(
            self._is_probed[:, None], probed, _counter_counts(evaluator.counters.counter_set, catalogue)
        )
        self.state, self._since = self._state_from_results(evaluator, catalogue)
        is_listed = self._listed_mask(catalogue.numbers)
        self._mark_maintenance(evaluator, catalogue.numbers)
        for number in self._incidents:
            self._mark_incidents(number)
            is_listed[number] |= bool(self._open_incidents(number))
        budget_used = self.counts[-1, :, BAD] / np.maximum(
            self._allowed_failure_ratio * self.counts[-1].sum(axis=1), 1e-12
        )
        order = np.lexsort((np.array(self.names, str), -budget_used, -self.state))
        self.order: list[int] = order[is_listed[order]].tolist()

    def _state_from_results(
        self, evaluator: Evaluator, catalogue: ServiceCatalogue
    ) -> tuple[Counts, NDArray[np.float64]]:
        """Return each service's state from its recent results, ignoring incidents, and the time that state began.

        The time is that of the last result if the state is ``unknown``, and NaN otherwise.
        """
        size, config = len(self.names), self._config
        last_result_at = np.full(size, np.nan)
        cells, owners = _keys_and_values(catalogue.of_cell)
        np.fmax.at(last_result_at, owners, np.array(evaluator.statistics.matrix.last_at, float)[cells])
        default_cadence = max(DEFAULT_CADENCE_SECONDS, config.seldom_asked_seconds.get("check", 0.0))
        stale_after = BLIND_SECONDS + 2 * np.array([config.services.get(name, default_cadence) for name in self.names])
        recent = self.counts[np.searchsorted(WINDOW_SECONDS[:-1], stale_after), np.arange(size)]
        is_probed_now = (self.at - last_result_at <= stale_after) & (
            self.at - (evaluator.canary_at or 0.0) <= BLIND_SECONDS
        )
        is_counted_now = self.at - (evaluator.counters.counter_set.at or 0) <= WINDOW_SECONDS[0]
        is_known = np.where(self._is_probed, is_probed_now, is_counted_now) & recent.any(axis=1)
        last_seconds = _probe_counts(evaluator.statistics.windows.counts_over(RECENT_SECONDS)[None], catalogue)[0]
        newest = np.where(last_seconds.any(axis=1)[:, None], last_seconds, recent)
        state = np.where(is_known, np.where(newest[:, GOOD] > 0, OK, DEGRADED), UNKNOWN)
        return state, np.where(is_known, np.nan, last_result_at)

    def _listed_mask(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """Select the services to list: those that are configured or had results in the last 30 days.

        A service that was removed from the configuration is listed only while its results still arrive.
        """
        is_listed: NDArray[np.bool_] = self.counts[-1].any(axis=1) | (self.at - self._since < WINDOW_SECONDS[-1])
        for kind, _, name in (key.partition("=") for key in self._config.removed):
            if kind == "service" and name in numbers:
                is_listed[numbers[name]] = self.state[numbers[name]] != UNKNOWN
        is_listed[: len(self._config.services)] = True
        return is_listed

    def _mark_maintenance(self, evaluator: Evaluator, numbers: Mapping[str, int]) -> None:
        for mute in evaluator.triage.active_mutes(self.at):
            pattern = mute.scope.get("service")
            if pattern and mute.kind == "maintenance":
                for name in [pattern] if pattern in numbers else fnmatch.filter(numbers, pattern):
                    if name != self._store_name and mute.covers({"region": self._config.region, "service": name}):
                        self.state[numbers[name]], self._since[numbers[name]] = MAINTENANCE, mute.starts_at

    def _mark_incidents(self, number: int) -> None:
        """Set a service's state from its open incidents.

        Muted incidents are ignored only during a maintenance window. A silence just stops notifications, so the service
        still shows as failing.
        """
        state = self.state[number]
        if incidents := [
            incident for incident in self._open_incidents(number) if state != MAINTENANCE or not incident.muted_by
        ]:
            self.state[number] = FAILING if incidents[0].severity == "page" else DEGRADED
            self._since[number] = incidents[0].first_failure_at
        elif state == OK:
            self._since[number] = max(incident.closed_at or 0.0 for incident in self._incidents[number])

    def _open_incidents(self, number: int) -> list[Incident]:
        return [incident for incident in self._incidents.get(number, ()) if incident.state == "open"]

    def count_by_state(self) -> dict[str, int]:
        """Return the number of services in each state, worst state first."""
        counts = np.bincount(self.state[self.order], minlength=len(STATES)).tolist()
        return dict(zip(STATES[::-1], counts[::-1], strict=True))

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """Return the services whose names contain every word of ``text``, filtered by ``state`` and ``names``."""
        matches = [number for number in self.order if self.names[number] in names] if names else self.order
        for word in set(text.casefold().split()):
            matches = [number for number in matches if word in self.names[number].casefold()]
        return [number for number in matches if STATES[self.state[number]] == state] if state else matches

    def row(self, number: int) -> dict[str, Any]:
        """Return one service as the SERVICE object of ``docs/reference/api.md``."""
        name, allowed, since = (
            self.names[number],
            float(self._allowed_failure_ratio[number]),
            float(self._since[number]),
        )
        hour, (good, bad) = self.counts[SHOWN_WINDOWS["1h"], number].tolist(), self.counts[-1, number].tolist()
        slow, budget_left = self._config.objectives.slow.get(name), budget_remaining(good, bad, allowed)
        rate = burn_rate(hour[GOOD], hour[BAD], allowed)
        budget_seconds = _seconds_of_budget_left(budget_left, rate, (good + bad) / max(1, sum(hour)))
        return {
            "name": name,
            "kind": "store" if name == self._store_name else "service",
            "state": STATES[self.state[number]],
            "since": None if np.isnan(since) else since,
            "incidents": [
                {key: getattr(incident, key) for key in _INCIDENT_FIELDS} for incident in self._open_incidents(number)
            ],
            "source": "canaries" if self._is_probed[number] else "counters" if good + bad else None,
            "objective": round(1 - allowed, 15),
            "good": good,
            "bad": bad,
            "availability": availability(good, bad),
            "budget_remaining": budget_left,
            "burn_rate": rate,
            "budget_gone_at": None if budget_seconds is None else self.at + budget_seconds,
            "slow_ms": slow and slow.limit_ms,
        }


def _seconds_of_budget_left(left: float | None, rate: float | None, hours: float) -> float | None:
    """Return the seconds until the error budget is spent at the current burn rate, or None if it will not be.

    ``left`` is the fraction of the budget that remains. ``hours`` is the traffic in the 30-day window, measured in
    hours of current traffic. While the window is not yet full, every new attempt adds to the budget. Once it is full,
    old failures are assumed to drop out of it at their average rate.
    """
    if left is None or rate is None or left <= 0 or rate <= 1:
        return None
    is_full = hours * 3600 >= 0.99 * WINDOW_SECONDS[-1]
    return min(WINDOW_SECONDS[-1], 3600 * hours * left / (rate - (1 - left if is_full else 1)))


def worst_first(incidents: Iterable[Incident]) -> list[Incident]:
    """Sort incidents by severity, pages first, and then oldest first."""
    return sorted(
        incidents,
        key=lambda incident: (-SEVERITY_ORDER.index(incident.severity), incident.first_failure_at, incident.id),
    )


def windows_view(counts: Counts) -> dict[str, dict[str, Any]]:
    """Return good, bad and availability for each shown window. ``counts[window]`` holds good and bad."""
    pairs = zip(SHOWN_WINDOWS, counts[list(SHOWN_WINDOWS.values())].tolist(), strict=True)
    return {name: {"good": good, "bad": bad, "availability": availability(good, bad)} for name, (good, bad) in pairs}


def subject_counts(counter_set: CounterSet) -> Counts:
    """Return good and bad request counts, reads plus writes, indexed by ``[window, subject]``.

    A subject is one table as counted by one source: the servers or the customers.
    """
    rows = np.stack(
        [counter_set.tables.rings.sums[kind][:, : counter_set.tables.rows] for kind in (GOOD, BAD)], axis=-1
    )
    return np.cumsum(rows[:, 0::2] + rows[:, 1::2], axis=0)


def _incidents_by_service(
    evaluator: Evaluator, catalogue: ServiceCatalogue, incidents: Iterable[Incident]
) -> dict[int, list[Incident]]:
    """Group incidents by service number, worst first.

    An incident from request counters names only its worst tables. The others are taken from the detector's alert.
    """
    subjects_by_incident = {
        alert.incident.id: alert.subjects().tolist() for alert in evaluator.counters.incidents.open if alert.incident
    }
    by_service: dict[int, list[Incident]] = {}
    for incident in worst_first(incidents):
        named = map(catalogue.number, catalogue.services_of(incident))
        for number in {
            *named,
            *(catalogue.of_subject[subject] for subject in subjects_by_incident.get(incident.id, ())),
        }:
            by_service.setdefault(number, []).append(incident)
    return by_service


def _keys_and_values(owners: Mapping[int, int]) -> tuple[Counts, Counts]:
    return np.fromiter(owners, np.int64), np.fromiter(owners.values(), np.int64)


def _sum_by_service(counts: Counts, owners: Counts, size: int) -> Counts:
    """Sum ``counts[window, row]`` by service. ``owners[row]`` is the number of the row's service."""
    sums = np.zeros((len(counts), size, 2), np.int64)
    np.add.at(sums.swapaxes(0, 1), owners, counts.swapaxes(0, 1))
    return np.maximum(sums, 0)


def _probe_counts(sums: Counts, catalogue: ServiceCatalogue) -> Counts:
    """Return the good and bad probe counts, reads plus writes, indexed by ``[window, service]``."""
    nodes, owners = _keys_and_values(catalogue.of_node)
    return _sum_by_service(sums[:, nodes, 0, :2] + sums[:, nodes, 1, :2], owners, len(catalogue.numbers))


def _counter_counts(counter_set: CounterSet, catalogue: ServiceCatalogue) -> Counts:
    """Return each service's request counts, from servers if any, else from customers: both count the same requests."""
    counts, owners = subject_counts(counter_set), np.array(catalogue.of_subject, np.int64)
    is_server = counter_set.table_index.vantages == VANTAGES.index(Vantage.SERVER)
    servers, customers = (
        _sum_by_service(counts[:, mask], owners[mask], len(catalogue.numbers)) for mask in (is_server, ~is_server)
    )
    return np.where(servers[-1].any(axis=1)[:, None], servers, customers)
