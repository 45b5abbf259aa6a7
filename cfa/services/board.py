"""Compute the state and availability of every service at one moment, sorted worst first (pure).

The result backs ``GET /v1/services`` and the per-service metrics. A service's counts come from canary probes if it has
any, and otherwise from the request counters of servers or customers. The state of a service with checks comes from
their detector (:mod:`cfa.detectors.checks`).

There may be thousands of services, so the work is done on NumPy arrays. A service's ``number`` is its index in them, as
assigned by :class:`cfa.services.catalogue.ServiceCatalogue`. Database tables that belong to no service are listed
together as one service, the "store".

The API reports two error budgets. The *full* budget is the number of failed probes that the objective allows in 30 days
at the configured rate, or for the store at the last hour's. The *earned* budget is the allowed share of the requests
counted so far; it stands in for the full budget where the rate is not known.
"""

import fnmatch
import re
from collections.abc import Collection, Iterable, Mapping
from functools import partial
from itertools import chain, islice
from math import ceil
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import BLIND_SECONDS, WINDOWS
from cfa.detectors.counters.counter_set import CounterSet
from cfa.detectors.counters.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import SEVERITY_ORDER, Incident
from cfa.incidents.silence import patterns_in
from cfa.messages.titles import title_of
from cfa.services.book import UptimeBook, UptimeRecord
from cfa.services.budget import earned_budget_seconds, full_budget_remaining, full_budget_seconds, observed_rate
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.uptime import Uptime
from cfa.statistics.objective import availability, budget_remaining, burn_rate
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.page_after import PageAfterReason, page_after
from fivenines_core.model.subject import is_check
from fivenines_core.wire.observation import Vantage

STATES = ("ok", "maintenance", "unknown", "degraded", "failing")
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(len(STATES))
SHOWN_WINDOWS = {name: w for w, (name, _) in enumerate(WINDOWS) if name in ("5m", "1h", "1d", "30d")}
WINDOW_SECONDS = [seconds for _, seconds in WINDOWS]
RECENT_SECONDS = 20
"""A service without checks whose probes have all failed for this long is degraded, even before an incident opens."""
DEFAULT_CADENCE_SECONDS = 20.0
"""The probe interval assumed for a service that is not in the configuration."""
RATE_STEP_SECONDS = 10
MAX_RANKED = 100
_NUMBER = re.compile(r"[0-9]+")
_INCIDENT_FIELDS = ("id", "severity", "category", "summary", "first_failure_at", "acknowledged_by", "muted_by")


class ServiceBoard:
    """The state of all services at one time. It is a copy, and stays valid while the evaluator continues.

    ``names`` and ``state`` (an index into ``STATES``) are indexed by service number. ``counts[window, service]`` holds
    the good and the bad count. ``order`` lists the numbers of the services to show, worst first.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        incidents: Iterable[Incident],
        at: float,
        book: UptimeBook | None = None,
    ) -> None:
        """Without a ``book``, uptime comes from the evaluator's own record alone."""
        self.book = book or UptimeBook(evaluator.config.inventory, UptimeRecord.of(evaluator, 0.0), at)
        self.at, self._config, self._store_name = at, evaluator.config, catalogue.store
        evaluator.statistics.windows.advance(at)
        catalogue.update(evaluator.statistics, evaluator.counters.counter_set.table_index)
        self._incidents = _incidents_by_service(evaluator, catalogue, incidents)
        self.names = list(catalogue.numbers)
        self._allowed_failure_ratio = np.array([evaluator.statistics.objective.allowed(name) for name in self.names])
        probed = _probe_counts(evaluator.statistics.windows.sums, catalogue)
        self._is_probed = probed[-1].any(axis=1)
        self._request_counts = _counter_counts(evaluator.counters.counter_set, catalogue)
        self.counts = np.where(self._is_probed[:, None], probed, self._request_counts)
        self._first_probed_at = partial(catalogue.first_probed_at, windows=evaluator.statistics.windows)
        services = [self._config.inventory.services.get(name) for name in self.names]
        self._budget_failures = self._is_probed * np.array(
            [service.budget_failures if service else 0.0 for service in services]
        )
        if self._store_name in catalogue.numbers:
            store = catalogue.numbers[self._store_name]
            probes = evaluator.statistics.windows.counts_by_step(catalogue.scopes_of(self._store_name), _last_hour(at))
            rate = observed_rate(probes[:, [GOOD, BAD]].sum(axis=1).tolist(), RATE_STEP_SECONDS)
            self._budget_failures[store] = self._allowed_failure_ratio[store] * rate * BUDGET_SECONDS
        self._with_checks = catalogue.checked | {n for n, service in enumerate(services) if service and service.checks}
        self._statuses = {
            number: status
            for number in self._with_checks
            if (status := evaluator.checks.status(self.names[number], at))
        }
        self._canaries_report = at - (evaluator.canary_at or 0.0) <= BLIND_SECONDS
        self._counters_report = at - (evaluator.counters.counter_set.at or 0) <= WINDOW_SECONDS[0]
        self.state, self._since = self._state_from_results(evaluator, catalogue)
        self._jobs = {catalogue.numbers[name]: job.status(at) for name, job in evaluator.jobs.jobs.items()}
        self.has_uptime = self._uptime_mask(catalogue.numbers)
        self._mark_checks()
        self._mark_jobs()
        is_listed = self._listed_mask(catalogue.numbers)
        self._mark_maintenance(evaluator, catalogue.numbers)
        for number in self._incidents:
            self._mark_incidents(number)
            is_listed[number] |= bool(self._open_incidents(number))
        self.order = self._sort_worst_first(is_listed, catalogue)

    def _uptime_mask(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """Select the services that are measured in time: those with checks, or with only request counters."""
        has_uptime: NDArray[np.bool_] = ~self._is_probed
        services = self._config.inventory.services
        has_uptime[[number for number in self._jobs if not services[self.names[number]].is_measured]] = False
        has_uptime[list(self._with_checks)] = True
        if self._store_name in numbers:
            has_uptime[numbers[self._store_name]] = False
        return has_uptime

    def uptime(self, number: int, seconds: float = BUDGET_SECONDS) -> Uptime:
        """Return a service's figures of the last ``seconds``; unknown while a part of them has yet to be read."""
        if not self.has_uptime[number]:
            return Uptime()
        timeline, end = self.book.timeline(self.names[number]), ceil(self.at)
        if not self.book.has_ledger and timeline.watched:
            probed_at = self._first_probed_at(number)
            if probed_at is not None and max(probed_at + 3600, end - seconds) < timeline.watched[0][0]:
                return Uptime()
        return timeline.uptime(end - seconds, end, 1.0 - float(self._allowed_failure_ratio[number]))

    def _rank_downtime(self, catalogue: ServiceCatalogue) -> None:
        """Bring the oldest of the catalogue's spent budgets up to date. All of thousands would take too long."""
        spent, failed = catalogue.budget_spent, self.book.services_with_failures() & catalogue.numbers.keys()
        new = (number for name in failed if (number := catalogue.numbers[name]) not in spent)
        for number in list(islice(chain(new, spent), MAX_RANKED)):
            spent.pop(number, None)
            left = self.uptime(number).downtime_budget_remaining
            spent[number] = 0.0 if left is None else 1.0 - left

    def _sort_worst_first(self, is_listed: NDArray[np.bool_], catalogue: ServiceCatalogue) -> list[int]:
        earned = np.maximum(self._allowed_failure_ratio * self.counts[-1].sum(axis=1), 1e-12)
        budget_used = self.counts[-1, :, BAD] / np.where(self._budget_failures > 0, self._budget_failures, earned)
        self._rank_downtime(catalogue)
        in_time = np.zeros(len(self.names))
        in_time[list(catalogue.budget_spent)] = list(catalogue.budget_spent.values())
        budget_used = np.where(self.has_uptime, in_time, budget_used)
        order = np.lexsort((np.array([_natural_key(name) for name in self.names], str), -budget_used, -self.state))
        numbers: list[int] = order[is_listed[order]].tolist()
        return numbers

    def _state_from_results(
        self, evaluator: Evaluator, catalogue: ServiceCatalogue
    ) -> tuple[Counts, NDArray[np.float64]]:
        """Return each service's state from its recent counts, ignoring incidents, and the time that state began.

        The time is that of the last result if the state is ``unknown``, and NaN otherwise. For a service with checks,
        :meth:`_mark_checks` replaces the state.
        """
        size, config = len(self.names), self._config
        last_result_at = np.full(size, np.nan)
        cells, owners = _keys_and_values(catalogue.of_cell)
        np.fmax.at(last_result_at, owners, np.array(evaluator.statistics.matrix.last_at, float)[cells])
        cadences = np.array([config.services.get(name, DEFAULT_CADENCE_SECONDS) for name in self.names])
        stale_after = BLIND_SECONDS + 2 * cadences
        recent = self.counts[np.searchsorted(WINDOW_SECONDS[:-1], stale_after), np.arange(size)]
        is_probed_now = (self.at - last_result_at <= stale_after) & self._canaries_report
        is_known = np.where(self._is_probed, is_probed_now, self._counters_report) & recent.any(axis=1)
        last_seconds = _probe_counts(evaluator.statistics.windows.counts_over(RECENT_SECONDS)[None], catalogue)[0]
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
        for number in self._with_checks:
            status, state, since = self._statuses.get(number), OK, None
            if status is None:
                state, since = UNKNOWN, self._since[number]
            elif status.state == "unknown" or not self._canaries_report:
                state, since = UNKNOWN, status.last_result_at
            elif status.state != "healthy":
                state, since = DEGRADED, status.since
            if all_requests_fail[number] and state != DEGRADED:
                state, since = DEGRADED, None
            self.state[number], self._since[number] = state, np.nan if since is None else since

    def _mark_jobs(self) -> None:
        """Set the state of each service that has only a job. A failing job has an incident, which overrides this."""
        for number, job in self._jobs.items():
            if not self._config.inventory.services[self.names[number]].is_measured:
                self.state[number] = OK if job.state in ("healthy", "running", "late") else UNKNOWN
                self._since[number] = np.nan

    def _listed_mask(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """Select the services to list: those that are configured or had results in the last 30 days.

        A service that was removed from the configuration is never healthy: it is unknown, and not listed. The exception
        is one whose counters still arrive, as they need no configuration.
        """
        is_listed: NDArray[np.bool_] = self.counts[-1].any(axis=1) | (self.at - self._since < WINDOW_SECONDS[-1])
        for kind, _, name in (key.partition("=") for key in self._config.removed):
            if kind == "service" and name in numbers:
                number = numbers[name]
                is_counted = self._counters_report and self._request_counts[0, number].any()
                if name not in self._config.services and not is_counted:
                    is_listed[number], self.state[number] = False, UNKNOWN
        is_listed[: len(self._config.listed_services)] = True
        return is_listed

    def _mark_maintenance(self, evaluator: Evaluator, numbers: Mapping[str, int]) -> None:
        for mute in evaluator.triage.active_mutes(self.at):
            is_of_services = mute.kind == "maintenance" and "service" in mute.scope
            for pattern in patterns_in("service", mute.scope["service"]) if is_of_services else ():
                for name in [pattern] if pattern in numbers else fnmatch.filter(numbers, pattern):
                    if name != self._store_name and mute.covers({"region": self._config.region, "service": name}):
                        self.state[numbers[name]], self._since[numbers[name]] = MAINTENANCE, mute.starts_at

    def _mark_incidents(self, number: int) -> None:
        """Set a service's state from its open incidents.

        Muted incidents are ignored only during a maintenance window. A silence just stops notifications, so the service
        still shows as failing. A service in maintenance also ignores an incident that it shares with other services.
        """
        state, name, status = self.state[number], self.names[number], self._statuses.get(number)
        incidents = [
            incident
            for incident in self._open_incidents(number)
            if state_within(incident, name) == "failing"
            and not (state == MAINTENANCE and (incident.muted_by or len(incident.affected) > 1))
        ]
        if incidents:
            worst = incidents[0]
            own_since = status.since if status and len(worst.affected) > 1 else None
            self.state[number] = FAILING if worst.severity == "page" else DEGRADED
            self._since[number] = own_since or worst.first_failure_at
        elif state == OK:
            self._since[number] = max(incident.closed_at or 0.0 for incident in self._incidents[number]) or np.nan

    def _open_incidents(self, number: int) -> list[Incident]:
        """Return the service's open incidents, except grouped ones in which it has recovered."""
        return [
            incident
            for incident in self._incidents.get(number, ())
            if incident.state == "open" and state_within(incident, self.names[number]) != "recovered"
        ]

    def count_by_state(self) -> dict[str, int]:
        """Return the number of services in each state, worst state first."""
        counts = np.bincount(self.state[self.order], minlength=len(STATES)).tolist()
        return dict(zip(STATES[::-1], counts[::-1], strict=True))

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """Return the services whose name or title has every word of ``text``, filtered by ``state`` and ``names``."""
        matches = [number for number in self.order if self.names[number] in names] if names else self.order
        for word in set(text.casefold().split()):
            matches = [number for number in matches if word in self._searched_text(number)]
        return [number for number in matches if STATES[self.state[number]] == state] if state else matches

    def _searched_text(self, number: int) -> str:
        return f"{self.names[number]} {self._config.inventory.title_of(self.names[number])}".casefold()

    def row(self, number: int) -> dict[str, Any]:
        """Return one service as the SERVICE object of ``docs/reference/api.md``."""
        name, since, status = self.names[number], float(self._since[number]), self._statuses.get(number)
        good, bad = self.counts[-1, number].tolist()
        slow, is_pending = self._config.objectives.slow.get(name), status is not None and status.state == "pending"
        service = self._config.inventory.services.get(name)
        wait, wait_reason = self._page_after(number)
        has_both = number in self._with_checks and self._is_probed[number] and self._request_counts[-1, number].any()
        return {
            "name": name,
            "title": self._config.inventory.title_of(name),
            "runbook": (service and service.runbook) or None,
            "owner": (service and service.owner) or None,
            "needs": sorted(self._config.inventory.needed_by(name)),
            "kind": "store" if name == self._store_name else "service",
            "state": STATES[self.state[number]],
            "since": None if np.isnan(since) else since,
            "is_unprobed": self._is_unprobed(number),
            "incidents": [
                {key: getattr(incident, key) for key in _INCIDENT_FIELDS}
                | {"title": title_of(incident, self._config.inventory)}
                for incident in self._open_incidents(number)
            ],
            "source": "canaries" if self._is_probed[number] else "counters" if good + bad else None,
            "objective": round(1 - float(self._allowed_failure_ratio[number]), 15),
            "has_uptime": bool(self.has_uptime[number]),
            **msgspec.to_builtins(self.uptime(number)),
            "good": good,
            "bad": bad,
            "availability": availability(good, bad),
            **self._budget_fields(number),
            "slow_ms": slow and slow.limit_ms,
            "counters": windows_view(self._request_counts[:, number])["30d"] if has_both else None,
            "pending_seconds": status.down_seconds if status and is_pending else None,
            "page_after_seconds": wait,
            "page_after_reason": wait_reason,
            "job": self._jobs[number]._asdict() if number in self._jobs else None,
            "job_only": service is not None and not service.is_measured,
        }

    def _is_unprobed(self, number: int) -> bool:
        """Return whether an incident of its checks keeps a service failing or degraded, though nobody probes it now."""
        status = self._statuses.get(number)
        if self.state[number] < DEGRADED or (status and status.has_recent_result and self._canaries_report):
            return False
        return any(is_check(name) for each in self._open_incidents(number) for name in each.blast_radius.operations)

    def _page_after(self, number: int) -> tuple[float | None, PageAfterReason | None]:
        """Return the wait before a page and its reason; neither if the service has no checks."""
        if status := self._statuses.get(number):
            return status.page_after_seconds, status.page_after_reason
        service = self._config.inventory.services.get(self.names[number])
        return page_after(service, had_short_outage=False) if service and service.checks else (None, None)

    def _budget_fields(self, number: int) -> dict[str, float | None]:
        """Return the fields about the error budget, and ``watched_since`` while the 30 days are not yet full."""
        allowed, budget_failures = float(self._allowed_failure_ratio[number]), float(self._budget_failures[number])
        hour, (good, bad) = self.counts[SHOWN_WINDOWS["1h"], number].tolist(), self.counts[-1, number].tolist()
        first_probed_at = self._first_probed_at(number)
        is_new = first_probed_at is not None and self.at - first_probed_at < WINDOW_SECONDS[-1] - 3600
        rate = burn_rate(hour[GOOD], hour[BAD], allowed)
        left = earned_left = budget_remaining(good, bad, allowed)
        seconds = earned_seconds = earned_budget_seconds(earned_left, rate, (good + bad) / max(1, sum(hour)))
        if budget_failures:
            left = full_budget_remaining(bad, budget_failures)
            seconds = full_budget_seconds(left, rate, is_window_full=not is_new)
        return {
            "watched_since": first_probed_at if is_new else None,
            "budget_remaining": earned_left,
            "burn_rate": rate,
            "budget_gone_at": None if earned_seconds is None else self.at + earned_seconds,
            "budget_failures": budget_failures or None,
            "full_budget_remaining": left,
            "full_budget_gone_at": None if seconds is None else self.at + seconds,
        }


def _natural_key(name: str) -> str:
    """Return a sort key that puts ``web-2`` before ``web-10``."""
    return _NUMBER.sub(lambda number: number[0].zfill(10), name)


def state_within(incident: Incident, service: str) -> str:
    """Return the service's own state in an incident: ``pending``, ``failing`` or ``recovered``."""
    return next((affected.state for affected in incident.affected if affected.service == service), "failing")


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


def _last_hour(at: float) -> range:
    """Return the completed steps of the last hour."""
    end = int(at) // RATE_STEP_SECONDS * RATE_STEP_SECONDS
    return range(end - 3600, end, RATE_STEP_SECONDS)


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
