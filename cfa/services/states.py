"""Decide the state of every service at one moment (pure).

A service is failing only while it fails, and healthy only on recent results. The state of a service with checks comes
from their detector (:mod:`cfa.detectors.checks`).
"""

import fnmatch
from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import BLIND_SECONDS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.followers import needs_under
from cfa.incidents.incident import Incident
from cfa.incidents.silence import Mute, patterns_in
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.open_incidents import is_note, open_incidents
from cfa.services.window_counts import (
    WINDOW_SECONDS,
    ServiceCounts,
    keys_and_values,
    probe_counts,
)
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.model.subject import is_check

STATES = ("ok", "maintenance", "unknown", "degraded", "failing")
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(len(STATES))
RECENT_SECONDS = 20
"""A service without checks whose probes have all failed for this long is degraded, even before an incident opens."""
DEFAULT_CADENCE_SECONDS = 20.0
"""The probe interval assumed for a service that is not in the configuration."""


class ServiceStates:
    """Each service's ``state`` (an index into ``STATES``), ``since`` when it holds, and ``open`` incidents, by number."""

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        counts: ServiceCounts,
        incidents: Mapping[int, list[Incident]],
        at: float,
    ) -> None:
        self._at, self._config, self._store_name = at, evaluator.config, catalogue.store
        self._names, self._incidents = list(catalogue.numbers), incidents
        self._counts, self._request_counts, self._is_probed = counts
        services = enumerate(map(self._config.inventory.services.get, self._names))
        self.with_checks = catalogue.checked | {n for n, service in services if service and service.checks}
        self.statuses = {n: status for n in self.with_checks if (status := evaluator.checks.status(self._names[n], at))}
        self.jobs = {catalogue.numbers[name]: job.status(at) for name, job in evaluator.jobs.jobs.items()}
        self.open = {n: open_incidents(self._names[n], own, evaluator.jobs.jobs) for n, own in incidents.items()}
        self._canaries_report = at - (evaluator.canary_at or 0.0) <= BLIND_SECONDS
        counted_at = evaluator.counters.counter_set.at if evaluator.counters else None
        self._counters_report = at - (counted_at or 0) <= WINDOW_SECONDS[0]
        self.state, self.since = self._state_from_results(evaluator, catalogue)
        self._mark_checks()
        self._mark_jobs()
        self.is_listed = self._listed_mask(catalogue.numbers)
        self._mark_maintenance(evaluator, catalogue.numbers)
        for number in incidents:
            self._mark_incidents(number)
            self.is_listed[number] |= bool(self.open[number])

    def _state_from_results(
        self, evaluator: Evaluator, catalogue: ServiceCatalogue
    ) -> tuple[Counts, NDArray[np.float64]]:
        """Return each service's state from its recent counts, ignoring incidents, and the time that state began.

        The time is that of the last result if the state is ``unknown``, and NaN otherwise. For a service with checks,
        :meth:`_mark_checks` replaces the state.
        """
        size, config = len(self._names), self._config
        last_result_at = np.full(size, np.nan)
        cells, owners = keys_and_values(catalogue.of_cell)
        np.fmax.at(last_result_at, owners, np.array(evaluator.statistics.matrix.last_at, float)[cells])
        cadences = np.array([config.services.get(name, DEFAULT_CADENCE_SECONDS) for name in self._names])
        stale_after = BLIND_SECONDS + 2 * cadences
        recent = self._counts[np.searchsorted(WINDOW_SECONDS[:-1], stale_after), np.arange(size)]
        is_probed_now = (self._at - last_result_at <= stale_after) & self._canaries_report
        is_known = np.where(self._is_probed, is_probed_now, self._counters_report) & recent.any(axis=1)
        last_seconds = probe_counts(evaluator.statistics.windows.counts_over(RECENT_SECONDS)[None], catalogue)[0]
        newest = np.where(last_seconds.any(axis=1)[:, None], last_seconds, recent)
        state = np.where(is_known, np.where(newest[:, GOOD] > 0, OK, DEGRADED), UNKNOWN)
        return state, np.where(is_known, np.nan, last_result_at)

    def _mark_checks(self) -> None:
        """Set the state of each service with checks from their detector, or from its counters if those are worse.

        An alert makes a service ``degraded`` here, and its incident's severity decides whether it is ``failing``.
        Counters without recent requests say nothing: the service may just be idle.
        """
        recent = self._request_counts[0]
        all_requests_fail = self._counters_report & (recent[:, BAD] > 0) & (recent[:, GOOD] == 0)
        for number in self.with_checks:
            status, state, since = self.statuses.get(number), OK, None
            if status is None:
                state, since = UNKNOWN, self.since[number]
            elif status.state == "unknown" or not self._canaries_report:
                state, since = UNKNOWN, status.last_result_at
            elif status.state == "firing" and any(
                each.recovered_at and each.incident.affected for each in self.open.get(number, ())
            ):
                state, since = (OK, None) if status.has_recent_result else (UNKNOWN, status.last_result_at)
            elif status.state != "healthy":
                state, since = DEGRADED, status.since
            if all_requests_fail[number] and state != DEGRADED:
                state, since = DEGRADED, None
            self.state[number], self.since[number] = state, np.nan if since is None else since

    def _mark_jobs(self) -> None:
        """Set the state of each service that has only a job. A failing job has an incident, which overrides this."""
        for number, job in self.jobs.items():
            if not self._config.inventory.services[self._names[number]].is_measured:
                self.state[number] = OK if job.state in ("healthy", "running", "late") else UNKNOWN
                self.since[number] = np.nan

    def _listed_mask(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """Select the services to list: those that are configured or had results in the last 30 days.

        A service that was removed from the configuration is never healthy: it is unknown, and not listed. The exception
        is one whose counters still arrive, as they need no configuration.
        """
        is_listed: NDArray[np.bool_] = self._counts[-1].any(axis=1) | (self._at - self.since < WINDOW_SECONDS[-1])
        for kind, _, name in (key.partition("=") for key in self._config.removed):
            if kind == "service" and name in numbers:
                number = numbers[name]
                is_counted = self._counters_report and self._request_counts[0, number].any()
                if name not in self._config.services and not is_counted:
                    is_listed[number], self.state[number] = False, UNKNOWN
        is_listed[: len(self._config.listed_services)] = True
        return is_listed

    def _mark_maintenance(self, evaluator: Evaluator, numbers: Mapping[str, int]) -> None:
        for mute in evaluator.triage.active_mutes(self._at):
            is_of_services = mute.kind == "maintenance" and "service" in mute.scope
            for pattern in patterns_in("service", mute.scope["service"]) if is_of_services else ():
                for name in [pattern] if pattern in numbers else fnmatch.filter(numbers, pattern):
                    if name != self._store_name and mute.covers({"region": self._config.region, "service": name}):
                        self.state[numbers[name]], self.since[numbers[name]] = MAINTENANCE, mute.starts_at
            for number in self.open if is_of_services else ():
                if self._follows(number, mute):
                    self.state[number], self.since[number] = MAINTENANCE, mute.starts_at

    def _follows(self, number: int, window: Mute) -> bool:
        """Return whether a service fails now, and a window on one that it needs covers that."""
        name, failing = self._names[number], (each.incident for each in self.open[number] if each.fails)
        alerts = (alert for incident in failing for alert in incident.alerts if incident.service_of(alert) == name)
        is_muted = any(window.id in alert.muted_by for alert in alerts)
        return is_muted and bool(needs_under(window, name, self._config.inventory, self._config.region))

    def _mark_incidents(self, number: int) -> None:
        """Set a service's state from the incidents in which it fails now.

        Muted incidents are ignored only during a maintenance window. A silence just stops notifications, so the service
        still shows as failing. A service in maintenance also ignores an incident that it shares with other services.
        """
        state, status = self.state[number], self.statuses.get(number)
        incidents = [
            incident
            for incident, fails, _ in self.open[number]
            if fails and not (state == MAINTENANCE and (incident.muted_by or len(incident.affected) > 1))
        ]
        if incidents:
            worst = incidents[0]
            own_since = status.since if status and len(worst.affected) > 1 else None
            self.state[number] = FAILING if worst.severity == "page" else DEGRADED
            self.since[number] = own_since or worst.first_failure_at
        elif state == OK:
            ends = (incident.closed_at or 0.0 for incident in self._incidents[number] if not is_note(incident))
            self.since[number] = self.recovered_at(number) or max(ends, default=0.0) or np.nan

    def recovered_at(self, number: int) -> float | None:
        """Return since when a healthy service has worked again, while an incident stays open to absorb flapping."""
        times = [each.recovered_at for each in self.open.get(number, ()) if each.recovered_at]
        return max(times) if times and self.state[number] == OK else None

    def is_unprobed(self, number: int) -> bool:
        """Return whether an incident of its checks keeps a service failing or degraded, though nobody probes it now."""
        status = self.statuses.get(number)
        if self.state[number] < DEGRADED or (status and status.has_recent_result and self._canaries_report):
            return False
        return any(
            is_check(name)
            for each in self.open.get(number, ())
            if each.fails and (each.incident.affected or each.incident.reasons)  # counters give no reasons
            for name in each.incident.blast_radius.operations
        )
