"""Define silences and maintenance windows (together "mutes"), and decide which incidents they cover (pure).

A mute covers an incident only if the incident's entire scope lies inside the mute's. ``zone=az1`` covers zone az1,
endpoint fips in az1 and an address in az1, but not the region or endpoint fips in all zones.

A mute suppresses only notifications; measuring and recording continue. An incident that spreads beyond the muted scope
notifies at once.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from math import inf
from typing import Literal, Self

from cfa.incidents.incident import with_service_as_resource
from cfa.incidents.recurrence import DAYS_APART, Repeat, start_after
from fivenines_core.model.part_scopes import parts_in, split_patterns
from fivenines_core.model.resources import service_of
from fivenines_core.wire.incident import SEVERITY_ORDER, AffectedService, Severity
from fivenines_core.wire.marks import MuteScope, ServiceName, Timestamp
from fivenines_core.wire.scope import Scope

MuteKind = Literal["silence", "maintenance"]

SCOPE_KEYS: tuple[str, ...] = (
    "region",
    "service",
    "zone",
    "endpoint",
    "router",
    "from",
    "node",
    "version",
    "table",
    "group",
    "partition",
    "operation",
    "observer",
    "observer_zone",
)
"""The keys of an incident's scope (``docs/reference/api.md``). Any other key could never match, and is rejected."""

REDUNDANT_KEYS: tuple[str, ...] = ("zone", "router", "node")
"""The scope keys of redundant components, whose maintenance reduces redundancy for the rest."""

MAINTAINED_KEYS: tuple[str, ...] = ("service", *REDUNDANT_KEYS)
"""The scope keys of things that can be taken out of service for maintenance."""

MAX_DURATION_SECONDS = 30 * 86_400.0
MAX_AHEAD_SECONDS = 90 * 86_400.0
KEPT_AFTER_SECONDS = 86_400.0
"""The time for which an ended mute is still listed; the action journal keeps it longer."""
A_MOMENT_SECONDS = 0.001
"""How far past a window's end to look for the next one, so that rounding cannot find the same one again."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EndedOccurrence:
    """One window of a series that an operator has ended early. It is cancelled if that was before its start."""

    starts_at: Timestamp
    ended_at: Timestamp


@dataclass(frozen=True, slots=True, kw_only=True)
class Mute:
    """A silence or a maintenance window, active during ``[starts_at, ends_at)`` unless it is ended early."""

    id: str
    kind: MuteKind
    scope: MuteScope
    """Shell patterns (``*``, ``?``) by scope key. Commas separate several services or parts. Empty means everything."""
    operations: tuple[str, ...] = ()
    """If set, it covers only incidents that affect no other operations than these (``read``, ``write``)."""
    severity: Severity = "page"
    """The highest severity that it mutes."""
    starts_at: Timestamp
    ends_at: Timestamp
    author: str
    comment: str = ""
    """A private remark. Customers see only the ``public_message``."""
    exclude: bool = False
    """True if the downtime in the window does not count."""
    exclusion: int | None = None
    """The id of the exclusion in the collector's database, which takes the window's probes out of the counts too."""
    expired_at: Timestamp | None = None
    """When it was ended early, if it was."""
    expired_by: str | None = None
    repeat: Repeat | None = None
    """If set, the start and end are those of the first window. It recurs at that local time until the mute is ended."""
    time_zone: str | None = None
    public_message: str = ""
    needs: dict[str, list[str]] = field(default_factory=dict)
    """For a window with ``exclude``: maps each dependent service to the services under maintenance that it needs.

    ``{"shop": ["db"]}`` says that shop's downtime is excluded too while db is down. This is copied from the
    configuration when the window is added or revised, so that a later change of ``needs`` alters no past figure.
    """
    teams: dict[str, list[ServiceName]] = field(default_factory=dict)
    """For a mute that was added with ``team``: the services of each team. ``scope`` lists the same services."""
    groups: dict[str, list[ServiceName]] = field(default_factory=dict)
    """Likewise for a mute that was added with ``group``: the services of each group, by its title."""
    ended_occurrences: tuple[EndedOccurrence, ...] = ()
    revision: int = 0
    """How often it has been changed, to follow its members (:mod:`cfa.incidents.team_mutes`) or to end an occurrence."""

    @property
    def members(self) -> list[str]:
        """The services of its teams or groups."""
        return [name for names in (self.teams | self.groups).values() for name in names]

    @property
    def over_at(self) -> float:
        """The time at which it ends or was ended; infinite for a repeating window that has not been ended."""
        planned_end = inf if self.repeat else self.ends_at
        if self.expired_at is None:
            return planned_end
        return min(planned_end, self.expired_at)

    def window(self, at: float) -> Self:
        """Return this mute with the times of the window that contains ``at``, or else of the next one."""
        if self.repeat is None:
            return self
        window = self.planned_window(at)
        while window.occurrence_ends_at <= max(at, window.starts_at):  # it is over, or cancelled
            window = self.planned_window(window.ends_at + A_MOMENT_SECONDS)
        return replace(window, ends_at=window.occurrence_ends_at)

    @property
    def occurrence_ends_at(self) -> float:
        """The end of the window that begins at ``starts_at``: the time at which it was ended, or else ``ends_at``."""
        ends = [each.ended_at for each in self.ended_occurrences if abs(each.starts_at - self.starts_at) < 1]
        return min([self.ends_at, *ends])

    def planned_window(self, at: float) -> Self:
        """Return what :meth:`window` would if no occurrence had been ended."""
        if self.repeat is None:
            return self
        seconds = self.ends_at - self.starts_at
        # A window that began more than its own length ago is over, so the wanted one is the first to begin after that.
        start = start_after(self.starts_at, self.repeat, self.time_zone or "UTC", at - seconds)
        return replace(self, starts_at=start, ends_at=start + seconds)

    def is_planned(self, at: float) -> bool:
        """Return whether the mute starts in the future or repeats, so that its times were chosen by the calendar."""
        return self.starts_at > at or self.over_at == inf

    def is_active(self, at: float) -> bool:
        """Return whether the mute is active at ``at``."""
        # ``window`` skips the windows of a repeating mute that are over, so only the window's start needs checking.
        return self.window(at).starts_at <= at < self.over_at

    @property
    def reduces_redundancy(self) -> bool:
        """True for maintenance of a zone, address or node. Services do not count: none is a fallback for another."""
        return self.kind == "maintenance" and not set(self.scope).isdisjoint(REDUNDANT_KEYS)

    def covers(self, full_scope: Mapping[str, str]) -> bool:
        """Return whether a scope, expanded by :func:`expand_scope`, lies inside this mute's scope."""
        return lies_inside(full_scope, self.scope.items())

    def applies_to(self, severity: Severity, operations: Collection[str], full_scope: Mapping[str, str]) -> bool:
        """Return whether this mute covers an incident's severity, operations and entire scope."""
        if SEVERITY_ORDER.index(severity) > SEVERITY_ORDER.index(self.severity):
            return False
        if self.operations and not set(operations) <= set(self.operations):
            return False
        return self.covers(full_scope)


type ExpandScope = Callable[[Mapping[str, str]], Mapping[str, str]]
"""A function that adds the enclosing scopes to a scope, as :func:`expand_scope` does."""


def active_mutes(mutes: Mapping[str, Mute], at: float) -> list[Mute]:
    """Return the mutes that are active at ``at``, each with the times of its current window."""
    return [mute.window(at) for mute in mutes.values() if mute.is_active(at)]


def ids_covering(
    mutes: Sequence[Mute],
    scope: Mapping[str, str],
    severity: Severity,
    operations: Collection[str],
    expand: ExpandScope,
) -> list[str]:
    """Return the ids of the mutes that cover an incident with this scope, severity and operations."""
    if not mutes:
        return []  # expanding a scope takes time, and usually nothing is muted
    full_scope = expand(scope)
    return [mute.id for mute in mutes if mute.applies_to(severity, operations, full_scope)]


def ids_covering_affected(
    mutes: Sequence[Mute], affected: AffectedService, severity: Severity, expand: ExpandScope
) -> list[str]:
    """Return the ids of the mutes that cover one service in an incident, or that together cover each of its failures."""

    def covering(scope: Scope) -> list[str]:
        # A check counts as a read.
        return ids_covering(mutes, scope.within(service=affected.service), severity, ("read",), expand)

    if not mutes:
        return []
    if ids_covering_all := covering(affected.scope):
        return ids_covering_all
    # No single mute covers all that fails. Two tenants that fail may still have a silence each.
    ids_by_failure = [covering(scope) for scope in affected.failure_scopes]
    if not all(ids_by_failure):
        return []
    return sorted({mute_id for ids in ids_by_failure for mute_id in ids})


def patterns_in(key: str, value: str) -> list[str]:
    """Return the patterns in one value of a mute's scope. Commas outside brackets separate services or parts.

    A part, such as ``api/acme``, is given under the key ``table``.
    """
    if key == "service":
        return split_patterns(value)
    if key == "table":
        return parts_in(value) or [value]
    return [value]


def matches(key: str, value: str, name: str) -> bool:
    """Return whether one value of a mute's scope matches a name."""
    # The unsplit value is tried as a pattern too, because a service that is not configured under ``services`` may have
    # a comma in its name.
    return any(fnmatchcase(name, pattern) for pattern in (value, *patterns_in(key, value)))


def lies_inside(scope: Mapping[str, str], patterns: Iterable[tuple[str, str]]) -> bool:
    """Return whether a scope has every key of the ``patterns``, with a value that matches."""
    return all(key in scope and matches(key, pattern, scope[key]) for key, pattern in patterns)


def expand_scope(
    scope: Mapping[str, str], region: str, zones: Mapping[str, str], services: Mapping[str, str] = frozendict()
) -> Scope:
    """Return a scope with its enclosing scopes added, such as an address's zone or a check's service.

    ``zones`` maps components to their zone, and ``services`` maps checks and addresses to the only service that uses
    them. A failure seen only by one zone's canaries (the probing machines, or *observers*) also lies in that zone.
    """
    scope = Scope(scope)
    full_scope = scope.within(region=region)
    if service := services.get(scope.check) or services.get(scope.address) or service_of(scope.resource):
        full_scope = scope.within(region=region, service=service)
    # A mute may name a service as table=NAME too.
    full_scope = with_service_as_resource(full_scope)
    for key in ("router", "node", "observer"):
        if key in scope and scope[key] in zones:
            full_scope.setdefault("zone", zones[scope[key]])
    if scope.location:
        full_scope.setdefault("zone", scope.location)
    return full_scope


def validate_mute(mute: Mute, at: float) -> str | None:
    """Return an error message if a new mute is invalid, or None."""
    if unknown := sorted(set(mute.scope) - set(SCOPE_KEYS)):
        return f"{', '.join(unknown)}: no scope has this key; there are {', '.join(SCOPE_KEYS)}"
    if "partition" in mute.scope and "table" not in mute.scope:
        return "a partition is named together with its table: table=orders, partition=3"
    if mute.kind == "maintenance" and not set(mute.scope) & set(MAINTAINED_KEYS):
        return f"maintenance is of a {', '.join(MAINTAINED_KEYS[:-1])} or {MAINTAINED_KEYS[-1]}; for the rest use a silence"
    if mute.kind == "silence" and (mute.public_message or mute.exclude):
        return "a silence is neither announced nor excluded; use a maintenance window for public_message or exclude"
    if unknown := sorted(set(mute.operations) - {"read", "write"}):
        return f"{', '.join(unknown)}: operations are read and write"
    return _validate_repeat(mute, at) or _validate_span(mute, at)


def _validate_repeat(mute: Mute, at: float) -> str | None:
    if mute.repeat is None:
        return None
    if mute.kind != "maintenance":
        return "only maintenance repeats; a silence has an end"
    if mute.ends_at - mute.starts_at >= DAYS_APART[mute.repeat] * 86_400:
        return "a window must end before the next begins: give the end of the first window, not of the last"
    if mute.revision == 0 and mute.starts_at < at - MAX_AHEAD_SECONDS:
        return f"the first window may lie at most {MAX_AHEAD_SECONDS / 86_400:.0f} days back"
    return None


def _validate_span(mute: Mute, at: float) -> str | None:
    if mute.ends_at <= mute.starts_at or mute.over_at <= at:
        return "it would be over already: the end must lie ahead, and after the start"
    if mute.ends_at - mute.starts_at > MAX_DURATION_SECONDS:
        return f"a silence or window may last at most {MAX_DURATION_SECONDS / 86_400:.0f} days"
    if mute.starts_at > at + MAX_AHEAD_SECONDS:
        return f"it may start at most {MAX_AHEAD_SECONDS / 86_400:.0f} days ahead"
    return None
