"""Gather the facts about services at one moment, and decide their states from them (pure).

The rule for one service is in :mod:`cfa.services.state_rule`. There may be thousands of services, so their counts are
summed at once, in arrays. Most of them are *plainly healthy*: their checks pass, and nothing else is known about them.
Such a service is ``ok``, and its facts are gathered only if somebody asks for them.

A service's ``number`` is its index in those arrays, as assigned by the catalogue. Counts are indexed by ``[window,
service, GOOD or BAD]``, where the windows are rolling periods from five minutes (``SHORTEST``) to 30 days
(``LONGEST``). Probes come from canaries, and request counters from servers or clients. Either kind of reporter may
fall silent; for canaries, that means no report for ``BLIND_SECONDS``.
"""

import fnmatch
from collections.abc import Iterable, Mapping, Sequence
from math import isnan

import numpy as np

from cfa.config import CfaConfig
from cfa.config.policy import BLIND_SECONDS, TRAFFIC_WAIT_SECONDS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.followers import needs_under
from cfa.incidents.incident import Incident
from cfa.incidents.silence import Mute, patterns_in
from cfa.incidents.source import DetectorKind
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.open_incidents import OpenIncident, open_incidents
from cfa.services.state_rule import (
    RecentCounts,
    ServiceFacts,
    State,
    decide_state,
    measured_state,
    recovered_in_open_incident_at,
)
from cfa.services.unreadable import uncounted_seconds
from cfa.services.window_counts import LONGEST, SHORTEST, WINDOW_SECONDS, ServiceCounts, keys_and_values, probe_counts
from cfa.statistics.windows import BAD, GOOD
from fivenines_core.model.resources import is_check
from fivenines_core.model.stops import is_of_whole_service
from fivenines_core.wire.marks import NEVER

RECENT_SECONDS = 20
"""A probed database whose probes have all failed for this long is degraded, even before an incident opens."""
UNCOUNTED_SECONDS = 60.0
"""Once no source of a service's traffic has been readable for this long, its last counts say nothing about it."""
DEFAULT_CADENCE_SECONDS = 20.0
"""The probe interval assumed for a service that is not in the configuration."""


class ServiceStates:
    """The ``states`` of the services with these ``numbers``, and the status of their ``jobs``, by service number."""

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        counts: ServiceCounts,
        incidents: Mapping[int, list[Incident]],
        at: float,
        *,
        numbers: Sequence[int],
    ) -> None:
        self._evaluator = evaluator
        self._config = evaluator.config
        self._incidents = incidents
        self._at = at
        self._names = list(catalogue.numbers)
        self._configured_count = len(evaluator.config.listed_services)  # that list is built anew for each use
        self._checked = catalogue.checked.difference(counts.only_counted)
        """The services that have had results of checks, except those that now have only their traffic."""
        # ``counts.shown`` holds a service's probes if it has any, and else its requests.
        self._has_counts: list[bool] = counts.shown[LONGEST].any(axis=1).tolist()
        good_requests = counts.requests[SHORTEST, :, GOOD]
        bad_requests = counts.requests[SHORTEST, :, BAD]
        self._has_recent_requests: list[bool] = (good_requests + bad_requests > 0).tolist()
        self._all_requests_failed: set[int] = set(np.flatnonzero((bad_requests > 0) & (good_requests == 0)).tolist())
        jobs = evaluator.jobs.jobs
        self.jobs = {number: jobs[self._names[number]].status(at) for number in numbers if self._names[number] in jobs}

        canaries_reported_at = evaluator.canary_at or NEVER
        self._do_canaries_report = at - canaries_reported_at <= BLIND_SECONDS
        self._do_counters_report = at - evaluator.feed_at <= WINDOW_SECONDS[SHORTEST]
        self._latest_counts = _LatestCounts(
            evaluator, catalogue, counts, at, do_canaries_report=self._do_canaries_report
        )
        self._maintenance_windows = _Windows(evaluator, catalogue, at)

        self._facts: dict[int, ServiceFacts] = {}
        self.plainly_healthy = self._find_plainly_healthy(numbers, catalogue)
        self.states = dict.fromkeys(self.plainly_healthy, State("ok"))
        for number in numbers:
            if number not in self.plainly_healthy:
                self.states[number] = decide_state(self.facts_of(number))

    def _find_plainly_healthy(self, numbers: Sequence[int], catalogue: ServiceCatalogue) -> set[int]:
        """Return the services whose checks pass, and of which there is no other fact that bears on their state."""
        if not self._do_canaries_report:
            return set()
        has_other_facts = {*self._incidents, *self.jobs}
        has_other_facts.update(catalogue.numbers[name] for name in self._maintenance_windows.covered_services())
        if self._config.removed:  # mostly empty, which saves a look at every service
            has_other_facts.update(number for number in numbers if _has_left(self._names[number], self._config))
        has_other_facts.update(self._all_requests_failed)
        candidates = self._checked.intersection(numbers) - has_other_facts
        alerts = self._evaluator.alerts.current
        return {number for number in candidates if alerts.is_passing(self._names[number], self._at)}

    def facts_of(self, number: int) -> ServiceFacts:
        """Return what a service's state rests on.

        A plainly healthy service's facts are gathered only at this call, so they may be newer than its state.
        """
        if number not in self._facts:
            self._facts[number] = self._gather_facts(number)
        return self._facts[number]

    def _gather_facts(self, number: int) -> ServiceFacts:
        evaluator = self._evaluator
        name = self._names[number]
        settings = self._config.inventory.services.get(name)
        has_checks = self.has_checks(number)
        own_incidents = self._incidents.get(number, [])
        own_open = open_incidents(name, own_incidents, evaluator.jobs.jobs) if own_incidents else []
        is_counted = self._do_counters_report and uncounted_seconds(evaluator, name, self._at) < UNCOUNTED_SECONDS
        has_recent_requests = is_counted and self._has_recent_requests[number]
        is_only_a_job = settings is not None and not settings.is_measured
        return ServiceFacts(
            service=name,
            incidents=own_incidents,
            open_incidents=own_open,
            maintenance=self._maintenance_windows.of(name, own_open),
            is_removed=_has_left(name, self._config) and not has_recent_requests,
            only_job=self.jobs.get(number) if is_only_a_job else None,
            has_checks=has_checks,
            checks=evaluator.alerts.current.status(name, self._at) if has_checks else None,
            do_canaries_report=self._do_canaries_report,
            do_all_requests_fail=is_counted and number in self._all_requests_failed,
            is_traffic_pending=evaluator.alerts.current.pending_traffic_seconds(name) >= TRAFFIC_WAIT_SECONDS,
            stopped_since=_stopped_since(evaluator, name, own_open),
            counts=self._latest_counts.of(number, is_counted=is_counted),
        )

    def has_checks(self, number: int) -> bool:
        """Return whether a service has results of checks, or is configured with some."""
        if number in self._checked:
            return True
        settings = self._config.inventory.services.get(self._names[number])
        return bool(settings and settings.checks)

    def has_open_incident(self, number: int) -> bool:
        """Return whether an open incident still includes a service."""
        return number in self._incidents and bool(self.facts_of(number).open_incidents)

    def is_listed(self, number: int) -> bool:
        """Return whether a service is shown: it is configured, has an open incident, or had results in 30 days."""
        is_configured = number < self._configured_count  # the catalogue numbers these first
        if is_configured or self.has_open_incident(number):
            return True
        if number in self.plainly_healthy and self._has_counts[number]:
            return True  # without gathering its facts
        facts = self.facts_of(number)
        if facts.is_removed:
            return False
        if self._has_counts[number]:
            return True
        # The state of a service without counts is "unknown", and dates from its last result.
        last_result_at = measured_state(facts).since
        return last_result_at is not None and self._at - last_result_at < WINDOW_SECONDS[LONGEST]

    def pending_seconds(self, number: int) -> float | None:
        """Return the downtime of a service whose checks are down, but not yet for long enough to page."""
        if number in self.plainly_healthy:
            return None  # its facts may have been gathered after a newer failure
        checks = self.facts_of(number).checks
        return checks.down_seconds if checks and checks.state == "pending" else None

    def recovered_at(self, number: int) -> float | None:
        """Return when a healthy service recovered, if its incident is being kept open in case it fails again."""
        if self.states[number].name != "ok":
            return None
        return recovered_in_open_incident_at(self.facts_of(number))

    def is_unprobed(self, number: int) -> bool:
        """Return whether a service is no longer probed, but an open incident keeps it failing or degraded."""
        facts = self.facts_of(number)
        if self.states[number].name not in ("degraded", "failing"):
            return False
        if facts.checks and facts.checks.has_recent_result and facts.do_canaries_report:
            return False
        failing = [each.incident for each in facts.open_incidents if each.fails]
        affected_services = [incident.affected_service(facts.service) for incident in failing]
        if any(affected and affected.traffic for affected in affected_services):
            return False  # its state rests on real requests
        return any(map(_is_about_checks, failing))


def _is_about_checks(incident: Incident) -> bool:
    # The operation alone does not tell, because a service's request counters use the same operation as its checks.
    if incident.is_about_slow_service:
        return False
    return incident.source is not DetectorKind.COUNTERS and any(
        is_check(name) for name in incident.blast_radius.operations
    )


def _has_left(service: str, config: CfaConfig) -> bool:
    """Return whether a service was removed from the configuration, and has not been added again."""
    return f"service={service}" in config.removed and service not in config.services


class _LatestCounts:
    """The latest counts of all services, from which each one's :class:`RecentCounts` are taken."""

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        counts: ServiceCounts,
        at: float,
        *,
        do_canaries_report: bool,
    ) -> None:
        size = len(catalogue.numbers)
        last_probe_at = np.full(size, np.nan)
        # The matrix has the time of the last probe of each cell: one check and operation, probed from one zone.
        # ``owners`` holds each cell's service number, and each service gets the latest time among its cells.
        cells, owners = keys_and_values(catalogue.of_cell)
        last_probe_by_cell = np.array(evaluator.statistics.matrix.last_at, float)[cells]
        np.fmax.at(last_probe_at, owners, last_probe_by_cell)

        # A result is stale once two further probes are overdue. Each service takes its counts from the shortest window
        # that is at least that long. ``config.services`` holds the seconds between probes.
        cadences = evaluator.config.services
        intervals = np.array([cadences.get(name, DEFAULT_CADENCE_SECONDS) for name in catalogue.numbers])
        stale_after = BLIND_SECONDS + 2 * intervals
        window_by_service = np.searchsorted(WINDOW_SECONDS[:LONGEST], stale_after)  # LONGEST if no other is long enough
        in_window = counts.shown[window_by_service, np.arange(size)]  # indexed by [service, GOOD or BAD]

        is_probed_now = (at - last_probe_at <= stale_after) & do_canaries_report

        # The shortest window spans five minutes, so an old success in it would hide an outage for that long. If there
        # were probes in the last RECENT_SECONDS, they decide instead.
        latest_sums = evaluator.statistics.windows.counts_over(RECENT_SECONDS)
        # ``probe_counts`` adds up each service's probes for several windows. ``newaxis`` gives it just this one.
        (in_last_seconds,) = probe_counts(latest_sums[np.newaxis], catalogue)
        was_just_probed = in_last_seconds.any(axis=1)
        has_success = np.where(was_just_probed, in_last_seconds[:, GOOD], in_window[:, GOOD]) > 0

        self._is_probed: list[bool] = counts.is_probed.tolist()
        self._is_probed_now: list[bool] = is_probed_now.tolist()
        self._has_counts_in_window: list[bool] = in_window.any(axis=1).tolist()
        self._has_success: list[bool] = has_success.tolist()
        self._last_probe_at: list[float] = last_probe_at.tolist()

    def of(self, number: int, *, is_counted: bool) -> RecentCounts:
        """Return one service's recent counts. It ``is_counted`` while its request counters can be read."""
        # A service that has probes is judged by them, and any other by its request counters.
        is_reported_now = self._is_probed_now[number] if self._is_probed[number] else is_counted
        last_probe_at = self._last_probe_at[number]
        return RecentCounts(
            are_current=is_reported_now and self._has_counts_in_window[number],
            has_success=self._has_success[number],
            last_probe_at=None if isnan(last_probe_at) else last_probe_at,
        )


class _Windows:
    """The maintenance windows of services that are active now."""

    def __init__(self, evaluator: Evaluator, catalogue: ServiceCatalogue, at: float) -> None:
        self._config = evaluator.config
        self._windows: list[tuple[Mute, set[str]]] = []
        """Each maintenance window, with the services that it covers entirely, and not just at one location or check."""
        for mute in evaluator.triage.active_mutes(at):
            if mute.kind == "maintenance" and "service" in mute.scope:
                self._windows.append((mute, self._services_under(mute, catalogue)))

    def _services_under(self, window: Mute, catalogue: ServiceCatalogue) -> set[str]:
        named = set()
        for pattern in patterns_in("service", window.scope["service"]):
            is_exact_name = pattern in catalogue.numbers
            named.update([pattern] if is_exact_name else fnmatch.filter(catalogue.numbers, pattern))
        # ``catalogue.store`` is the name under which database tables without a service are listed. It is no real
        # service, so a pattern such as "*" must not match it.
        named.discard(catalogue.store)
        return {name for name in named if window.covers({"region": self._config.region, "service": name})}

    def covered_services(self) -> set[str]:
        """Return the services that a window covers entirely."""
        return {name for _, services in self._windows for name in services}

    def of(self, service: str, own_incidents: list[OpenIncident]) -> Mute | None:
        """Return the maintenance window that a service is in. If there are several, return the one added last."""
        for window, services in reversed(self._windows):
            if service in services or self._is_follower(service, own_incidents, window):
                return window
        return None

    def _is_follower(self, service: str, own_incidents: list[OpenIncident], window: Mute) -> bool:
        """Return whether a service fails now, and is muted by the window of a service that it needs.

        For example, shop needs db, db is under maintenance, and shop's alert is muted by db's window.
        """
        failing = [each.incident for each in own_incidents if each.fails]
        alerts = [alert for incident in failing for alert in incident.alerts if incident.service_of(alert) == service]
        if not any(window.id in alert.muted_by for alert in alerts):
            return False
        needed_under_maintenance = needs_under(window, service, self._config.inventory, self._config.region)
        return bool(needed_under_maintenance)


def _stopped_since(evaluator: Evaluator, service: str, incidents: Iterable[OpenIncident]) -> float | None:
    """Return since when a whole service's good requests have been missing, or None if they are not.

    A stop only says that the service's state is unknown. So the result is also None if the service is known to be down,
    because it fails in another paging incident, or an alert of its checks has fired with the severity of a page.
    """
    since = None
    for each in incidents:
        affected = each.incident.affected_service(service)
        traffic = affected.traffic if affected and not each.recovered_at else None
        if traffic and traffic.has_stopped and not traffic.is_over and is_of_whole_service(traffic):
            since = traffic.since
        elif each.fails and each.incident.severity == "page":
            return None
    if since and any(
        alert.has_fired and alert.severity == "page" for alert in evaluator.alerts.current.failing_alerts(service)
    ):
        return None
    return since
