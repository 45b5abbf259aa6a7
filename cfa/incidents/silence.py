"""Silences and maintenance windows: they mute what they explain, and nothing else (pure).

A mute explains an incident when the incident's *whole* scope lies inside the muted one: ``zone=az1`` explains zone az1,
endpoint fips in az1 and a router of az1; never the region, never endpoint fips everywhere. It mutes notifications only:
measuring, evidence and the record go on, and what grows beyond it is told at once.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from math import inf
from types import MappingProxyType
from typing import Literal, Self

from cfa.incidents.incident import SEVERITY_ORDER, Incident, Severity, both_spellings
from cfa.incidents.recurrence import DAYS_APART, Repeat, start_after
from fivenines_core.wire.series import service_of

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
"""The keys of an incident's scope (``docs/reference/api.md``); a mute with another would mute nothing, and is refused."""

REDUNDANT_KEYS: tuple[str, ...] = ("zone", "router", "node")
"""What others stand in for while it is under maintenance: the redundancy that is then spent."""

MAINTAINED_KEYS: tuple[str, ...] = ("service", *REDUNDANT_KEYS)
"""What is taken out of service for maintenance."""

LONGEST_SECONDS = 30 * 86_400.0
AHEAD_SECONDS = 90 * 86_400.0
KEPT_AFTER_SECONDS = 86_400.0
"""How long an ended mute is still listed here; the journal of actions keeps it for good."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Mute:
    """A silence or a maintenance window, in force in ``[starts_at, ends_at)`` unless ended before.

    ``scope``: patterns as a shell's (``*``, ``?``) by scope key; empty means everything. ``operations``: mutes only
    incidents that hurt no others (``read``, ``write``). ``severity``: mutes only up to this one.
    ``exclusion``: the number of the ledger's exclusion that was made together with a maintenance window.
    ``repeat``: that span is the first window, and comes again at the same time in ``time_zone`` until the mute is ended.
    """

    id: str
    kind: MuteKind
    scope: dict[str, str]
    operations: tuple[str, ...] = ()
    severity: Severity = "page"
    starts_at: float
    ends_at: float
    author: str
    comment: str = ""
    exclusion: int | None = None
    expired_at: float | None = None
    expired_by: str | None = None
    repeat: Repeat | None = None
    time_zone: str | None = None

    @property
    def over_at(self) -> float:
        """When it ends, or was ended."""
        return min(inf if self.repeat else self.ends_at, inf if self.expired_at is None else self.expired_at)

    def window(self, at: float) -> Self:
        """With the times of the window that holds ``at``, or else of the next one."""
        if self.repeat is None:
            return self
        seconds = self.ends_at - self.starts_at
        start = start_after(self.starts_at, self.repeat, self.time_zone or "UTC", at - seconds)
        return replace(self, starts_at=start, ends_at=start + seconds)

    def is_planned(self, at: float) -> bool:
        """Whether it has a window ahead, which stays where it is when a clock is corrected."""
        return self.starts_at > at or self.over_at == inf

    def in_force(self, at: float) -> bool:
        """Whether it mutes at ``at``."""
        return self.window(at).starts_at <= at < self.over_at

    @property
    def spends_redundancy(self) -> bool:
        """Whether a failure elsewhere finds less to fall back on; one service does not stand in for another."""
        return self.kind == "maintenance" and not set(self.scope).isdisjoint(REDUNDANT_KEYS)

    def covers(self, place: Mapping[str, str]) -> bool:
        """Whether a scope, with all that it lies in (:func:`widened`), lies inside this one."""
        return all(key in place and fnmatchcase(place[key], pattern) for key, pattern in self.scope.items())

    def explains(self, incident: Incident, place: Mapping[str, str]) -> bool:
        """Whether all of the incident is what this mute speaks of."""
        if SEVERITY_ORDER.index(incident.severity) > SEVERITY_ORDER.index(self.severity):
            return False
        if self.operations and not set(incident.operations) <= set(self.operations):
            return False
        return self.covers(place)


def widened(
    scope: Mapping[str, str], region: str, zones: Mapping[str, str], services: Mapping[str, str] = MappingProxyType({})
) -> dict[str, str]:
    """A scope with all that it lies in: ``{"router": "az1-router-1"}`` lies in zone az1, a check or an address in its service.

    ``zones`` says where components are, ``services`` whose alone a check or an address is. What is seen only by canaries of a zone lies in
    that zone too.
    """
    own = services.get(scope.get("endpoint", "")) or services.get(scope.get("router", ""))
    service = own or service_of(scope.get("table", ""), "")
    place = both_spellings({"region": region, **({"service": service} if service else {}), **scope})
    for key in ("router", "node", "observer"):
        if key in scope and scope[key] in zones:
            place.setdefault("zone", zones[scope[key]])
    if "observer_zone" in scope:
        place.setdefault("zone", scope["observer_zone"])
    return place


def problem_of(mute: Mute, at: float) -> str | None:
    """What is wrong with a new mute, or None."""
    if unknown := sorted(set(mute.scope) - set(SCOPE_KEYS)):
        return f"{', '.join(unknown)}: no scope has this key; there are {', '.join(SCOPE_KEYS)}"
    if "partition" in mute.scope and "table" not in mute.scope:
        return "a partition is named together with its table: table=orders, partition=3"
    if mute.kind == "maintenance" and not set(mute.scope) & set(MAINTAINED_KEYS):
        return f"maintenance is of a {', '.join(MAINTAINED_KEYS[:-1])} or {MAINTAINED_KEYS[-1]}; for the rest use a silence"
    if unknown := sorted(set(mute.operations) - {"read", "write"}):
        return f"{', '.join(unknown)}: operations are read and write"
    return _problem_of_repeating(mute, at) or _problem_of_span(mute, at)


def _problem_of_repeating(mute: Mute, at: float) -> str | None:
    if mute.repeat is None:
        return None
    if mute.kind != "maintenance":
        return "only maintenance repeats; a silence has an end"
    if mute.ends_at - mute.starts_at >= DAYS_APART[mute.repeat] * 86_400:
        return "a window must end before the next begins: give the end of the first window, not of the last"
    if mute.starts_at < at - AHEAD_SECONDS:
        return f"the first window may lie at most {AHEAD_SECONDS / 86_400:.0f} days back"
    return None


def _problem_of_span(mute: Mute, at: float) -> str | None:
    if mute.ends_at <= mute.starts_at or mute.over_at <= at:
        return "it would be over already: the end must lie ahead, and after the start"
    if mute.ends_at - mute.starts_at > LONGEST_SECONDS:
        return f"at most {LONGEST_SECONDS / 86_400:.0f} days; what is muted for longer is forgotten"
    if mute.starts_at > at + AHEAD_SECONDS:
        return f"it may start at most {AHEAD_SECONDS / 86_400:.0f} days ahead"
    return None
