"""List every service with its state and figures at one moment, sorted worst first (pure).

The result backs ``GET /v1/services`` and the per-service metrics. A service's counts come from canary probes if it has
any, and otherwise from the request counters of servers or clients. Its state comes from :mod:`cfa.services.states`.

There may be thousands of services, so the counts are summed in NumPy arrays, and figures are computed only for the rows
that are asked for. A service's ``number`` is its index in the arrays, as assigned by
:class:`cfa.services.catalogue.ServiceCatalogue`. Database tables that belong to no service are listed together as one
service, the "store".

A service has up to three error budgets. The budget *in time* is the downtime that its objective allows in 30 days. The
other two are *in probes* (see :mod:`cfa.services.budget`): the *full* budget is the failures allowed among 30 days of
scheduled probes, and the *earned* budget is the failures allowed among the attempts made so far.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable
from functools import cache, partial
from math import ceil, inf
from typing import NamedTuple

import msgspec

from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of
from cfa.services.budget import earned_budget_seconds, full_budget_remaining, full_budget_seconds, full_budgets
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.open_incidents import OpenIncident, incidents_by_service, is_note
from cfa.services.state_rule import STATES, ServiceFacts, StateName
from cfa.services.states import ServiceStates
from cfa.services.window_counts import LONGEST, SHOWN_WINDOWS, WINDOW_SECONDS, service_counts, windows_view
from cfa.statistics.objective import availability, budget_remaining, burn_rate
from cfa.statistics.windows import BAD
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.page_after import PageAfterReason, page_after
from fivenines_core.model.resources import WHOLE_STORE
from fivenines_core.wire.api_services import Service, ServiceIncident
from fivenines_core.wire.api_status import WindowCounts

MAX_RANKED = 100
"""One board computes the spent budget in time of at most this many services, because thousands would take too long.

The catalogue keeps the results from one board to the next, so that every service gets its turn.
"""
HOUR = 3_600
_NUMBER = re.compile(r"[0-9]+")


class _ProbeBudget(NamedTuple):
    """One of a service's two budgets in probes: the fraction that is ``left``, and when it is expected to run out."""

    left: float | None
    gone_at: float | None


class ServiceBoard:
    """The states of all services, or of ``only`` one, at one time. They stay as they are while the evaluator continues.

    ``names`` is indexed by service number. ``counts[window, service]`` holds the good and the bad count in a rolling
    window, of which the ``LONGEST`` is 30 days. ``order`` lists the numbers of the services to show, worst first.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        incidents: Iterable[Incident],
        at: float,
        calculator: UptimeCalculator | None = None,
        *,
        only: str | None = None,
    ) -> None:
        """Without a ``book``, uptime comes from the evaluator's own record alone."""
        self.at = at
        self.only = only
        self.calculator = calculator or UptimeCalculator(
            evaluator.config.inventory, evaluator.uptime_record(since=0.0), at
        )
        self._config = evaluator.config
        self._allowed_by_name = cache(evaluator.statistics.objective.allowed)
        self._store_name = catalogue.store
        self._first_probed_at = partial(catalogue.first_probed_at, windows=evaluator.statistics.windows)

        evaluator.statistics.windows.advance(at)
        catalogue.update(evaluator.statistics, evaluator.counted_resources)
        by_service = incidents_by_service(evaluator, catalogue, incidents)
        # The names are copied last, because grouping the incidents may have added a service to the catalogue.
        self.names = list(catalogue.numbers)

        counts = service_counts(evaluator, catalogue)
        self.counts = counts.shown
        self._request_counts = counts.requests
        self._requests_by_source = counts.requests_by_source
        self._has_requests: list[bool] = counts.requests[LONGEST].any(axis=1).tolist()
        self._is_probed: list[bool] = counts.is_probed.tolist()
        self._full_budgets = full_budgets(self._config.inventory, self._config.objectives.default)
        self._full_budgets[self._store_name] = self._full_budgets[WHOLE_STORE]

        numbers = [number for number, name in enumerate(self.names) if only in (None, name)]
        self._states = ServiceStates(evaluator, catalogue, counts, by_service, at, numbers=numbers)
        self.order = list(filter(self._states.is_listed, numbers))
        if only is None:
            self._sort_worst_first(catalogue)

    def _allowed_failure_ratio(self, number: int) -> float:
        return self._allowed_by_name(self.names[number])

    # --- Uptime ---

    def has_uptime(self, number: int) -> bool:
        """Return whether a service has an uptime, which it does if it has checks or only request counters.

        A probed database is measured by the share of its requests that succeed, and a scheduled job by its runs.
        """
        if self.names[number] == self._store_name:
            return False
        if self._states.has_checks(number):
            return True
        return self.facts_of(number).only_job is None and not self._is_probed[number]

    def uptime(self, number: int, seconds: float = BUDGET_SECONDS) -> Uptime:
        """Return a service's uptime figures of the last ``seconds``.

        The figures are empty if the service has no uptime, or if they depend on the ledger and it has not been read
        yet.
        """
        if not self.has_uptime(number):
            return Uptime()
        timeline = self.calculator.timeline(self.names[number])
        end = ceil(self.at)
        start = end - seconds
        if not self.calculator.has_ledger and self._needs_ledger(number, timeline, start):
            return Uptime()
        return timeline.uptime(start, end, objective=1.0 - self._allowed_failure_ratio(number))

    def _needs_ledger(self, number: int, timeline: Timeline, start: float) -> bool:
        """Return whether the record is not enough. It lacks scattered failed requests, and all before its start."""
        return self.calculator.counts_traffic(self.names[number]) or self._was_probed_before_record(
            number, timeline, start
        )

    def _was_probed_before_record(self, number: int, timeline: Timeline, start: float) -> bool:
        """Return whether a service was probed after ``start`` but before the record began, as after an upgrade."""
        if not timeline.watched:
            return False
        first_hour = self._first_probed_at(number)
        if first_hour is None:
            return False
        # Only the hour of the first probe is known, so probing is certain to have begun only by the end of that hour.
        probed_from = max(first_hour + HOUR, start)
        recorded_from, _ = timeline.watched[0]
        return probed_from < recorded_from

    # --- The order ---

    def _sort_worst_first(self, catalogue: ServiceCatalogue) -> None:
        """Sort by state, then by whether there is an open incident, then by the budget spent, and then by name."""
        self._update_spent_budgets(catalogue)

        def rank(number: int) -> tuple[int, bool, float, str]:
            spent = catalogue.budget_spent.get(number, 0.0) if self.has_uptime(number) else self._spent_probes(number)
            is_quiet = not self._states.has_open_incident(number)
            return -STATES.index(self._state_of(number)), is_quiet, -spent, _natural_key(self.names[number])

        self.order.sort(key=rank)

    def _spent_probes(self, number: int) -> float:
        """Return the spent fraction of a service's full budget, or of its earned budget if it has no full one."""
        good, bad = self.counts[LONGEST, number].tolist()
        earned = max(self._allowed_failure_ratio(number) * (good + bad), 1e-12)
        return float(bad / (self._budget_failures(number) or earned))

    def _update_spent_budgets(self, catalogue: ServiceCatalogue) -> None:
        """Update the catalogue's cache of spent budgets in time: first the missing entries, and then the oldest."""
        spent = catalogue.budget_spent
        with_failures = self.calculator.services_with_failures() & catalogue.numbers.keys()
        missing = [catalogue.numbers[name] for name in with_failures if catalogue.numbers[name] not in spent]
        for number in [*missing, *spent][:MAX_RANKED]:
            spent.pop(number, None)  # so that it moves to the end, and is the last to be computed again
            figures = self.uptime(number)
            left = -inf if figures.has_only_failures else figures.downtime_budget_remaining  # -inf sorts it first
            spent[number] = 0.0 if left is None else 1.0 - left

    # --- Searching ---

    def _state_of(self, number: int) -> StateName:
        return self._states.states[number].name

    def count_by_state(self, numbers: list[int] | None = None) -> dict[str, int]:
        """Return how many of these services, or of all, are in each state, worst state first."""
        if numbers is None:
            numbers = self.order
        counts = Counter(self._state_of(number) for number in numbers)
        return {state: counts[state] for state in reversed(STATES)}

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """Return the services whose name or title has every word of ``text``, filtered by ``state`` and ``names``."""
        matches = self.order
        if names:
            matches = [number for number in matches if self.names[number] in names]
        if state:
            matches = [number for number in matches if self._state_of(number) == state]
        for word in set(text.casefold().split()):
            matches = [number for number in matches if word in self._searched_text(number)]
        return matches

    def is_configured(self, number: int) -> bool:
        """Return whether an operator has named a service, here or at a canary. Other names only came with counts."""
        name = self.names[number]
        is_probed = self._states.has_checks(number) or self._is_probed[number]
        is_listed = name in self._config.inventory.services or name in self._config.services
        return is_listed or is_probed or name == self._store_name

    def _searched_text(self, number: int) -> str:
        return f"{self.names[number]} {self._config.inventory.title_of(self.names[number])}".casefold()

    # --- One service ---

    def facts_of(self, number: int) -> ServiceFacts:
        """Return what a service's state rests on."""
        return self._states.facts_of(number)

    def row(self, number: int) -> Service:
        """Return one service as the API lists it."""
        name = self.names[number]
        inventory = self._config.inventory
        settings = inventory.services.get(name)
        facts = self.facts_of(number)
        state = self._states.states[number]
        good, bad = self.counts[LONGEST, number].tolist()
        slow = self._config.objectives.slow.get(name)
        page_after_seconds, page_after_reason = self._page_after(number)
        earned_budget = self._earned_budget(number)
        # Without scheduled probes, the attempts of 30 days cannot be foreseen. The earned budget then stands in.
        full_budget = self._full_budget(number) or earned_budget
        return Service(
            name=name,
            title=inventory.title_of(name),
            runbook=(settings and settings.runbook) or None,
            owner=(settings and settings.owner) or None,
            team=(settings and settings.team) or None,
            needs=sorted(inventory.dependencies_of(name)),
            kind="store" if name == self._store_name else "service",
            state=state.name,
            since=state.since,
            recovered_at=self._states.recovered_at(number),
            is_unprobed=self._states.is_unprobed(number),
            incidents=[self._incident(each) for each in facts.open_incidents],
            source=self._source(number),
            objective=round(1 - self._allowed_failure_ratio(number), 15),
            has_uptime=self.has_uptime(number),
            **msgspec.to_builtins(self.uptime(number)),
            good=good,
            bad=bad,
            availability=availability(good, bad),
            watched_since=self._watched_since(number) if self._is_probed[number] else self._counted_since(number),
            burn_rate=self._burn_rate(number),
            budget_remaining=earned_budget.left,
            budget_gone_at=earned_budget.gone_at,
            budget_failures=self._budget_failures(number) or None,
            full_budget_remaining=full_budget.left,
            full_budget_gone_at=full_budget.gone_at,
            slow_ms=slow.limit_ms if slow else None,
            counters=self._requests_beside_checks(number),
            traffic=self._traffic(number),
            pending_seconds=self._states.pending_seconds(number),
            page_after_seconds=page_after_seconds,
            page_after_reason=page_after_reason,
            job=self._states.jobs.get(number),
            job_only=settings is not None and not settings.is_measured,
        )

    def _source(self, number: int) -> str | None:
        """Return whose counts the service's figures are, or None if it has none."""
        if self._is_probed[number]:
            return "canaries"
        if self.counts[LONGEST, number].any():
            return "counters"
        return None

    def _requests_beside_checks(self, number: int) -> WindowCounts | None:
        """Return the request counts of the last 30 days, for a service whose main figures come from its checks."""
        is_checked = self._states.has_checks(number) and self._is_probed[number]
        if is_checked and self._has_requests[number]:
            return windows_view(self._request_counts[:, number])["30d"]
        return None

    def _traffic(self, number: int) -> dict[str, WindowCounts]:
        """Return the request counts of the last 30 days by source, for a service that has an uptime."""
        if not (self.has_uptime(number) and self._has_requests[number]):
            return {}
        own = {source: counts[:, number] for source, counts in self._requests_by_source.items()}
        return {source: windows_view(counts)["30d"] for source, counts in own.items() if counts[LONGEST].any()}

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
        """Return how long a service must be down to page, and why; ``(None, None)`` if it has no checks."""
        if checks := self.facts_of(number).checks:
            return checks.page_after_seconds, checks.page_after_reason
        settings = self._config.inventory.services.get(self.names[number])
        if settings and settings.checks:
            return page_after(settings, had_short_outage=False)
        return None, None

    # --- The budgets in probes ---

    def _budget_failures(self, number: int) -> float:
        """Return the failed probes that a service's objective allows in 30 days; 0 if none are scheduled."""
        return self._full_budgets.get(self.names[number], 0.0) if self._is_probed[number] else 0.0

    def _watched_since(self, number: int) -> float | None:
        """Return the hour of a service's first probe, or None if it has none or has been probed for 30 days."""
        first_hour = self._first_probed_at(number)
        if first_hour is not None and self.at - first_hour < WINDOW_SECONDS[LONGEST] - HOUR:
            return first_hour
        return None

    def _counted_since(self, number: int) -> float | None:
        """Return since when a service without probes has been counted, or None if that is unknown or over 30 days."""
        if not self.has_uptime(number) or not self.calculator.has_ledger:
            return None
        since = min((start for start, _ in self.calculator.timeline(self.names[number]).watched), default=None)
        return since if since is not None and self.at - since < BUDGET_SECONDS - HOUR else None

    def _burn_rate(self, number: int) -> float | None:
        good, bad = self.counts[SHOWN_WINDOWS["1h"], number].tolist()
        return burn_rate(good, bad, self._allowed_failure_ratio(number))

    def _earned_budget(self, number: int) -> _ProbeBudget:
        good, bad = self.counts[LONGEST, number].tolist()
        attempts_last_hour = int(self.counts[SHOWN_WINDOWS["1h"], number].sum())
        left = budget_remaining(good, bad, self._allowed_failure_ratio(number))
        hours_of_history = (good + bad) / max(1, attempts_last_hour)  # if the traffic was always as it is now
        seconds = earned_budget_seconds(left, self._burn_rate(number), hours=hours_of_history)
        return _ProbeBudget(left, None if seconds is None else self.at + seconds)

    def _full_budget(self, number: int) -> _ProbeBudget | None:
        """Return the state of a service's full budget, or None if the service has no scheduled probes."""
        budget_failures = self._budget_failures(number)
        if not budget_failures:
            return None
        left = full_budget_remaining(int(self.counts[LONGEST, number, BAD]), budget_failures)
        is_window_full = self._watched_since(number) is None
        seconds = full_budget_seconds(left, self._burn_rate(number), is_window_full=is_window_full)
        return _ProbeBudget(left, None if seconds is None else self.at + seconds)


@cache
def _natural_key(name: str) -> str:
    """Return a sort key that puts ``web-2`` before ``web-10``."""
    return _NUMBER.sub(lambda number: number[0].zfill(10), name)
