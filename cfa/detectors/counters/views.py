"""What ``GET /v1/tables`` shows of tables, groups and the service (pure)."""

import numpy as np
from numpy.typing import NDArray

from cfa.detectors.counters.assessment import most
from cfa.detectors.counters.block import Block
from cfa.detectors.counters.columns import Rows
from cfa.detectors.counters.fleet import SERVICE_ROWS, Fleet
from cfa.detectors.counters.policy import SEGMENTS, SUSTAINED_SECONDS
from cfa.detectors.counters.rings import BAD, EXCLUDED, GOOD
from cfa.detectors.counters.roster import UNGROUPED, VANTAGES
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import availability, budget_remaining, burn_rate, verdict
from cfa.statistics.outage import DAY, seen_after, shown

ORDERS = {"burned": len(SEGMENTS) - 1, **{segment.name: w for w, segment in enumerate(SEGMENTS)}}
"""``burned``: by the 30-day budget; the others by the burn rate of a window."""
LATE_SECONDS = 600.0
"""An outage that is seen only after this is worth a word."""
LATE_MOST = 20
"""So many tables are named for it."""


def sides_view(block: Block, first: int) -> dict[str, object]:
    """Windows of two rows, by side; what cannot be known is null."""
    return {name: _windows(block, first + side) for side, name in enumerate(SIDES)}


def _windows(block: Block, row: int) -> dict[str, object]:
    allowed = float(block.detector.allowed[block.detector.level[row]])
    found: dict[str, object] = {}
    for w, segment in enumerate(SEGMENTS):
        counts = block.rings.window(w, np.array([row]))
        good, bad = int(counts[GOOD][0]), int(counts[BAD][0])
        found[segment.name] = {
            "good": good,
            "bad": bad,
            "excluded": int(counts[EXCLUDED][0]),
            "availability": availability(good, bad),
            "burn_rate": burn_rate(good, bad, allowed),
            "budget_remaining": budget_remaining(good, bad, allowed),
            "verdict": str(verdict(good, bad, allowed)),
        }
    return found


def table_view(fleet: Fleet, subject: int) -> dict[str, object]:
    """One table as one vantage sees it."""
    roster, rows = fleet.roster, np.arange(2 * subject, 2 * subject + 2)
    return {
        "table": roster.tables[subject],
        "vantage": str(VANTAGES[roster.vantage[subject]]),
        "group": roster.groups[roster.group[subject]][1] or None,
        "objective": 1 - roster.allowed(subject),
        "sides": sides_view(fleet.tables, 2 * subject),
        "outage_seen_after_seconds": dict(zip(SIDES, map(shown, outage_seen_after(fleet, rows)), strict=True)),
    }


def outage_seen_after(fleet: Fleet, rows: Rows) -> NDArray[np.float64]:
    """Seconds until an outage of tables' reads or writes is an incident, at their present traffic; NaN without any."""
    block = fleet.tables
    requests = sum(block.rings.sums[kind][:DAY, rows] for kind in (GOOD, BAD))
    needed = block.detector.outage_needs(rows, block.threshold(rows, fleet.sharers, fleet.false_pages))
    return np.maximum(seen_after(np.cumsum(requests, axis=0), needed), SUSTAINED_SECONDS)


def seen_late(fleet: Fleet) -> list[dict[str, object]]:
    """Tables of which nobody who counts them would see an outage soon, the latest first: rows like those of the canaries."""
    after, roster = outage_seen_after(fleet, np.arange(fleet.tables.rows)), fleet.roster

    def soonest(row: int) -> float:
        known = (roster.subject(vantage, roster.tables[row // 2]) for vantage in VANTAGES)
        return float(np.nanmin([after[2 * subject + row % 2] for subject in known if subject is not None]))

    late = [row for row in np.flatnonzero(after > LATE_SECONDS).tolist() if after[row] <= soonest(row)]
    return [
        {
            "scope": {"table": roster.tables[row // 2]},
            "side": SIDES[row % 2],
            "windows": _windows(fleet.tables, row),
            "outage_seen_after_seconds": shown(after[row]),
        }
        for row in sorted(late, key=after.__getitem__, reverse=True)[:LATE_MOST]
    ]


def tables_view(fleet: Fleet, order: str, limit: int) -> dict[str, object]:
    """The most burned tables first, and the roll-ups above them."""
    window, every = ORDERS[order], slice(0, fleet.tables.rows)
    rows = most(fleet.tables.assessment.burn[window, every], 2 * limit)
    if len(rows) < 2 * limit:  # then those that have burned nothing, the busiest first
        rows = np.append(rows, most(fleet.tables.rings.window(window, every)[GOOD], 2 * limit))
    subjects = list(dict.fromkeys((rows // 2).tolist()))[:limit]
    return {
        "at": fleet.at,
        "tables_total": len(fleet.roster.tables),
        "order": order,
        "tables": [table_view(fleet, subject) for subject in subjects],
        "services": [
            {"vantage": str(vantage), "sides": sides_view(fleet.rollups, 2 * v)}
            for v, vantage in enumerate(VANTAGES)
            if fleet.roster.number_of[v]
        ],
        "groups": _groups(fleet, order, limit),
    }


def _groups(fleet: Fleet, order: str, limit: int) -> list[dict[str, object]]:
    burn = fleet.rollups.assessment.burn[ORDERS[order], SERVICE_ROWS : fleet.rollups.rows]
    numbers = dict.fromkeys((most(burn, 2 * limit) // 2).tolist())
    named = [n for n in numbers if fleet.roster.groups[n][1] != UNGROUPED][:limit]
    return [
        {
            "group": fleet.roster.groups[n][1],
            "vantage": str(VANTAGES[fleet.roster.groups[n][0]]),
            "sides": sides_view(fleet.rollups, SERVICE_ROWS + 2 * n),
        }
        for n in named
    ]
