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
    return [
        PlannedWork(
            window.start, window.end, _without(window.mute.scope, "region"), window.mute.exclusion, window.mute.needs
        )
        for window in windows
        if (window.mute.exclude or window.mute.exclusion is not None)
        and fnmatchcase(region, window.mute.scope.get("region", "*"))
    ]


def planned_work(
    windows: Sequence[PlannedWork], exclusions: Iterable[LedgerExclusion], renames: Renames, at: float
) -> list[PlannedWork]:
    """Return all excluded times up to ``at``. A window's own times count, unless its exclusion was undone."""
    work = list(windows)
    for exclusion in exclusions:
        # Each collector numbers its own exclusions.
        own = [
            w for w in windows if w.exclusion == exclusion.id and abs(w.start - exclusion.start) < _SAME_START_SECONDS
        ]
        if own and not exclusion.in_force:
            work = [each for each in work if each not in own]
        elif exclusion.in_force and not own:
            work.append(PlannedWork(exclusion.start, exclusion.end, _scope_of(exclusion, renames)))
    return [
        PlannedWork(round(each.start), round(min(each.end, at)), each.scope, needs=each.needs)
        for each in work
        if each.start < at
    ]


def _without(scope: Mapping[str, str], key: str) -> dict[str, str]:
    return {name: value for name, value in scope.items() if name != key}


def _scope_of(exclusion: LedgerExclusion, renames: Renames) -> dict[str, str]:
    scope = dict(exclusion.where.items() - _ALL_CHECKS)
    if service := scope.pop("table", None) or scope.get("service"):
        scope["service"] = renames.name(service)
    return {key: glob.escape(value) for key, value in scope.items()}
