"""Which services there are, and which counts and incidents belong to each (pure)."""

from collections.abc import Collection

from cfa.detectors.counters.roster import Roster
from cfa.incidents.incident import Incident
from cfa.statistics.cube import NOWHERE
from cfa.statistics.intake import Intake
from fivenines_core.wire.series import service_of


class Catalogue:
    """Services by number. It follows the cube, the matrix and the roster, which only ever grow."""

    def __init__(self, configured: Collection[str]) -> None:
        self.store = "(store)" if "store" in configured else "store"
        """The service of all tables that belong to no other."""
        self.numbers = {name: number for number, name in enumerate(configured)}
        self.of_node: dict[int, int] = {}
        """The nodes of the cube whose counts add up to a service's."""
        self.of_place: list[int] = []
        self.of_cell: dict[int, int] = {}
        self.of_subject: list[int] = []
        self.not_followed: set[int] = set()
        """Services for which the cube had no room."""
        self._of_endpoint: dict[str, int] = {}

    def learn(self, intake: Intake, roster: Roster) -> None:
        """Takes in what is new."""
        cube, cells = intake.cube, intake.matrix.cells
        for path in cube.paths[len(self.of_place) :]:
            service = service_of(path.table, path.operation)
            number = self._of_endpoint[path.endpoint or ""] = self.number(service)
            self.of_place.append(number)
            node = cube.node(("service", (service,)) if service else ("table", (path.table,)))
            if node == NOWHERE:
                self.not_followed.add(number)
            else:
                self.of_node[node] = number
        if len(self.of_cell) < len(cells):
            known = self._of_endpoint
            self.of_cell = {index: known[cell[1]] for index, cell in enumerate(cells) if cell[1] in known}
        self.of_subject += [self.number(service_of(table, "")) for table in roster.tables[len(self.of_subject) :]]

    def number(self, service: str | None) -> int:
        """The number of a service, new or known; None is the store."""
        return self.numbers.setdefault(service or self.store, len(self.numbers))

    def services_of(self, incident: Incident) -> list[str]:
        """The services that an incident is about; none if it is about the monitoring."""
        if incident.category in ("monitoring", "fire_drill"):
            return []
        if "service" in incident.scope:
            return [incident.scope["service"]]
        operations = incident.blast_radius.operations
        found = set()
        for table in incident.blast_radius.tables or (incident.scope.get("table", ""),):
            is_checked = operations == ("check",) or ("check" in operations and table in self.numbers)
            found.add(service_of(table, "check" if is_checked else "") or self.store)
        return sorted(found)
