"""List the planned work whose downtime does not count: excluded windows, and the ledger's exclusions (pure)."""

import glob
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase

import msgspec

from cfa.incidents.maintenance import Window
from cfa.incidents.silence import matches
from fivenines_core.model.renames import Renames
from fivenines_core.wire.exclusion import LedgerExclusion

_SAME_START_SECONDS = 60.0
_ALL_CHECKS = {("vantage", "canary"), ("operation", "check")}
"""The conditions of an exclusion that every check meets, and that therefore do not narrow its scope."""


class PlannedWork(msgspec.Struct, frozen=True):
    """A time in which failures within ``scope`` are planned. ``exclusion`` is a window's record in the ledger.

    ``needs`` maps other services to those within the scope whose downtime makes theirs planned too.
    """

    start: float
    end: float
    scope: dict[str, str]
    exclusion: int | None = None
    needs: dict[str, list[str]] = {}

    def covers(self, scope: Mapping[str, str]) -> bool:
        """Return whether a failure's scope lies inside its own."""
        return all(key in scope and matches(key, value, scope[key]) for key, value in self.scope.items())


def excluded_windows(windows: Iterable[Window], region: str) -> list[PlannedWork]:
    """Return the occurrences of maintenance that was added with ``--exclude``."""
    works = []
    for window in windows:
        mute = window.mute
        # A window of an older release has only its exclusion to show that it was added with --exclude.
        is_excluded = mute.exclude or mute.exclusion is not None
        scope = dict(mute.scope)
        region_pattern = scope.pop("region", "*")
        if is_excluded and fnmatchcase(region, region_pattern):
            works.append(PlannedWork(window.start, window.end, scope, mute.exclusion, mute.needs))
    return works


def planned_work(
    windows: Sequence[PlannedWork], exclusions: Iterable[LedgerExclusion], renames: Renames, at: float
) -> list[PlannedWork]:
    """Return all excluded times up to ``at``, in whole seconds.

    An exclusion may be the ledger's copy of a window. Then the window's more exact times count, unless it was undone.
    """
    works = list(windows)
    for exclusion in exclusions:
        own_windows = [window for window in windows if _belong_together(window, exclusion)]
        if not exclusion.in_force:
            works = [work for work in works if work not in own_windows]
        elif not own_windows:
            works.append(PlannedWork(exclusion.start, exclusion.end, _scope_of(exclusion, renames)))
    return [
        PlannedWork(round(work.start), round(min(work.end, at)), work.scope, needs=work.needs)
        for work in works
        if work.start < at
    ]


def _belong_together(window: PlannedWork, exclusion: LedgerExclusion) -> bool:
    # Each collector numbers its own exclusions, so the number alone may be another one's.
    return window.exclusion == exclusion.id and abs(window.start - exclusion.start) < _SAME_START_SECONDS


def _scope_of(exclusion: LedgerExclusion, renames: Renames) -> dict[str, str]:
    """Return an exclusion's conditions as a scope of patterns. In the ledger, a check's "table" is its service."""
    scope = dict(exclusion.where.items() - _ALL_CHECKS)
    service = scope.pop("table", None) or scope.get("service")
    if service:
        scope["service"] = renames.name(service)
    return {key: glob.escape(value) for key, value in scope.items()}
