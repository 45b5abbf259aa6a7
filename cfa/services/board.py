"""List every service at one moment, sorted worst first (pure).

The board backs ``GET /v1/services`` and the per-service metrics. There may be thousands of services, so it holds only
their summed counts and their states. A service's :class:`ServiceFigures` are made when they are asked for, by the
``number`` that the :class:`ServiceCatalogue` has given it. Resources that belong to no service are listed together as
one service, the "store".
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from functools import cache, partial

from cfa.budgets.durations import Durations
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.services.budget import store_budget
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.figures import ServiceFigures
from cfa.services.open_incidents import incidents_by_service
from cfa.services.row import accounts_of, service_row
from cfa.services.slow_bounds import slow_bounds
from cfa.services.state_rule import STATES, StateName
from cfa.services.states import ServiceStates
from cfa.services.window_counts import LONGEST, SHOWN_WINDOWS, counts_in_window, service_counts
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.wire.api_accounts import Accounts
from fivenines_core.wire.api_services import Service

MAX_RANKED = 100
"""One board computes the spent budgets of at most this many services, because thousands would take too long.

The catalogue keeps the results from one board to the next, so that every service gets its turn.
"""
_NUMBER = re.compile(r"[0-9]+")


def build_board(
    evaluator: Evaluator,
    catalogue: ServiceCatalogue,
    incidents: Iterable[Incident],
    at: float,
    calculator: UptimeCalculator | None = None,
    *,
    only: str | None = None,
    durations: Durations | None = None,
) -> ServiceBoard:
    """Advance the evaluator's windows to ``at``, update the catalogue, and return a board of all services or ``only`` one.

    Without a ``calculator``, uptime comes from the evaluator's own record alone. Without ``durations``, the latency
    accounts are unknown.
    """
    calculator = calculator or UptimeCalculator(evaluator.config.inventory, evaluator.uptime_record(since=0.0), at)
    evaluator.statistics.windows.advance(at)
    evaluator.requests.windows.advance(at)
    catalogue.update(evaluator)
    by_service = incidents_by_service(evaluator, catalogue, incidents)  # may add a service to the catalogue
    board = ServiceBoard(
        evaluator, catalogue, by_service, at, calculator, durations=durations or Durations(), only=only
    )
    if only is None:
        _update_spent_budgets(catalogue, board)
        board.sort_worst_first(catalogue.budget_spent)
    return board


class ServiceBoard:
    """The counts and states of services at one time. They stay as they are while the evaluator continues.

    :func:`build_board` makes one. ``order`` lists the numbers of the services to show, and ``names`` is indexed by them.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        incidents: Mapping[int, list[Incident]],
        at: float,
        calculator: UptimeCalculator,
        *,
        durations: Durations,
        only: str | None,
    ) -> None:
        self.at = at
        self.only = only
        self.calculator = calculator
        self._durations = durations
        self._slow_bounds = slow_bounds(evaluator, at)
        self._config = evaluator.config
        self._objective = evaluator.statistics.objective
        self._store_name = catalogue.store
        self._first_probed_at = partial(catalogue.first_probed_at, windows=evaluator.statistics.windows)

        self.names = list(catalogue.numbers)
        self.counts = service_counts(evaluator, catalogue)
        numbers = [number for number, name in enumerate(self.names) if only in (None, name)]
        self.states = ServiceStates(evaluator, catalogue, self.counts, incidents, at, numbers=numbers)
        self.order = list(filter(self.states.is_listed, numbers))

    # --- One service ---

    def row(self, number: int) -> Service:
        """Return one service as the API lists it."""
        return service_row(number, self.figures(number), self.states, self.counts, self._config)

    def figures(self, number: int) -> ServiceFigures:
        """Return what was measured of one service."""
        name = self.names[number]
        return ServiceFigures(
            name=name,
            is_store=name == self._store_name,
            at=self.at,
            allowed_failure_ratio=self._objective.allowed(name),
            budget_failures=self._budget_failures(number),
            is_probed=bool(self.counts.is_probed[number]),
            last_hour=counts_in_window(self.counts.shown, SHOWN_WINDOWS["1h"], number),
            last_30_days=counts_in_window(self.counts.shown, LONGEST, number),
            first_probed_at=partial(self._first_probed_at, number),
            has_uptime=self.has_uptime(number),
            calculator=self.calculator,
            durations=self._durations,
            slow_bounds=self._slow_bounds,
        )

    def accounts(self, number: int) -> Accounts:
        """Return one service's accounts, which takes less time than its row."""
        return accounts_of(self.figures(number))

    def state_of(self, number: int) -> StateName:
        """Return the name of one service's state."""
        return self.states.states[number].name

    def has_uptime(self, number: int) -> bool:
        """Return whether a service has an uptime, which it does if it has checks or only request counters.

        A probed database is measured by the share of its requests that succeed, and a scheduled job by its runs.
        """
        if self.names[number] == self._store_name:
            return False
        if self.states.has_checks(number):
            return True
        return self.states.facts_of(number).only_job is None and not self.counts.is_probed[number]

    def is_configured(self, number: int) -> bool:
        """Return whether an operator has named a service, here or at a canary. Other names only came with counts."""
        name = self.names[number]
        is_probed = self.states.has_checks(number) or bool(self.counts.is_probed[number])
        is_listed = name in self._config.inventory.services or name in self._config.services
        return is_listed or is_probed or name == self._store_name

    def _budget_failures(self, number: int) -> float:
        """Return a service's full budget; 0 without scheduled probes."""
        if not self.counts.is_probed[number]:
            return 0.0
        name = self.names[number]
        inventory = self._config.inventory
        if name == self._store_name:
            return store_budget(inventory, self._config.objectives.default)
        return inventory.services[name].budget_failures if name in inventory.services else 0.0

    # --- The order ---

    def sort_worst_first(self, spent_budgets: Mapping[int, float]) -> None:
        """Sort by state, then by whether there is an open incident, then by the budget spent, and then by name."""
        healthy = -STATES.index("ok")

        def rank(number: int) -> tuple[int, bool, float, str]:
            if number in self.states.plainly_healthy:  # nearly all of thousands are, and this is three times as fast
                return healthy, True, -spent_budgets.get(number, 0.0), _natural_key(self.names[number])
            is_quiet = not self.states.has_open_incident(number)
            spent = self._spent(number, spent_budgets)
            return -STATES.index(self.state_of(number)), is_quiet, -spent, _natural_key(self.names[number])

        self.order.sort(key=rank)

    def by_budget(self, numbers: Iterable[int], spent_budgets: Mapping[int, float]) -> list[int]:
        """Return some services with the least budget left first."""
        return sorted(numbers, key=lambda number: -self._spent(number, spent_budgets))

    def _spent(self, number: int, spent_budgets: Mapping[int, float]) -> float:
        return spent_budgets.get(number, 0.0) if self.has_uptime(number) else self._spent_failures(number)

    def _spent_failures(self, number: int) -> float:
        """Return the spent fraction of a service's full budget, or of its earned budget if it has no full one."""
        counts = counts_in_window(self.counts.shown, LONGEST, number)
        earned = max(self._objective.allowed(self.names[number]) * (counts.good + counts.bad), 1e-12)
        return counts.bad / (self._budget_failures(number) or earned)

    # --- Searching ---

    def count_by_state(self, numbers: Iterable[int]) -> dict[str, int]:
        """Return how many of these services are in each state, worst state first."""
        states = self.states.states
        counts = Counter([states[number].name for number in numbers])
        return {state: counts[state] for state in reversed(STATES)}

    def find(self, text: str = "", state: str | None = None, names: Collection[str] = ()) -> list[int]:
        """Return the services with every word of ``text`` in their name, title or group, by ``state`` and ``names``."""
        matches = self.order
        if names:
            matches = [number for number in matches if self.names[number] in names]
        if state:
            matches = [number for number in matches if self.state_of(number) == state]
        for word in set(text.casefold().split()):
            matches = [number for number in matches if word in self._searched_text(number)]
        return matches

    def _searched_text(self, number: int) -> str:
        name = self.names[number]
        settings = self._config.inventory.services.get(name)
        return (f"{name} {settings.title} {settings.group}" if settings else name).casefold()


def _update_spent_budgets(catalogue: ServiceCatalogue, board: ServiceBoard) -> None:
    """Update the catalogue's cache of each service's most spent budget: first the missing entries, then the oldest."""
    spent = catalogue.budget_spent
    with_latency = {service.name for service in board.calculator.inventory.with_latency()}
    may_have_spent = (board.calculator.services_with_failures() | with_latency) & catalogue.numbers.keys()
    missing = [catalogue.numbers[name] for name in may_have_spent if catalogue.numbers[name] not in spent]
    for number in [*missing, *spent][:MAX_RANKED]:
        spent.pop(number, None)  # so that it moves to the end, and is the last to be computed again
        spent[number] = 1.0 - board.figures(number).least_left()


@cache
def _natural_key(name: str) -> str:
    """Return a sort key that puts ``web-2`` before ``web-10``."""
    return _NUMBER.sub(lambda number: number[0].zfill(10), name)
