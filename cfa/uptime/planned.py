"""List the planned work, whose downtime does not count against a service's uptime (pure).

Planned work has two sources. One is a maintenance *window* that an operator added with ``--exclude``. The other is an
*exclusion*: a time that was taken out of the figures in the ledger, the collector's database of counts. A window
usually has an exclusion as its copy in the ledger, and the two must not be listed twice.
"""

import glob
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase

import msgspec

from cfa.incidents.maintenance import Window
from cfa.incidents.silence import matches
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span, union
from fivenines_core.model.subject import owner_of, service_of, with_owner
from fivenines_core.wire.exclusion import LedgerExclusion

_SAME_START_SECONDS = 60.0
"""A window and its copy in the ledger start less than this far apart."""
_ALL_CHECKS = {("vantage", "canary"), ("operation", "check")}
"""The conditions of an exclusion that every check meets, and that therefore do not narrow its scope."""


class PlannedWork(msgspec.Struct, frozen=True):
    """A time in which the failures within ``scope``, such as ``{"service": "db-*"}``, are planned.

    ``exclusion`` is the id of the window's copy in the ledger, if there is one.

    ``needs`` maps each dependent service to the services under maintenance that it needs. With ``{"shop": ["db"]}``,
    shop's downtime is planned too, but only while db is down. :mod:`cfa.uptime.book` applies this.
    """

    start: float
    end: float
    scope: dict[str, str]
    exclusion: int | None = None
    needs: dict[str, list[str]] = {}

    def covers(self, scope: Mapping[str, str]) -> bool:
        """Return whether the ``scope`` of a failure lies inside the scope of this work."""
        return all(key in scope and matches(key, pattern, scope[key]) for key, pattern in self.scope.items())


def excluded_windows(windows: Iterable[Window], region: str) -> list[PlannedWork]:
    """Return the maintenance windows that were added with ``--exclude`` and apply to this region."""
    works = []
    pieces = [piece for window in windows for piece in window.pieces()]
    for piece in pieces:
        mute = piece.mute
        # A window of an older release has only its exclusion to show that it was added with --exclude.
        is_excluded = mute.exclude or mute.exclusion is not None
        scope = dict(mute.scope)
        region_pattern = scope.pop("region", "*")
        if is_excluded and fnmatchcase(region, region_pattern):
            works.append(PlannedWork(piece.start, piece.end, scope, mute.exclusion, mute.needs))
    return works


def planned_work(
    windows: Sequence[PlannedWork], exclusions: Iterable[LedgerExclusion], renames: Renames, at: float
) -> list[PlannedWork]:
    """Return all planned work up to ``at``, in whole seconds.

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
            works.append(PlannedWork(exclusion.start, exclusion.end, _scope_of(exclusion, renames)))
    return [
        PlannedWork(round(work.start), round(min(work.end, at)), work.scope, needs=work.needs)
        for work in works
        if work.start < at
    ]


def excluded_spans(exclusions: Iterable[LedgerExclusion], renames: Renames, service: str) -> list[Span]:
    """Return the times of the exclusions that may apply to some of a service's real requests."""
    spans = []
    for exclusion in exclusions:
        scope = _scope_of(exclusion, renames)
        is_of_one_check = "endpoint" in scope
        if exclusion.in_force and not is_of_one_check and matches("service", scope.get("service", "*"), service):
            spans.append((exclusion.start, exclusion.end))
    return union(spans)


def _belong_together(window: PlannedWork, exclusion: LedgerExclusion) -> bool:
    # Each collector numbers its own exclusions, so two exclusions may have the same id. The start tells them apart.
    return window.exclusion == exclusion.id and abs(window.start - exclusion.start) < _SAME_START_SECONDS


def _scope_of(exclusion: LedgerExclusion, renames: Renames) -> dict[str, str]:
    """Return an exclusion's conditions as a scope of glob patterns, with the service under its current name.

    For the counts of checks, the ledger stores the service's name in the field ``table``.
    """
    narrowing_conditions = exclusion.where.items() - _ALL_CHECKS
    scope = dict(narrowing_conditions)
    table = scope.pop("table", "")
    service = owner_of(table) or scope.get("service")
    if service:
        scope["service"] = renames.name(service)
    is_one_part = service_of(table) is not None
    if is_one_part:
        scope["table"] = with_owner(table, scope["service"])
    return {key: glob.escape(value) for key, value in scope.items()}
