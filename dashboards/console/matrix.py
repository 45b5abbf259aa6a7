"""Build the store's probe matrix: the last minute's results by zone, check and operation (pure).

A cell is one combination of zone, check, operation and connection type (fresh or pooled). Each cell is shown as one
tile. Its verdict is the result of comparing its availability with the objective.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model.formatting import plural
from fivenines_core.wire.api_services import ZoneCell
from fivenines_core.wire.api_status import Cell

MARKS = {"ok": "✓", "breach": "✕", "not_enough_evidence": "≈", "unobserved": "–"}
VERDICT_LABELS = {
    "ok": "no failures",
    "breach": "below the objective",
    "not_enough_evidence": "a few failures",
    "unobserved": "no data",
}
OPERATION_ORDER = ("write", "strong_read", "eventual_read", "query", "transaction", "batch", "control", "check")
CONNECTION_ORDER = ("fresh", "pooled")
ENDPOINT_ORDER = ("standard", "fips", "dualstack", "account")
FEW_FAILURES_RATIO = 0.05
"""Below this failure ratio a summary tile is amber, so that a zone that is down stands out from those it disturbs."""


@dataclass(frozen=True, slots=True)
class Tile:
    """The display of one cell's last minute.

    ``verdict`` selects the style, and is a key of :data:`MARKS` for anything that is probed. ``mark`` is the symbol,
    ``value`` the main figure, ``note`` a second one, and ``title`` the tooltip.
    """

    verdict: str
    mark: str
    value: str
    note: str
    title: str


@dataclass(frozen=True, slots=True)
class OperationLine:
    """One operation, with a tile for each kind of connection."""

    name: str
    short: str
    tiles: tuple[Tile, ...]


@dataclass(frozen=True, slots=True)
class CheckCard:
    """One check as probed from one zone."""

    check: str
    lines: tuple[OperationLine, ...]


@dataclass(frozen=True, slots=True)
class ZoneRow:
    """One zone's cards, with the numbers of its breaching (``failing``) and unobserved (``unseen``) tiles."""

    zone: str
    failing: int
    unseen: int
    cards: tuple[CheckCard, ...]


@dataclass(frozen=True, slots=True)
class Matrix:
    """The complete matrix."""

    connections: tuple[str, ...]
    rows: tuple[ZoneRow, ...]


NOT_PROBED = Tile("unprobed", "", "", "", "not probed")
"""The tile for a combination that is deliberately not probed, such as writes to a plain HTTP check."""


def verdict_of(cell: Cell | ZoneCell) -> str:
    """Return the alarm engine's verdict, or ``unobserved`` if the cell has no results or the verdict is unknown.

    A few probes that all succeeded are no reason for a warning, and count as ``ok``.
    """
    if cell.good + cell.bad == 0 or cell.verdict not in MARKS:
        return "unobserved"
    return "ok" if cell.verdict == "not_enough_evidence" and not cell.bad else cell.verdict


def build_tile(cell: Cell | None) -> Tile:
    """Build the tile for a cell. ``cell`` is None if the alarm engine does not know it."""
    if cell is None:
        return Tile("unobserved", MARKS["unobserved"], "", "", "not measured")
    verdict, total = verdict_of(cell), cell.good + cell.bad
    cell_name = f"{cell.zone}, {cell.check}, {wording.operation(cell.operation)}, {cell.connection}"
    if total == 0:
        reason = f"{cell.unobserved} skipped or untrusted" if cell.unobserved else "no attempts"
        if cell.due_in_seconds:
            reason = f"next probe within {cell.due_in_seconds:.0f} s; none"
        return Tile(verdict, MARKS[verdict], "", "", f"{cell_name}: no data, {reason} in the last 60 s")
    counts = f"{wording.whole(cell.good)} of {plural(total, 'attempt')} good"
    extra = "".join(
        f", {wording.whole(number)} {label}"
        for number, label in ((cell.excluded, "excluded"), (cell.unobserved, "unobserved"))
        if number
    )
    latency = f"p50 {wording.milliseconds(cell.latency_ms_p50)}, p99 {wording.milliseconds(cell.latency_ms_p99)}"
    title = f"{cell_name}: {VERDICT_LABELS[verdict]}; {counts}{extra} in the last 60 s; {latency}"
    value = wording.percent(cell.good / total)
    return Tile(verdict, MARKS[verdict], value, wording.milliseconds(cell.latency_ms_p99), title)


def build_matrix(cells: Sequence[Cell]) -> Matrix:
    """Build the matrix in a stable order, whatever the order of ``cells``."""
    by_key = {(cell.zone, cell.check, cell.operation, cell.connection): cell for cell in cells}
    zones = sorted({cell.zone for cell in cells})
    checks = _ordered({cell.check for cell in cells}, ENDPOINT_ORDER)
    operations = _ordered({cell.operation for cell in cells}, OPERATION_ORDER)
    connections = _ordered({cell.connection for cell in cells}, CONNECTION_ORDER)
    probed = {(cell.check, cell.operation, cell.connection) for cell in cells}

    def tiles(zone: str, check: str, operation: str) -> tuple[Tile, ...]:
        return tuple(
            build_tile(by_key.get((zone, check, operation, connection)))
            if (check, operation, connection) in probed
            else NOT_PROBED
            for connection in connections
        )

    def card(zone: str, check: str) -> CheckCard:
        lines = []
        for operation in operations:
            operation_tiles = tiles(zone, check, operation)
            if any(tile != NOT_PROBED for tile in operation_tiles):
                lines.append(OperationLine(wording.operation(operation), _short_name(operation), operation_tiles))
        return CheckCard(check, tuple(lines))

    rows = tuple(_zone_row(zone, tuple(card(zone, check) for check in checks)) for zone in zones)
    return Matrix(connections, rows)


def summarise(cells: Sequence[Cell] | Sequence[ZoneCell]) -> tuple[tuple[str, ...], dict[str, list[Tile]]]:
    """Return the checks, and for each zone one tile per check that sums up its cells."""
    checks = _ordered({cell.check for cell in cells}, ENDPOINT_ORDER)
    return checks, {
        zone: [_total_tile([cell for cell in cells if (cell.zone, cell.check) == (zone, name)]) for name in checks]
        for zone in sorted({cell.zone for cell in cells})
    }


def _total_tile(cells: Sequence[Cell | ZoneCell]) -> Tile:
    good, bad = sum(cell.good for cell in cells), sum(cell.bad for cell in cells)
    if not good + bad:
        return Tile("unobserved", MARKS["unobserved"], "no data", "", "no results in the last minute")
    verdict = _worst_verdict([verdict_of(cell) for cell in cells if cell.good + cell.bad])
    if verdict == "breach" and bad < FEW_FAILURES_RATIO * (good + bad):
        verdict = "not_enough_evidence"  # only for its amber style and its label, "a few failures"
    counts = f"{wording.whole(bad)} of {wording.whole(good + bad)}"
    title = f"{VERDICT_LABELS[verdict]}: {counts} probes failed in the last minute"
    return Tile(verdict, MARKS[verdict], wording.percent(good / (good + bad)), counts if bad else "", title)


def _zone_row(zone: str, cards: tuple[CheckCard, ...]) -> ZoneRow:
    """Build a zone's row, counting its breaching and unobserved tiles."""
    verdicts = [t.verdict for card in cards for line in card.lines for t in line.tiles]
    return ZoneRow(zone, verdicts.count("breach"), verdicts.count("unobserved"), cards)


def _ordered(present: set[str], order: tuple[str, ...]) -> tuple[str, ...]:
    """Sort names: the known ones as in ``order``, then the others alphabetically."""
    return (*[name for name in order if name in present], *sorted(present - set(order)))


def _short_name(operation: str) -> str:
    """Abbreviate an operation for narrow screens."""
    return {"strong_read": "strong", "eventual_read": "eventual", "transaction": "transact."}.get(operation, operation)


def _worst_verdict(verdicts: Sequence[str]) -> str:
    """Return the most severe verdict."""
    for verdict in ("breach", "not_enough_evidence", "unobserved"):
        if verdict in verdicts:
            return verdict
    return "ok"
