"""Lay out one line's proof, with formulas that do what :mod:`cfa.contracts.costs` does (pure).

A *proof* lists the intervals in which a service or part had a failure. Each becomes a row of a sheet. The contract's
kind of counting decides which columns lead to its downtime: :func:`_by_worst_source`, :func:`_by_interval` or
:func:`_by_period`. Every formula comes with its result, so each rule is written twice: for Excel, and in NumPy.

In a formula, ``{length}`` is the same row's cell in the column with that key, and ``{length_above}`` and
``{length_below}`` are its neighbours. Names such as ``Down_at`` are those of cells on the summary sheet.

Under a contract by intervals, the proof's ``checks_seconds`` and the column ``checks`` hold all downtime that hit
everybody, and not only that of the checks.
"""

import datetime as dt
import re
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cfa.contracts.costs import SHARE_DIGITS, downtime_seconds, failed_seconds, series_of
from cfa.contracts.intervals import Grid, RowCounts
from cfa.contracts.proof import Proof
from cfa.reports.model.period import Period
from cfa.reports.rendering.workbook_cells import (
    SECONDS,
    Column,
    ColumnSheet,
    Formula,
    SummaryRow,
    calculated,
    in_minutes,
    local_times,
    shortened_in_utf16,
)
from cfa.reports.rendering.workbook_sources import Sources, cause_of_rows
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.contracts import Counting

SHEET_NAME_CHARACTERS = 31
SHARE_FORMAT = "0.0000%"


class LineSheets(NamedTuple):
    """The sheets of one service or part, and the ``totals`` that their formulas need on the summary sheet."""

    rows: ColumnSheet
    slots: ColumnSheet | None = None
    totals: Sequence[SummaryRow] = ()
    slot_starts: Sequence[int] = ()


class _Rule(NamedTuple):
    """The columns that lead from what was measured to a row's ``cost``, which is a formula."""

    columns: dict[str, Column]
    cost: str
    explanation: str


def line_sheets(number: int, title: str, proof: Proof, counting: Counting, period: Period) -> LineSheets:
    """Return the sheets of the report's line with this ``number``."""
    name = _sheet_name(f"{number} {title}")
    if not proof.start:
        no_failures = _Rule(columns={}, cost="0", explanation="No failure was recorded.")
        return LineSheets(_table(name, proof, period, no_failures))
    if counting.interval is None:
        sources = Sources(_sheet_name(f"Slots {number} {title}"), proof, period)
        return LineSheets(
            _table(name, proof, period, _by_worst_source(sources)), sources.slots, (), sources.slot_starts
        )
    if proof.period_requests is None:
        return LineSheets(_table(name, proof, period, _by_interval(proof, counting)))
    of_requests = _seconds_of_period(proof, counting)
    rows = _table(name, proof, period, _by_period(number, proof, of_requests))
    return LineSheets(rows, totals=_period_totals(number, proof, of_requests, rows))


def combined_sheets(
    number: int, proof: Proof, of_members: dict[str, Column], counting: Counting, period: Period
) -> LineSheets:
    """Return the sheet of a line that combines several, given the columns with their failed seconds."""
    columns = dict(of_members)
    explanation = "Each row is a time in which a service failed, and has the failed seconds of each. The highest count."
    if proof.united_seconds:
        columns["united"] = Column(
            "Any service down by tests, or recorded (s)", proof.united_seconds, SECONDS, width=16
        )
    highest = "MAX(" + ",".join("{" + key + "}" for key in columns) + ")"
    if counting.interval and proof.start:
        share = calculated(
            "Failed share", highest + "/{length}", np.divide(proof.checks_seconds, proof.seconds).tolist(), SHARE_FORMAT
        )
        rule = _from_shares(
            _grid_of(proof), np.array(proof.checks_seconds), columns | {"share": share}, counting, explanation
        )
    else:
        rule = _Rule(columns, highest, f"{explanation} Five minutes are one row if their slots do not differ.")
    return LineSheets(_table(_sheet_name(f"{number} Together"), proof, period, rule))


def _grid_of(proof: Proof) -> Grid:
    return Grid(np.array(proof.start), np.add(proof.start, proof.seconds))


def _sheet_name(text: str) -> str:
    """Keep only letters and digits, since the name is quoted in formulas."""
    words = " ".join(re.findall(r"\w+", text))
    return shortened_in_utf16(words, SHEET_NAME_CHARACTERS).strip()


def _table(name: str, proof: Proof, period: Period, rule: _Rule) -> ColumnSheet:
    in_utc = [dt.datetime.fromtimestamp(at, dt.UTC) for at in proof.start]
    columns = {
        "local": local_times(proof.start, period),
        "utc": Column("Start (UTC)", in_utc, "yyyy-mm-dd hh:mm:ss", width=20),
        "length": Column("Length (s)", proof.seconds),
    }
    if proof.requests:
        columns["requests"] = Column("Requests", proof.requests)
        columns["failed"] = Column("Failed requests", proof.failed_requests)
        columns["excused"] = Column("Of those, not counted", proof.excused_requests)
    columns |= rule.columns
    columns["counts"] = Column("In the time that counts (1 = yes)", list(map(int, proof.is_counted)))
    columns["cost"] = calculated("Downtime (s)", "{counts}*" + rule.cost, proof.downtime_seconds, SECONDS)
    columns["excuse"] = Column("Not counted because", proof.excuse, width=36)
    if proof.recorded:
        columns["recorded"] = Column("Recorded by the operator", proof.recorded, width=48)
    return ColumnSheet(name, rule.explanation, columns)


def _by_worst_source(sources: Sources) -> _Rule:
    """Return fivenines' own rule: a row costs the seconds of its worst source."""
    columns = sources.columns()
    cells = ",".join("{" + key + "}" for key in columns)
    return _Rule(columns, f"MAX({cells})", sources.explanation())


def _by_interval(proof: Proof, counting: Counting) -> _Rule:
    """Return the rule of a contract by intervals, in which a row's failed share decides its cost."""
    grid = _grid_of(proof)
    failed = np.array(proof.checks_seconds)
    share = "{checks}/{length}"
    explanation = f"Each row is an interval with {cause_of_rows(proof)}."
    if proof.requests:
        counts = RowCounts(np.array([count or 0 for count in proof.requests]), _unexcused(proof))
        failed = np.maximum(failed, failed_seconds(grid, counts, counting))
        has_enough = "AND({requests}>0,{requests}>=Min_requests*{length}/(60*Interval_minutes))"
        share = "MAX(IF(" + has_enough + ",({failed}-{excused})/{requests},0)," + share + ")"
        explanation += " Its failed share is that of its requests, or that of its time if that is higher."
    else:
        explanation += " Its failed time is its length multiplied by the share that failed and counts."
    if max(proof.seconds) > counting.row_seconds:
        explanation += " Five minutes for which no finer counts were kept are one row, and count as five equal minutes."

    columns = {
        "checks": _failed_time(proof),
        "share": calculated("Failed share", share, (failed / grid.seconds).tolist(), SHARE_FORMAT),
    }
    return _from_shares(grid, failed, columns, counting, explanation)


def _from_shares(grid: Grid, failed: Array, columns: dict[str, Column], counting: Counting, explanation: str) -> _Rule:
    """Complete the ``columns`` that lead to each row's ``share``. A row costs that share of its length.

    With ``down_at``, it costs its whole length or nothing. With a shortest outage too, its series must last that long.
    """
    if counting.down_at is None:
        return _Rule(columns, "{share}*{length}", explanation)

    down_seconds = downtime_seconds(grid, failed, replace(counting, min_outage_seconds=0))
    comparison = ">" if counting.down_at.must_exceed else ">="
    is_down = f"IF(ROUND({{share}},{SHARE_DIGITS}){comparison}Down_at,1,0)"
    columns["down"] = calculated("Down (1 = yes)", is_down, np.sign(down_seconds).tolist())
    if not counting.min_outage_seconds:
        return _Rule(columns, "{down}*{length}", explanation)
    columns |= _series(grid, down_seconds)
    return _Rule(columns, "IF({series}>=ROUND(60*Min_outage,6),{length},0)*{down}", explanation)


def _series(grid: Grid, down_seconds: Array) -> dict[str, Column]:
    """Return two columns that find the length of each row's *series*, the rows that are down without a break.

    The first column adds up the lengths downwards, and the second hands the last sum back up. For a series of three
    minutes, they hold 60, 120, 180 and 180, 180, 180.
    """
    series = series_of(grid, down_seconds > 0)
    # ``series`` has an ascending number for each row, such as 1, 1, 1, 2. The search finds the first row of each.
    began_at = grid.start[series.searchsorted(series)]
    so_far = (grid.end - began_at) * (down_seconds > 0)
    whole = np.bincount(series, down_seconds)[series]
    # A row follows the one above if it starts where that ends. Excel's times are in days, and N() reads the heading
    # above the first row as 0.
    follows = "ROUND(({utc}-N({utc_above}))*86400,0)=N({length_above})"
    adds_up = "{down}*({length}+IF(" + follows + ",N({so_far_above}),0))"
    # The series goes on in the row below if that row's sum is more than its own length.
    hands_back = "IF({so_far_below}>{length_below},{series_below},{so_far})"
    return {
        "so_far": calculated("Series so far (s)", adds_up, so_far.tolist()),
        "series": calculated("Whole series (s)", hands_back, whole.tolist()),
    }


def _by_period(number: int, proof: Proof, of_requests: Sequence[float]) -> _Rule:
    """Return the rule of a contract whose one interval is the whole period.

    ``of_requests`` has the seconds that each row's failed requests cost.
    """
    seconds = (
        f"IF(Requests_{number}>=MAX(1,Min_requests),({{failed}}-{{excused}})*60*Elapsed_{number}/Requests_{number},0)"
    )
    columns = {
        "checks": _failed_time(proof),
        "by_requests": calculated("By requests (s)", seconds, of_requests, SECONDS),
    }
    outages = "the outages that hit everybody" + (" and the recorded downtime" if proof.recorded else "")
    explanation = (
        f"Each row is five minutes with {cause_of_rows(proof)}. Every failed request that counts costs the same "
        f"share of the period. If {outages} add up to more in the whole period, they count instead."
    )
    return _Rule(columns, f"IF(By_requests_{number}>For_everybody_{number},{{by_requests}},{{checks}})", explanation)


def _seconds_of_period(proof: Proof, counting: Counting) -> list[float]:
    """Return what each row's failed requests cost, if every request stands for an equal share of the elapsed time."""
    requests = proof.period_requests or 0
    seconds_each = (proof.elapsed_seconds or 0.0) / requests if requests >= max(1, counting.min_requests) else 0.0
    return [failed * seconds_each for failed in _unexcused(proof).tolist()]


def _period_totals(number: int, proof: Proof, of_requests: Sequence[float], rows: ColumnSheet) -> list[SummaryRow]:
    def total(key: str, seconds: Sequence[float]) -> Formula:
        text = f"SUMIF({rows.whole_column('counts')},1,{rows.whole_column(key)})"
        return Formula(text, float(np.dot(seconds, proof.is_counted)))

    return [
        SummaryRow("Requests in the time that counts", f"Requests_{number}", proof.period_requests or 0, "#,##0"),
        in_minutes("Time that they stand for", f"Elapsed_{number}", proof.elapsed_seconds or 0.0),
        in_minutes("Down by requests", f"By_requests_{number}", total("by_requests", of_requests)),
        in_minutes(_for_everybody(proof), f"For_everybody_{number}", total("checks", proof.checks_seconds)),
    ]


def _failed_time(proof: Proof) -> Column:
    return Column(
        f"{_for_everybody(proof)} (s)" if proof.requests else "Failed time (s)", proof.checks_seconds, SECONDS
    )


def _for_everybody(proof: Proof) -> str:
    return "Down for everybody, or recorded" if proof.recorded else "Down for everybody"


def _unexcused(proof: Proof) -> Array:
    return np.subtract(proof.failed_requests, proof.excused_requests)
