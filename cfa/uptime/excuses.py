"""List the excuses: the reasons for which some downtime does not count against an uptime (pure).

Planned work is a maintenance window that an operator added with ``--exclude``. An exclusion is made afterwards: of an
incident, or of a time in the ledger. A window usually has a copy among the ledger's exclusions, and the two must not be
listed twice.
"""

import glob
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from math import ceil

import msgspec

from cfa.incidents.maintenance import MaintenanceWindow
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.model.renames import Renames
from fivenines_core.wire.exclusion import IncidentExclusion, LedgerExclusion
from fivenines_core.wire.part import Part, parse_name, parse_part

SAME_START_SECONDS = 60.0
"""A window and its copy in the ledger start less than this far apart."""
_ALL_CHECKS = {("vantage", "canary"), ("operation", "check")}
"""The conditions of an exclusion that every check meets, and that therefore do not narrow its scope."""


class ExclusionNote(msgspec.Struct, frozen=True, kw_only=True):
    """The author and the reasons of an exclusion, and the ``part`` to which it is limited."""

    by: str
    reason: str
    public_reason: str = ""
    part: Part | None = None


class Excuse(msgspec.Struct, frozen=True):
    """A time in which the failures within ``scope``, such as ``{"service": "db-*"}``, do not count.

    ``exclusion`` is the id of the window's copy in the ledger, if there is one.

    ``needs`` maps each dependent service to the services under maintenance that it needs. With ``{"shop": ["db"]}``,
    shop's downtime is planned too, but only while db is down. :mod:`cfa.uptime.calculator` applies this.
    """

    start: float
    end: float
    scope: dict[str, str]
    exclusion: int | None = None
    needs: dict[str, list[str]] = {}
    note: ExclusionNote | None = None
    """Who made the exclusion, and why. It is None for planned work."""
    incident: str | None = None
    """If it is set, only that incident's outages are excused."""

    @property
    def is_for_everything(self) -> bool:
        """True if it covers every failure of its time."""
        return not self.scope and self.incident is None

    @property
    def is_planned_work(self) -> bool:
        """False for an exclusion."""
        return self.note is None

    @property
    def names_parts(self) -> bool:
        """True if it is limited to some tenants or routes, which a scope names under the key ``table``."""
        return "table" in self.scope


def excluded_windows(windows: Iterable[MaintenanceWindow], region: str) -> list[Excuse]:
    """Return the maintenance windows that were added with ``--exclude`` and apply to this region."""
    works = []
    pieces = [piece for window in windows for piece in window.pieces()]
    for piece in pieces:
        mute = piece.mute
        # The API takes ``exclusion`` without ``exclude``, and the window then counts as excluded too.
        is_excluded = mute.exclude or mute.exclusion is not None
        scope = dict(mute.scope)
        region_pattern = scope.pop("region", "*")
        if is_excluded and fnmatchcase(region, region_pattern):
            works.append(Excuse(piece.start, piece.end, scope, mute.exclusion, mute.needs))
    return works


def excused_times(
    windows: Sequence[Excuse], exclusions: Iterable[LedgerExclusion], renames: Renames, at: float
) -> list[Excuse]:
    """Return the planned work and the ledger's exclusions up to ``at``, in whole seconds.

    If an exclusion is the copy of a window, only the window is listed, because its times are more exact. If an operator
    has undone that exclusion, neither is listed.
    """
    works = list(windows)
    for exclusion in exclusions:
        own_windows = [window for window in windows if _belong_together(window, exclusion)]
        is_undone = not exclusion.in_force
        if is_undone:
            works = [work for work in works if work not in own_windows]
        elif not own_windows:
            part = _part_named(exclusion.where.get("table", ""), renames)
            note = ExclusionNote(by=exclusion.who, reason=exclusion.reason, part=part)
            works.append(Excuse(exclusion.start, exclusion.end, _scope_of(exclusion.where, renames), note=note))
    return [
        Excuse(round(work.start), round(min(work.end, at)), work.scope, needs=work.needs, note=work.note)
        for work in works
        if work.start < at
    ]


def excused_incident(exclusion: IncidentExclusion, renames: Renames) -> Excuse:
    """Return the excuse for an excluded incident or outage. It covers its downtime until the exclusion was made."""
    name = exclusion.service or ""
    note = ExclusionNote(
        by=exclusion.by, reason=exclusion.reason, public_reason=exclusion.public_reason, part=_part_named(name, renames)
    )
    scope = _scope_of({"table": name}, renames)
    # An outage without an incident has an id that holds its start and end. An incident's times are looked up later.
    if outage := parse_outage_id(exclusion.incident):
        return Excuse(outage.start, min(outage.end, ceil(exclusion.at)), scope, note=note)
    return Excuse(0, ceil(exclusion.at), scope, note=note, incident=exclusion.incident)


def _part_named(name: str, renames: Renames) -> Part | None:
    """Return the part that an exclusion names, under its service's current name, or None if it names no part."""
    part = parse_part(name)
    return renames.of(part) if part else None


def _belong_together(window: Excuse, exclusion: LedgerExclusion) -> bool:
    # Each collector numbers its own exclusions, so two exclusions may have the same id. The start tells them apart.
    return window.exclusion == exclusion.id and abs(window.start - exclusion.start) < SAME_START_SECONDS


def _scope_of(where: Mapping[str, str], renames: Renames) -> dict[str, str]:
    """Return an exclusion's conditions as a scope of glob patterns, with the service under its current name.

    For the counts of checks, the ledger stores the service's name in the field ``table``.
    """
    narrowing_conditions = where.items() - _ALL_CHECKS
    scope = dict(narrowing_conditions)
    resource = scope.pop("table", "")
    about = renames.of(parse_name(resource or scope.get("service", "")))
    if about.service:
        scope["service"] = about.service
    if isinstance(about, Part):
        scope["table"] = str(about)
    return {key: glob.escape(value) for key, value in scope.items()}
