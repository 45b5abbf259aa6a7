"""What ``GET /v1/status`` and ``/v1/availability`` show, from counts (pure)."""

from itertools import groupby, islice
from typing import Any

from cfa.config.policy import KINDS, WINDOWS
from cfa.detectors.store.server_view import ServersView
from cfa.statistics.cube import SIDES, scope_of
from cfa.statistics.intake import Intake
from cfa.statistics.objective import availability, budget_remaining, burn_rate, jeffreys, verdict
from cfa.statistics.outage import DAY, seen_after, shown
from cfa.statistics.windows import BAD, EXCLUDED, GOOD, Counts

SHOWN = ("region", "service", "zone", "zone_service", "endpoint", "zone_endpoint", "operation", "table", "partition")
"""Families in the availability view; routers, nodes and observers are followed for evidence only."""


def availability_view(intake: Intake, at: float, most: int | None = None) -> list[dict[str, object]]:
    """Every shown node × side that was ever observed, with its windows and the calendar month (UTC) so far.

    ``whole`` false: the month is longer than what is kept here, and the ledger must be asked. ``most``: nodes of each family.
    """
    rows: list[dict[str, object]] = []
    sums = intake.windows.sums
    # One failure is enough: what canaries saw fail they ask again at once.
    asked = sums[:DAY, ..., [GOOD, BAD]].sum(axis=-1)
    seen = seen_after(asked.reshape(DAY, -1), 1).reshape(-1, len(SIDES))
    order = sorted(
        (SHOWN.index(family), values, i) for i, (family, values) in enumerate(intake.cube.nodes) if family in SHOWN
    )
    is_seen = sums[-1].any(axis=(1, 2))
    families = groupby((one for one in order if is_seen[one[2]]), key=lambda one: one[0])
    order = [one for _, members in families for one in islice(members, most)]
    months, whole = intake.windows.month(at, [node for _, _, node in order])
    for (family, _, node), month in zip(order, months, strict=True):
        for side, name in enumerate(SIDES):
            if sums[-1, node, side].any():
                windows = {w: counts_view(intake, sums[i, node, side], node) for i, (w, _) in enumerate(WINDOWS)}
                this_month = counts_view(intake, month[side], node) | {"whole": whole}
                scope = scope_of(intake.cube.nodes[node])
                after = shown(max(seen[node, side], KINDS[SHOWN[family]].sustained_seconds))
                row = {"scope": scope, "side": name, "windows": windows, "month": this_month}
                rows.append(row | {"outage_seen_after_seconds": after})
    return rows


def of_kind(rows: list[dict[str, Any]], kind: str) -> list[dict[str, Any]]:
    """Rows of the availability view with one kind of scope, such as ``zone`` or ``zone_endpoint``."""
    wanted = set(kind.replace("×", "_").split("_"))
    return [row for row in (*rows, *as_tables(rows)) if set(row["scope"]) == wanted]


def as_tables(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Services once more as ``table``: queries and alerts that call them so go on."""
    return [row | {"scope": {"table": row["scope"]["service"]}} for row in rows if set(row["scope"]) == {"service"}]


def counts_view(intake: Intake, counts: Counts, node: int) -> dict[str, object]:
    """What counts of a node say; what cannot be known is null."""
    # Snapshots of earlier versions may hold less than nothing: what a canary had said was taken back twice.
    good, bad = (max(0, int(counts[kind])) for kind in (GOOD, BAD))
    allowed = intake.allowed(node)
    low, high = jeffreys(bad, good + bad) if good + bad else (None, None)
    return {
        "good": good,
        "bad": bad,
        "excluded": int(counts[EXCLUDED]),
        "availability": availability(good, bad),
        "availability_low": None if high is None else 1 - high,
        "availability_high": None if low is None else 1 - low,
        "burn_rate": burn_rate(good, bad, allowed),
        "budget_remaining": budget_remaining(good, bad, allowed),
        "verdict": str(verdict(good, bad, allowed)),
    }


def targets_view(servers: ServersView) -> list[dict[str, object]]:
    """The ``targets`` of the status."""
    return [
        {"target": t.target, "zone": t.zone, "role": t.role, "up": t.up, "at": t.at, "detail": t.detail}
        for _, t in sorted(servers.targets.items())
    ]
