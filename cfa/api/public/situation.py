"""Gather what all status pages of one moment have in common, so that each further page costs little (pure)."""

from collections import defaultdict
from collections.abc import Collection
from math import ceil

from cfa.api.public.days import calendar_until
from cfa.api.public.impact import affects_customers
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import MaintenanceLog
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_calculator import PartCalculator
from fivenines_core.wire.part import Part


def may_be_listed(incident: Incident) -> bool:
    """Return whether the status pages need to know about an incident."""
    is_published = any(entry.event == "published" for entry in incident.timeline)
    return affects_customers(incident) or is_published


class StatusSituation:
    """The services, incidents and maintenance at the time of the ``calculator``. All of it is private.

    ``part_counts`` is None if the ledger has not been read, and parts then have no figures. ``counted_at`` and
    ``parts_counted_at`` are the times of the calculator's counts and of the parts', if there are any.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        incidents: Collection[Incident],
        calculator: UptimeCalculator,
        *,
        maintenance: MaintenanceLog,
        part_counts: PartCounts | None,
        counted_at: float | None = None,
        parts_counted_at: float | None = None,
    ) -> None:
        self.at = calculator.at
        self.evaluator = evaluator
        self.config = evaluator.config
        self.store_name = catalogue.store
        self.calculator = calculator
        self.part_counts = part_counts
        self.counted_at = counted_at
        self.parts_counted_at = parts_counted_at
        self.calendar = calendar_until(self.at, self.config.inventory.time_zone)
        self.notices = list(maintenance.notices.values())
        self.windows = maintenance.windows(self.calendar.midnights[0], self.at)
        self.window_pieces = [piece for window in self.windows for piece in window.pieces()]
        """The windows, divided wherever their team's services have changed."""

        self.incidents = {incident.id: incident for incident in incidents}
        self.incidents_of: dict[str, list[Incident]] = defaultdict(list)
        for incident in incidents:
            for service in catalogue.services_of(incident):
                self.incidents_of[service].append(incident)

        harmful = [incident for incident in incidents if incident.state == "open" and affects_customers(incident)]
        self.board = build_board(evaluator, catalogue, harmful, self.at, calculator)
        self.numbers = {self.board.names[number]: number for number in self.board.order}
        """The number of each service on the board, the worst first."""
        self._slowness_of = evaluator.alerts.slow.current
        self._part_calculators: dict[str, PartCalculator] = {}

    def configured_services(self) -> list[str]:
        """Return the services that an operator has named, the worst first. Discovered ones are not among them."""
        named = (name for name, number in self.numbers.items() if self.board.is_configured(number))
        return [name for name in named if self.config.inventory.is_public_by_default(name)]

    def is_slow(self, part: Part) -> bool:
        """Return whether a part's own responses are slow, or those to its service's checks."""
        report = self._slowness_of(part.service)
        return report is not None and ("checks" in report.sources or part.name in report.where.parts)

    def parts_of(self, service: str) -> PartCalculator:
        """Return the parts of a configured service, for all days of the calendar."""
        if service not in self._part_calculators:
            counts = self.part_counts or PartCounts([service], self.config.inventory.renames)
            period = (self.calendar.midnights[0], ceil(self.at))
            self._part_calculators[service] = PartCalculator(self.calculator, counts, service, period)
        return self._part_calculators[service]
