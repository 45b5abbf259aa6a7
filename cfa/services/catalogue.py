"""Give each service a number, and look up the service that a count or an incident belongs to (pure).

The evaluator does not keep its counts by service. It has several indexes of its own, and the catalogue maps each of
them to service numbers:

* ``of_node``: by scope, such as a service or a table. The index of scopes is called the cube.
* ``of_path``: by probe path, the combination of host, check, resource and so on that a probe used.
* ``of_cell``: by cell of the status matrix, a combination of zone, check, operation and connection type.
* ``of_table``: by database table, once as servers count it and once as clients do.
"""

from collections.abc import Collection, Sequence

from cfa.incidents.incident import Incident
from cfa.statistics.cube import NO_NODE, AttemptPath, Cube
from cfa.statistics.windows import RollingWindows
from fivenines_core.model.resources import STORE, WHOLE_STORE, are_only_checks, is_check, service_of
from fivenines_core.wire.categories import OperationClass
lazy from cfa.engine.evaluator_state import EvaluatorState


class ServiceCatalogue:
    """An index of services by number, updated incrementally as the evaluator sees new scopes and resources."""

    def __init__(self, configured: Collection[str]) -> None:
        self.store = WHOLE_STORE if STORE in configured else STORE
        """The name of the catch-all service for the database tables that belong to no other service.

        It is put in brackets if a configured service has the same name.
        """
        self.numbers = {name: number for number, name in enumerate(configured)}
        self.of_node: dict[int, int] = {}
        """The service number of each scope whose counts are part of that service's total."""
        self.of_path: list[int] = []
        self.of_cell: dict[int, int] = {}
        self.of_table: list[int] = []
        self.not_followed: set[int] = set()
        """The services that are not tracked because the limit on the number of scopes was reached."""
        self.checked: set[int] = set()
        """The services for which results of checks have arrived."""
        self.budget_spent: dict[int, float] = {}
        """A cache that :mod:`cfa.services.board` fills and sorts by: the spent fraction of each downtime budget."""
        self._of_check: dict[str, int] = {}
        self._nodes: dict[int, set[int]] = {}
        """The reverse of ``of_node``: the scopes of each service number."""
        self._first_probed_at: dict[int, float] = {}

    def update(self, evaluator: EvaluatorState) -> None:
        """Index the paths, cells, services and tables that were added since the last call.

        The evaluator only appends to its lists, so the new items are those beyond the length of the index here.
        """
        statistics = evaluator.statistics
        for path in statistics.cube.paths[len(self.of_path) :]:
            self._add_path(path, statistics.cube)
        cells = statistics.matrix.cells
        has_unindexed_cells = len(self.of_cell) < len(cells)
        if has_unindexed_cells:
            for index, (_zone, check, _operation, _connection) in enumerate(cells):
                if check in self._of_check:
                    self.of_cell[index] = self._of_check[check]
        for service in evaluator.requests.rows:
            self.number(service)
        for table in evaluator.counted_tables[len(self.of_table) :]:
            self.of_table.append(self.number(service_of(table)))

    def _add_path(self, path: AttemptPath, cube: Cube) -> None:
        service = service_of(path.resource, path.operation)  # None for an ordinary database table
        number = self.number(service)
        self.of_path.append(number)
        self._of_check[path.check or ""] = number
        if is_check(path.operation):
            self.checked.add(number)
        # A service has a scope of its own. The store's total is the sum of its tables' scopes.
        kind, name = ("service", service) if service else ("table", path.resource)
        node = cube.node_index((kind, (name,)))
        if node == NO_NODE:
            self.not_followed.add(number)
        else:
            self.of_node[node] = number
            self._nodes.setdefault(number, set()).add(node)

    def number(self, service: str | None) -> int:
        """Return a service's number, assigning one if it is new. None selects the catch-all service, ``store``."""
        return self.numbers.setdefault(service or self.store, len(self.numbers))

    def scopes_of(self, name: str) -> list[int]:
        """Return the scopes whose probe counts add up to a service's total; none if it was never probed."""
        if name not in self.numbers:
            return []
        return sorted(self._nodes.get(self.numbers[name], ()))

    def checks_of(self, name: str) -> list[str]:
        """Return the checks or database endpoints through which a service was probed."""
        number = self.numbers.get(name)
        return sorted(check for check, owner in self._of_check.items() if owner == number)

    def first_probed_at(self, number: int, windows: RollingWindows) -> float | None:
        """Return the start of the hour of a service's oldest known probe, or None if it has none."""
        if number not in self._first_probed_at:
            oldest_by_scope = [windows.oldest_count_at(node) for node in self._nodes.get(number, ())]
            times = [at for at in oldest_by_scope if at is not None]
            if times:
                self._first_probed_at[number] = min(times)
        return self._first_probed_at.get(number)

    def services_of(self, incident: Incident) -> list[str]:
        """Return the services that an incident affects: none if it is about the monitoring or a fire drill."""
        if incident.category in ("monitoring", "fire_drill"):
            return []
        if incident.services:
            return list(incident.services)
        if incident.scope.service:
            return [incident.scope.service]
        # The blast radius lists what has failed. Without any resource, the empty name selects the catch-all service.
        resources = incident.blast_radius.resources or (incident.scope.resource,)
        return sorted({self._service_of_resource(resource, incident.blast_radius.operations) for resource in resources})

    def _service_of_resource(self, resource: str, operations: Sequence[str]) -> str:
        """Return the service of a name in an incident's list of resources.

        ``shop/cart`` is always a part of the service shop. A plain ``shop`` is that service if it comes from a check,
        and otherwise a database table, which belongs to the catch-all service.
        """
        # Older incidents may mix checks and database tables. There, a name is taken to come from a check if a service
        # of that name is known.
        includes_checks = any(is_check(operation) for operation in operations)
        is_checked = are_only_checks(operations) or (includes_checks and resource in self.numbers)
        service = service_of(resource, OperationClass.CHECK) if is_checked else service_of(resource)
        return service or self.store
