"""Build the JSON for ``GET /v1/tables``: the rolling windows of tables, groups and the whole service (pure).

A *subject* is a table as one vantage counts it. It has a *row* in the count arrays for each side: reads and writes.
Each group of tables, and the whole service, has such a pair of rows in ``counter_set.rollups``.
"""

from collections.abc import Callable
from functools import partial

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables import layout
from cfa.dynamodb.tables.assessment import top_rows
from cfa.dynamodb.tables.block import RowBlock
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.layout import ROWS_PER_PAIR, SERVICE_ROWS
from cfa.dynamodb.tables.policy import SEGMENTS, SUSTAINED_SECONDS, THIRTY_DAYS
from cfa.dynamodb.tables.table_index import UNGROUPED, VANTAGES
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import availability, budget_remaining, burn_rate, verdict
from cfa.statistics.outage import WINDOWS_UP_TO_DAY, seconds_to_detect, to_json_seconds
from cfa.statistics.windows import BAD, EXCLUDED, GOOD

ORDERS = {"burned": THIRTY_DAYS, **{segment.name: w for w, segment in enumerate(SEGMENTS)}}
"""The window index for each sort order: ``burned`` uses the 30-day budget, a window's name its burn rate."""
SLOW_DETECTION_SECONDS = 600.0
"""Tables whose outage would take longer than this to detect are listed in the status."""
MAX_SLOW_TO_DETECT = 20
"""The most tables in that list."""


def _sides_view(block: RowBlock, row_of_side: Callable[[int], int]) -> dict[str, object]:
    """Return the windows of a pair of rows, for reads and writes; unknown values are null."""
    return {name: _windows_view(block, row_of_side(side)) for side, name in enumerate(SIDES)}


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
    table_index, rows = counter_set.table_index, layout.rows_of(subject)
    return {
        "table": table_index.tables[subject],
        "vantage": str(VANTAGES[table_index.vantage[subject]]),
        "group": table_index.groups[table_index.group[subject]].name or None,
        "objective": 1 - table_index.allowed(subject),
        "sides": _sides_view(counter_set.tables, partial(layout.row_of, subject)),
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
    table_index = counter_set.table_index
    delays = outage_detection_seconds(counter_set, np.arange(counter_set.tables.rows))

    def soonest(row: int) -> float:
        """Return the shortest delay among the vantages that count this row's table and side."""
        subjects = (table_index.find_subject(vantage, table_index.name_of(row)) for vantage in VANTAGES)
        rows = [layout.row_of(subject, layout.side_of(row)) for subject in subjects if subject is not None]
        return float(np.nanmin(delays[rows]))

    # A table is slow only if even its quickest vantage is, and that vantage's row stands for it.
    late = [row for row in np.flatnonzero(delays > SLOW_DETECTION_SECONDS).tolist() if delays[row] <= soonest(row)]
    return [
        {
            "scope": {"table": table_index.name_of(row)},
            "side": SIDES[layout.side_of(row)],
            "windows": _windows_view(counter_set.tables, row),
            "outage_seen_after_seconds": to_json_seconds(delays[row]),
        }
        for row in sorted(late, key=delays.__getitem__, reverse=True)[:MAX_SLOW_TO_DETECT]
    ]


def tables_view(counter_set: CounterSet, order: str, limit: int) -> dict[str, object]:
    """Return the response body: the tables with the highest burn first, plus the service and group totals."""
    window, all_rows = ORDERS[order], slice(0, counter_set.tables.rows)
    rows = top_rows(counter_set.tables.assessment.burn[window, all_rows], ROWS_PER_PAIR * limit)
    if len(rows) < ROWS_PER_PAIR * limit:  # fill up with the busiest tables that burned nothing
        rows = np.append(rows, top_rows(counter_set.tables.rings.window(window, all_rows)[GOOD], ROWS_PER_PAIR * limit))
    subjects = list(dict.fromkeys(layout.subject_of(rows).tolist()))[:limit]
    return {
        "at": counter_set.at,
        "tables_total": len(counter_set.table_index.tables),
        "order": order,
        "tables": [table_view(counter_set, subject) for subject in subjects],
        "services": [
            {"vantage": str(vantage), "sides": _sides_view(counter_set.rollups, partial(layout.service_wide_rollup, v))}
            for v, vantage in enumerate(VANTAGES)
            if counter_set.table_index.number_of[v]
        ],
        "groups": _groups_view(counter_set, order, limit),
    }


def _groups_view(counter_set: CounterSet, order: str, limit: int) -> list[dict[str, object]]:
    burn = counter_set.rollups.assessment.burn[ORDERS[order], SERVICE_ROWS : counter_set.rollups.rows]
    rollups = SERVICE_ROWS + top_rows(burn, ROWS_PER_PAIR * limit)
    groups = counter_set.table_index.groups
    named = [number for number in dict.fromkeys(layout.group_of(rollups).tolist()) if groups[number].name != UNGROUPED]
    return [
        {
            "group": groups[number].name,
            "vantage": str(VANTAGES[groups[number].vantage]),
            "sides": _sides_view(counter_set.rollups, partial(layout.group_rollup, number)),
        }
        for number in named[:limit]
    ]
