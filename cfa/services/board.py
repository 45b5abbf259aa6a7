"""List every service with its state and figures at one moment, sorted worst first (pure).

The result backs ``GET /v1/services`` and the per-service metrics. A service's counts come from canary probes if it has
any, and otherwise from the request counters of servers or customers. Its state comes from :mod:`cfa.services.states`.

There may be thousands of services, so the work is done on NumPy arrays. A service's ``number`` is its index in them, as
assigned by :class:`cfa.services.catalogue.ServiceCatalogue`. Database tables that belong to no service are listed
together as one service, the "store".

Beside the budget in time, the API reports the two budgets in probes of :mod:`cfa.services.budget`.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from functools import cache, partial
from itertools import chain, islice
from math import ceil, isnan
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of
from cfa.services.book import UptimeBook, UptimeRecord
from cfa.services.budget import earned_budget_seconds, full_budget_remaining, full_budget_seconds, observed_rate
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.open_incidents import OpenIncident, incidents_by_service, is_note
from cfa.services.states import STATES, ServiceStates
from cfa.services.uptime import Uptime
from cfa.services.window_counts import SHOWN_WINDOWS, WINDOW_SECONDS, service_counts, windows_view
from cfa.statistics.objective import availability, budget_remaining, burn_rate
from cfa.statistics.windows import BAD, GOOD
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.page_after import PageAfterReason, page_after
from fivenines_core.wire.api_services import Service, ServiceIncident

RATE_STEP_SECONDS = 10
MAX_RANKED = 100
_NUMBER = re.compile(r"[0-9]+")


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
        catalogue.update(evaluator.statistics, evaluator.counted_tables)
        by_service = incidents_by_service(evaluator, catalogue, incidents)
        self.names = list(catalogue.numbers)
        self._allowed_failure_ratio = np.array([evaluator.statistics.objective.allowed(name) for name in self.names])
        counts = service_counts(evaluator, catalogue)
        self.counts, self._request_counts, self._is_probed = counts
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
        self._states = ServiceStates(evaluator, catalogue, counts, by_service, at)
        self.state, self.has_uptime = self._states.state, self._uptime_mask(catalogue.numbers)
        self.order = self._sort_worst_first(catalogue)

    def _uptime_mask(self, numbers: Mapping[str, int]) -> NDArray[np.bool_]:
        """Select the services that are measured in time: those with checks, or with only request counters."""
        has_uptime: NDArray[np.bool_] = ~self._is_probed
        services = self._config.inventory.services
        has_uptime[[number for number in self._states.jobs if not services[self.names[number]].is_measured]] = False
        has_uptime[list(self._states.with_checks)] = True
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

    def _sort_worst_first(self, catalogue: ServiceCatalogue) -> list[int]:
        earned = np.maximum(self._allowed_failure_ratio * self.counts[-1].sum(axis=1), 1e-12)
        budget_used = self.counts[-1, :, BAD] / np.where(self._budget_failures > 0, self._budget_failures, earned)
        self._rank_downtime(catalogue)
        in_time = np.zeros(len(self.names))
        in_time[list(catalogue.budget_spent)] = list(catalogue.budget_spent.values())
        budget_used = np.where(self.has_uptime, in_time, budget_used)
        is_quiet = np.ones(len(self.names), bool)
        is_quiet[[number for number, own in self._states.open.items() if own]] = False
        names = np.array([_natural_key(name) for name in self.names], str)
        order = np.lexsort((names, -budget_used, is_quiet, -self.state))
        numbers: list[int] = order[self._states.is_listed[order]].tolist()
        return numbers

    def count_by_state(self, numbers: list[int] | None = None) -> dict[str, int]:
        """Return how many of these services, or of all, are in each state, worst state first."""
        counts = np.bincount(self.state[self.order if numbers is None else numbers], minlength=len(STATES)).tolist()
        return dict(zip(STATES[::-1], counts[::-1], strict=True))

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """Return the services whose name or title has every word of ``text``, filtered by ``state`` and ``names``."""
        matches = [number for number in self.order if self.names[number] in names] if names else self.order
        for word in set(text.casefold().split()):
            matches = [number for number in matches if word in self._searched_text(number)]
        return [number for number in matches if STATES[self.state[number]] == state] if state else matches

    def _searched_text(self, number: int) -> str:
        return f"{self.names[number]} {self._config.inventory.title_of(self.names[number])}".casefold()

    def row(self, number: int) -> Service:
        """Return one service as the API lists it."""
        name, since, status = self.names[number], float(self._states.since[number]), self._states.statuses.get(number)
        good, bad = self.counts[-1, number].tolist()
        slow, is_pending = self._config.objectives.slow.get(name), status is not None and status.state == "pending"
        service = self._config.inventory.services.get(name)
        wait, wait_reason = self._page_after(number)
        has_both = (
            number in self._states.with_checks and self._is_probed[number] and self._request_counts[-1, number].any()
        )
        return Service(
            name=name,
            title=self._config.inventory.title_of(name),
            runbook=(service and service.runbook) or None,
            owner=(service and service.owner) or None,
            team=(service and service.team) or None,
            needs=sorted(self._config.inventory.needed_by(name)),
            kind="store" if name == self._store_name else "service",
            state=STATES[self.state[number]],
            since=None if isnan(since) else since,
            recovered_at=self._states.recovered_at(number),
            is_unprobed=self._states.is_unprobed(number),
            incidents=[self._incident(each) for each in self._states.open.get(number, ())],
            source="canaries" if self._is_probed[number] else "counters" if good + bad else None,
            objective=round(1 - float(self._allowed_failure_ratio[number]), 15),
            has_uptime=bool(self.has_uptime[number]),
            **msgspec.to_builtins(self.uptime(number)),
            good=good,
            bad=bad,
            availability=availability(good, bad),
            **self._budget_fields(number),
            slow_ms=slow.limit_ms if slow else None,
            counters=windows_view(self._request_counts[:, number])["30d"] if has_both else None,
            pending_seconds=status.down_seconds if status and is_pending else None,
            page_after_seconds=wait,
            page_after_reason=wait_reason,
            job=self._states.jobs.get(number),
            job_only=service is not None and not service.is_measured,
        )

    def _incident(self, opened: OpenIncident) -> ServiceIncident:
        incident = opened.incident
        return ServiceIncident(
            id=incident.id,
            severity=incident.severity,
            category=incident.category,
            summary=incident.summary,
            first_failure_at=incident.first_failure_at,
            acknowledged_by=incident.acknowledged_by,
            muted_by=incident.muted_by,
            title=title_of(incident, self._config.inventory),
            recovered_at=opened.recovered_at,
            is_note=is_note(incident),
        )

    def _page_after(self, number: int) -> tuple[float | None, PageAfterReason | None]:
        """Return the wait before a page and its reason; neither if the service has no checks."""
        if status := self._states.statuses.get(number):
            return status.page_after_seconds, status.page_after_reason
        service = self._config.inventory.services.get(self.names[number])
        return page_after(service, had_short_outage=False) if service and service.checks else (None, None)

    def _budget_fields(self, number: int) -> dict[str, Any]:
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


@cache
def _natural_key(name: str) -> str:
    """Return a sort key that puts ``web-2`` before ``web-10``."""
    return _NUMBER.sub(lambda number: number[0].zfill(10), name)


def _last_hour(at: float) -> range:
    """Return the completed steps of the last hour."""
    end = int(at) // RATE_STEP_SECONDS * RATE_STEP_SECONDS
    return range(end - 3600, end, RATE_STEP_SECONDS)
