"""Build the console's table of rolling availability per scope, for reads and writes (pure).

A scope is the thing measured, such as the region, a service, a zone or a resource. The ``/scopes`` page shows the
table. It has no budgets: one made from a scope's probes would contradict the service's own.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model.formatting import plural
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_status import Availability, Window

WINDOWS = ("5m", "30m", "1h", "6h", "1d", "7d", "30d")
KINDS = (
    ("region", "Region"),
    ("service", "Services"),
    ("zone", "Zones"),
    ("zone service", "Zone × service"),
    ("endpoint", "Endpoints"),
    ("zone endpoint", "Zone × endpoint"),
    ("operation", "Operations"),
    ("table", "Tables"),
    ("partition", "Partitions"),
)

LATE_SECONDS = 600.0
"""A scope gets a warning if detecting an outage there would take longer than this."""


@dataclass(frozen=True, slots=True)
class WindowDisplay:
    """The table cell for one rolling window.

    ``verdict`` selects the colour and ``mark`` the symbol. ``value`` is the availability, ``note`` the counts behind
    it, and ``title`` the tooltip, which adds the burn rate.
    """

    verdict: str
    mark: str
    value: str
    note: str
    title: str


@dataclass(frozen=True, slots=True)
class ScopeRow:
    """The table row for either the reads or the writes (``side``) of one scope.

    ``figures`` has one entry per rolling window. ``first`` marks the first row of a scope.
    """

    scope: str
    side: str
    first: bool
    late: str
    """A warning that gives the time to detect an outage, if that is long."""
    figures: tuple[WindowDisplay, ...]


@dataclass(frozen=True, slots=True)
class ScopeGroup:
    """The rows of one kind of scope. ``open_at_first`` groups are expanded when the page loads."""

    kind: str
    name: str
    note: str
    open_at_first: bool
    rows: tuple[ScopeRow, ...]


def build_groups(rows: Sequence[Availability]) -> tuple[ScopeGroup, ...]:
    """Return the table's groups in the order of :data:`KINDS`, followed by other kinds alphabetically."""
    by_kind = group_by(rows, lambda row: kind_of(row.scope))
    names = dict(KINDS)
    order = [kind for kind, _ in KINDS if kind in by_kind] + sorted(set(by_kind) - set(names))
    return tuple(_build_group(kind, names.get(kind, kind.capitalize()), by_kind[kind]) for kind in order)


def kind_of(scope: Mapping[str, str]) -> str:
    """Return a scope's kind, such as ``zone endpoint`` for zone × endpoint or ``partition`` for a table's partition."""
    # A partition's table, and the region of any narrower scope, only say where it is. They are no part of its kind.
    keys = set(scope) - ({"table"} if "partition" in scope else set())
    if len(keys) > 1:
        keys -= {"region"}
    zone_first = sorted(keys, key=lambda key: (key != "zone", key))
    return " ".join(zone_first)


def _build_group(kind: str, name: str, rows: list[Availability]) -> ScopeGroup:
    """Build a group sorted by scope, reads before writes, with a note on how many scopes breach in any window."""
    rows = sorted(rows, key=lambda row: (_label(row.scope), row.side))
    breaching = {
        _label(row.scope) for row in rows if any(window.verdict == "breach" for window in row.windows.values())
    }
    note = f"{plural(len(breaching), 'scope')} below the objective" if breaching else ""
    scope_rows, previous = [], None
    for row in rows:
        label = _label(row.scope)
        scope_rows.append(_build_row(row, label, first=label != previous))
        previous = label
    return ScopeGroup(
        kind=kind.replace(" ", "-"),
        name=name,
        note=note,
        open_at_first=kind in ("region", "service", "zone"),
        rows=tuple(scope_rows),
    )


def _label(scope: Mapping[str, str]) -> str:
    """Return a scope's label: its values only, since the group's name gives the kind."""
    order = ("region", "table", "zone", "service", "endpoint", "operation", "partition")
    parts = [scope[key] for key in order if key in scope] + [scope[key] for key in sorted(set(scope) - set(order))]
    if "operation" in scope:
        parts = [wording.operation(part) for part in parts]
    return (" / " if "partition" in scope else " × ").join(parts)


def _build_row(row: Availability, label: str, *, first: bool) -> ScopeRow:
    """Build the row for the reads or the writes of one scope, with all its windows."""
    displays = tuple(window_display(row.windows.get(name)) for name in WINDOWS)
    return ScopeRow(label, row.side, first, late_detection_note(row), displays)


def late_detection_note(row: Availability) -> str:
    """Return a warning if the scope is probed so rarely that an outage would long go unnoticed, otherwise ""."""
    detection_seconds = row.outage_seen_after_seconds
    return (
        f"an outage is seen after {wording.duration(detection_seconds)}"
        if detection_seconds and detection_seconds > LATE_SECONDS
        else ""
    )


def window_display(window: Window | None) -> WindowDisplay:
    """Build the cell for one window. A window without observations is never shown as healthy."""
    if window is None or not _valid_attempts(window):
        return WindowDisplay("unobserved", "–", "no data", "", "nothing was observed in this window")
    total = window.good + window.bad
    verdict = window.verdict if window.verdict in ("ok", "breach", "not_enough_evidence") else "unobserved"
    mark = {"ok": "✓", "breach": "✕", "not_enough_evidence": "≈"}.get(verdict, "–")
    title = f"burn rate {wording.times(window.burn_rate)}"
    if verdict == "not_enough_evidence":
        title += "; too few requests to compare with the objective"
    note = f"{wording.whole(window.bad)} of {wording.whole(total)} failed"
    return WindowDisplay(verdict, mark, wording.percent(window.good / total), note, title)


def _valid_attempts(window: Window | None) -> int:
    """Return the number of good and bad attempts."""
    return window.good + window.bad if window else 0
