"""Build the JSON for ``GET /v1/tables``: the rolling windows of tables, groups and the whole service (pure).

A *vantage* is the source of the counts: clients or servers. Each table has a separate *subject* number for each
vantage.

Reads and writes, the two *sides*, are counted in separate *rows* of the count arrays. Subject n has row 2n for reads
and row 2n + 1 for writes. Each group of tables, and the whole service, has such a pair of rows in
``counter_set.rollups``.
"""

import numpy as np
from numpy.typing import NDArray

from cfa.detectors.counters.assessment import top_rows
from cfa.detectors.counters.block import RowBlock
from cfa.detectors.counters.counter_set import SERVICE_ROWS, CounterSet
from cfa.detectors.counters.policy import SEGMENTS, SUSTAINED_SECONDS
from cfa.detectors.counters.rings import BAD, EXCLUDED, GOOD
from cfa.detectors.counters.table_index import UNGROUPED, VANTAGES
from cfa.statistics.count_evidence import Rows
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import availability, budget_remaining, burn_rate, verdict
from cfa.statistics.outage import WINDOWS_UP_TO_DAY, seconds_to_detect, to_json_seconds

ORDERS = {"burned": len(SEGMENTS) - 1, **{segment.name: w for w, segment in enumerate(SEGMENTS)}}
"""The window index for each sort order: ``burned`` uses the 30-day budget, a window's name its burn rate."""
SLOW_DETECTION_SECONDS = 600.0
"""Tables whose outage would take longer than this to detect are listed in the status."""
MAX_SLOW_TO_DETECT = 20
"""The most tables in that list."""


def sides_view(block: RowBlock, first: int) -> dict[str, object]:
    """Return the windows of the read row ``first`` and the write row after it; unknown values are null."""
    return {name: _windows_view(block, first + side) for side, name in enumerate(SIDES)}


def _windows_view(block: RowBlock, row: int) -> dict[str, object]:
    allowed = float(block.detector.allowed[block.detector.level[row]])
    windows: dict[str, object] = {}
    for w, segment in enumerate(SEGMENTS):
        counts = block.rings.window(w, np.array([row]))
        good, bad = int(counts[GOOD][0]), int(counts[BAD][0])
        windows[segment.name] = {
            "good": good,
            "bad": bad,
            "excluded": int(counts[EXCLUDED][0]),
            "availability": availability(good, bad),
            "burn_rate": burn_rate(good, bad, allowed),
            "budget_remaining": budget_remaining(good, bad, allowed),
            "verdict": str(verdict(good, bad, allowed)),
        }
    return windows


def table_view(counter_set: CounterSet, subject: int) -> dict[str, object]:
    """Return the view of one table as counted by one vantage."""
    table_index, rows = counter_set.table_index, np.arange(2 * subject, 2 * subject + 2)
    return {
        "table": table_index.tables[subject],
        "vantage": str(VANTAGES[table_index.vantage[subject]]),
        "group": table_index.groups[table_index.group[subject]][1] or None,
        "objective": 1 - table_index.allowed(subject),
        "sides": sides_view(counter_set.tables, 2 * subject),
        "outage_seen_after_seconds": dict(
            zip(SIDES, map(to_json_seconds, outage_detection_seconds(counter_set, rows)), strict=True)
        ),
    }


def outage_detection_seconds(counter_set: CounterSet, rows: Rows) -> NDArray[np.float64]:
    """Return the seconds until a full outage of each row would be an incident at its current traffic; NaN if idle."""
    block = counter_set.tables
    requests = sum(block.rings.sums[kind][:WINDOWS_UP_TO_DAY, rows] for kind in (GOOD, BAD))
    needed = block.detector.failures_needed(
        rows, block.threshold(rows, counter_set.total_rows, counter_set.false_pages)
    )
    return np.maximum(seconds_to_detect(np.cumsum(requests, axis=0), needed), SUSTAINED_SECONDS)


def slow_to_detect_tables(counter_set: CounterSet) -> list[dict[str, object]]:
    """List the tables whose outage would take long to detect from any vantage, slowest first.

    The entries have the same format as those that the status shows for canaries.
    """
    delays, table_index = (
        outage_detection_seconds(counter_set, np.arange(counter_set.tables.rows)),
        counter_set.table_index,
    )

    def soonest(row: int) -> float:
        subjects = (table_index.find_subject(vantage, table_index.tables[row // 2]) for vantage in VANTAGES)
        return float(np.nanmin([delays[2 * subject + row % 2] for subject in subjects if subject is not None]))

    late = [row for row in np.flatnonzero(delays > SLOW_DETECTION_SECONDS).tolist() if delays[row] <= soonest(row)]
    return [
        {
            "scope": {"table": table_index.tables[row // 2]},
            "side": SIDES[row % 2],
            "windows": _windows_view(counter_set.tables, row),
            "outage_seen_after_seconds": to_json_seconds(delays[row]),
        }
        for row in sorted(late, key=delays.__getitem__, reverse=True)[:MAX_SLOW_TO_DETECT]
    ]


def tables_view(counter_set: CounterSet, order: str, limit: int) -> dict[str, object]:
    """Return the response body: the tables with the highest burn first, plus the service and group totals."""
    window, all_rows = ORDERS[order], slice(0, counter_set.tables.rows)
    rows = top_rows(counter_set.tables.assessment.burn[window, all_rows], 2 * limit)
    if len(rows) < 2 * limit:  # fill up with the busiest tables that burned nothing
        rows = np.append(rows, top_rows(counter_set.tables.rings.window(window, all_rows)[GOOD], 2 * limit))
    subjects = list(dict.fromkeys((rows // 2).tolist()))[:limit]
    return {
        "at": counter_set.at,
        "tables_total": len(counter_set.table_index.tables),
        "order": order,
        "tables": [table_view(counter_set, subject) for subject in subjects],
        "services": [
            {"vantage": str(vantage), "sides": sides_view(counter_set.rollups, 2 * v)}
            for v, vantage in enumerate(VANTAGES)
            if counter_set.table_index.number_of[v]
        ],
        "groups": _groups_view(counter_set, order, limit),
    }


def _groups_view(counter_set: CounterSet, order: str, limit: int) -> list[dict[str, object]]:
    burn = counter_set.rollups.assessment.burn[ORDERS[order], SERVICE_ROWS : counter_set.rollups.rows]
    numbers = dict.fromkeys((top_rows(burn, 2 * limit) // 2).tolist())
    named = [n for n in numbers if counter_set.table_index.groups[n][1] != UNGROUPED][:limit]
    return [
        {
            "group": counter_set.table_index.groups[n][1],
            "vantage": str(VANTAGES[counter_set.table_index.groups[n][0]]),
            "sides": sides_view(counter_set.rollups, SERVICE_ROWS + 2 * n),
        }
        for n in named
    ]
