"""Check that each name or pattern in the scope of a new silence or maintenance window matches something (shell).

A misspelt name would be accepted and mute nothing, so the work would page. The commands and the console both ask for
this check.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase

from cfa.api.part_routes import PartsApi
from cfa.engine.engine import Engine
from cfa.incidents.incident import with_service_as_resource
from cfa.incidents.silence import patterns_in
from cfa.state.database import EngineDatabase
from fivenines_core.io.responses import RequestRejected
from fivenines_core.model.formatting import list_first
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.resources import service_of
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.scope import Scope

MAX_NAMES_SHOWN = 20
MAX_TABLES = 1000
ALWAYS_LISTED = ("service", "endpoint", "table")
"""The scope keys of which every name is known once there are probe results, even if there is none."""


@dataclass
class NameCheck:
    """Looks names up in the configuration, the status, the counts of requests and the incidents."""

    engine: Engine
    database: EngineDatabase
    status: Callable[[], Status]
    parts: PartsApi
    tables_like: Callable[[str], Awaitable[set[str]]] | None = None
    """Returns the given table if it has counters, and otherwise up to ``MAX_TABLES`` of those that have."""

    async def check(self, scope: Mapping[str, str]) -> list[str]:
        """Raise :class:`RequestRejected` if a pattern matches nothing. Return a warning for each that may not."""
        known = self._known_names()
        patterns = [(key, pattern) for key, value in scope.items() for pattern in patterns_in(key, value)]
        warnings = []
        for key, pattern in patterns:
            if _matches_any(pattern, known.get(key, ())):
                continue
            counted = await self._names_with_counts(key, pattern)
            if _matches_any(pattern, counted or ()) or _matches_any(pattern, await self._names_in_incidents(key)):
                continue
            noun = "part" if key == "table" and service_of(pattern) else key
            # The lists of names need not have an address that is given as an IP address.
            is_address = key == "router" and any(sign in pattern for sign in ".:")
            if counted is not None and (key in known or counted) and not is_address:
                raise RequestRejected(422, "unknown_name", _refusal(noun, pattern, counted | known.get(key, set())))
            warnings.append(f"fivenines cannot confirm that {noun} {pattern!r} exists. Check the spelling.")
        return warnings

    def _known_names(self) -> dict[str, set[str]]:
        """Return the names for each scope key. A key is absent if nothing is known about its names."""
        status, inventory = self.status(), self.engine.config.inventory
        scopes = [{"region": status.region}, *(row.scope for row in status.availability)]
        scopes += [{"zone": cell.zone, "endpoint": cell.check, "operation": cell.operation} for cell in status.matrix]
        scopes += [{"zone": target.zone, target.role: target.target} for target in status.targets]
        scopes += [{"zone": name} for name in inventory.locations]
        scopes += [{"service": name} for name in inventory.services]
        scopes += [{"endpoint": name} for service in inventory.services.values() for name in service.checks]
        scopes += [{"endpoint": name} for name in inventory.endpoints]
        known: dict[str, set[str]] = defaultdict(set, {key: set() for key in ALWAYS_LISTED if status.matrix})
        for scope in scopes:
            for key, name in with_service_as_resource(Scope(scope)).items():
                if name:
                    known[key].add(name)
        if "zone" in known:  # these two keys name the zone from which a failure was seen
            known |= {"observer_zone": known["zone"], "from": known["zone"]}
        return dict(known)

    async def _names_with_counts(self, key: str, pattern: str) -> set[str] | None:
        """Return the parts or tables whose requests are counted, or None if they cannot all be listed."""
        if key != "table" or self.tables_like is None:
            return set()
        if part := self.parts.part_named(pattern):
            ranking = await self.parts.live_parts(part.service).ranking()
            return {f"{part.service}/{line.part}" for line in ranking.lines} if ranking else None
        tables = await self.tables_like(pattern)
        return tables if len(tables) < MAX_TABLES else None

    async def _names_in_incidents(self, key: str) -> set[str]:
        """Return what has failed, now or in the past. It can always be muted, even if no list has it yet."""
        incidents = [*self.engine.evaluator.incidents(), *await self.database.run(self.database.incidents, 0.0)]
        affected = [each for incident in incidents for each in incident.affected]
        scopes = [incident.scope for incident in incidents]
        scopes += [scope for each in affected for scope in (each.scope, *each.failure_scopes)]
        return {scope[key] for scope in scopes if key in scope}


def _matches_any(pattern: str, names: Collection[str]) -> bool:
    return any(fnmatchcase(name, pattern) for name in names)


def _refusal(noun: str, pattern: str, names: Collection[str]) -> str:
    close = similar_names(pattern, names)
    hint = f"Did you mean {close[0]}? " if close else ""
    if remedy := unknown_name_remedy(pattern):
        hint += f"{remedy.capitalize()}. "
    return f"No {noun} is called {pattern!r}. {hint}There are: {list_first(sorted(names), MAX_NAMES_SHOWN) or 'none'}."
