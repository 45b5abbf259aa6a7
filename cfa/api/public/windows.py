"""Decide which maintenance windows concern the services and parts of one status page, and which it announces (pure).

A *mute* is the maintenance as an operator has entered it, and a *window* is one occurrence of it. All windows of a mute
have the same ``number``. If a team's services change during its window, the window is divided there into *pieces*.
"""

from collections import defaultdict
from collections.abc import Sequence
from fnmatch import fnmatchcase
from functools import cached_property

from cfa.api.public.entries import maintenance_entry
from cfa.api.public.impact import followed_spans
from cfa.api.public.situation import StatusSituation
from cfa.incidents.followers import needs_under
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import MaintenanceWindow
from cfa.incidents.silence import Mute, matches
from fivenines_core.model.spans import Span
from fivenines_core.model.status_page import MAIN_PAGE
from fivenines_core.wire import public_status as public
from fivenines_core.wire.part import ServiceOrPart, WholeService

MAX_PAST_WINDOWS = 20


class PageWindows:
    """The maintenance of the page that has this name, and shows the services and parts in ``names``."""

    def __init__(self, situation: StatusSituation, page: str, names: Sequence[ServiceOrPart]) -> None:
        self._situation = situation
        self._config = situation.config
        self._page = page
        self._names = names
        self._names_by_mute: dict[tuple[int, int], list[ServiceOrPart]] = {}
        self._followers: dict[tuple[int, float], set[ServiceOrPart]] = defaultdict(set)
        """The services that failed because they need one under a window, by the window's number and start."""

    @cached_property
    def started(self) -> dict[ServiceOrPart, list[MaintenanceWindow]]:
        """The pieces of windows that have started, for each name whose failures they may explain."""
        started: dict[ServiceOrPart, list[MaintenanceWindow]] = defaultdict(list)
        for piece in self._situation.window_pieces:
            if piece.has_started(self._situation.at):
                for name in self._names_in(piece):
                    started[name].append(piece)
        return started

    def maintained_times(self, name: ServiceOrPart) -> list[Span]:
        """Return the times so far of the work on a service or part, except work that is only for a tenant to know of."""
        windows = self.started[name]
        if self._config.has_customer_pages and name.service != self._situation.store_name:
            windows = [window for window in windows if _includes_all_of(window.mute, name)]
        return [(window.start, min(window.end, self._situation.at)) for window in windows]

    def _names_in(self, window: MaintenanceWindow) -> list[ServiceOrPart]:
        """Return :meth:`_names_under` the window's mute, computed only once for all its repetitions."""
        key = (window.number, window.mute.revision)
        if key not in self._names_by_mute:
            self._names_by_mute[key] = self._names_under(window.mute)
        return self._names_by_mute[key]

    def _names_under(self, mute: Mute) -> list[ServiceOrPart]:
        """Return the names that the work may affect. Work on a zone may affect all."""
        scope = self._situation.evaluator.triage.expand_scope(mute.scope)
        if not fnmatchcase(self._config.region, scope["region"]):
            return []
        # Work on one tenant may affect the line of its whole service, but not the line of another tenant.
        names = [name for name in self._names if isinstance(name, WholeService) or _includes_all_of(mute, name)]
        if "service" not in scope:
            return names
        # The store's line stands for the tables that belong to no service, so not even the pattern ``*`` includes it.
        without_store = (name for name in names if name.service != self._situation.store_name)
        return [name for name in without_store if matches("service", scope["service"], name.service)]

    def follow(self, incident: Incident, name: ServiceOrPart) -> list[Span]:
        """Return the times of a failure that maintenance on a needed service explains.

        This also adds ``name`` to the services that the window is announced for, so call it before :meth:`entries`.
        """
        service = name.service
        start = incident.episodes[0].first_failure_at
        end = incident.closed_at or self._situation.at
        followed: list[Span] = []
        for window in self._situation.window_pieces:
            if not window.has_started(end) or window.end <= start:
                continue
            needs = self._needs_under(window.mute, service)
            down = self._situation.calculator.down_spans(needs, window.start, window.end)
            if needs and (spans := followed_spans(incident, service, window, down)):
                self._followers[window.number, window.start].add(name)
                followed += spans
        return followed

    def _needs_under(self, mute: Mute, service: str) -> list[str]:
        return needs_under(mute, service, self._config.inventory, self._config.region)

    # --- Announcements ---

    def announces(self, mute: Mute) -> bool:
        """Return whether the page announces a window before anything has failed."""
        return bool(self._announced_names(mute)) or self._is_announced_as_infrastructure(mute)

    def _is_infrastructure(self, mute: Mute) -> bool:
        """Return whether the work is on something other than services, such as a zone."""
        return "service" not in self._situation.evaluator.triage.expand_scope(mute.scope)

    def _is_announced_as_infrastructure(self, mute: Mute) -> bool:
        """Return whether the page announces the work without naming a service.

        The scope's key ``table`` may name a tenant, so only the main page announces such work.
        """
        is_in_region = fnmatchcase(self._config.region, mute.scope.get("region", "*"))
        may_name_a_tenant = "table" in mute.scope and self._page != MAIN_PAGE
        return is_in_region and self._is_infrastructure(mute) and not may_name_a_tenant

    def _announced_names(self, mute: Mute) -> list[ServiceOrPart]:
        if self._is_infrastructure(mute):
            return []
        names = self._names_under(mute)
        if self._config.has_customer_pages:
            # Work on one tenant is for that tenant's page, and not for those who see the whole service.
            names = [name for name in names if _includes_all_of(mute, name)]
        # Work with a message for the public is also announced for the services that need the one being worked on.
        if mute.public_message:
            names += [name for name in self._names if self._needs_under(mute, name.service)]
        return names

    def entries(self) -> tuple[public.Maintenance, ...]:
        """Return the current and future windows, and then recent ones: only the latest of each repeating series."""
        at = self._situation.at
        current = [self._entry(window) for window in self._situation.windows if not window.is_over(at)]
        over = [window for window in self._situation.windows if window.is_over(at)]
        past: dict[int, public.Maintenance] = {}
        for window in sorted(over, key=lambda each: (-each.end, -each.start)):
            is_wanted = window.number not in past and len(past) < MAX_PAST_WINDOWS
            if is_wanted and (entry := self._entry(window)):
                past[window.number] = entry
        return (*filter(None, current), *past.values())

    def _entry(self, window: MaintenanceWindow) -> public.Maintenance | None:
        at = self._situation.at
        # The window of a team or group names the present services while it lasts, and afterwards all that it has covered.
        pieces = window.pieces() if window.is_over(at) else window.pieces()[-1:]
        names: list[ServiceOrPart] = []
        for piece in pieces:
            names += self._announced_names(piece.mute)
            names += sorted(self._followers.get((piece.number, piece.start), ()), key=str)
        if not names and not self._is_announced_as_infrastructure(window.mute):
            return None
        return maintenance_entry(window, list(dict.fromkeys(map(str, names))), at, self._config.region)


def _includes_all_of(mute: Mute, name: ServiceOrPart) -> bool:
    """Return whether the work covers all of the service or part ``name``. A scope names parts under ``table``."""
    pattern = mute.scope.get("table", "*")
    return matches("table", pattern, str(name)) or matches("table", pattern, name.service)
