"""Lay out the workbook's downtime by checks, servers and clients, and the sheet of the slots behind it (pure).

This is for a contract that has no intervals of its own, and so counts downtime by fivenines' own rules.

Some seconds depend on more than a row shows, such as a run of failures or the requests of other tenants. So a cell has a
formula only where that gives the stated value.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import groupby, islice
from typing import NamedTuple

from cfa.contracts.proof import Proof
from cfa.reports.model.period import Period
from cfa.reports.rendering.workbook_cells import SECONDS, Cell, Column, ColumnSheet, Formula, explained, local_times
from cfa.uptime.requests.rules import MIN_REQUESTS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS

MAX_SLOTS = 50_000
"""A month may have half a million, which no mail would hold."""


class _Slot(NamedTuple):
    source_number: int
    """Clients may be two sources: their attempts, and their whole calls."""
    source: str
    start: int
    requests: float
    failed: float
    seconds: float


class Sources:
    """The sources of one service or part. ``slots`` is the sheet of its slots, if it has any."""

    def __init__(self, sheet_name: str, proof: Proof, period: Period) -> None:
        self._proof = proof
        slots = list(islice(_slots_of(proof), MAX_SLOTS))
        self.slots = _slots_table(sheet_name, slots, period) if slots else None
        self.slot_starts = [slot.start for slot in slots]
        self._sums = _sums_by_row(slots, self.slots, proof) if self.slots else {}

    def columns(self) -> dict[str, Column]:
        """Return a column of seconds for each source."""
        proof = self._proof
        heading = "Checks, or recorded (s)" if proof.recorded else "Checks (s)"
        columns = {"checks": Column(heading, proof.checks_seconds, SECONDS)}
        for source, seconds in (("servers", proof.servers_seconds), ("clients", proof.clients_seconds)):
            if seconds:
                cells = [explained(stated, self._formulas(source, row)) for row, stated in enumerate(seconds)]
                columns[source] = Column(f"{source.capitalize()} (s)", cells, SECONDS)
        return columns

    def explanation(self) -> str:
        """Return the text above the columns."""
        cause = cause_of_rows(self._proof)
        text = f"Each row is five minutes with {cause}, and costs the seconds that count at its worst source."
        if set(self._proof.seconds) != {INTERVAL_SECONDS}:
            text += " Each event has a row of its own, and so has the time before or after it in those five minutes."
        if self._proof.requests:
            text += " The requests are those of the worst source that counts any."
        if self.slots:
            text += f" Where seconds are a sum of slots, they follow the requests on the sheet “{self.slots.name}”."
        return text

    def _formulas(self, source: str, row: int) -> Iterator[Formula]:
        """Yield the formulas that may explain a source's seconds in a row: sums of its slots, then the failed share."""
        proof = self._proof
        yield from self._sums.get((source, row), ())
        if proof.requests:
            unexcused = proof.failed_requests[row] - proof.excused_requests[row]
            seconds = unexcused / max(proof.requests[row] or 0, MIN_REQUESTS) * proof.seconds[row]
            yield Formula(f"({{failed}}-{{excused}})/MAX({{requests}},{MIN_REQUESTS})*{{length}}", seconds)


def cause_of_rows(proof: Proof) -> str:
    """Return the words that complete "Each row is an interval with …"."""
    return "a failure or with recorded downtime" if proof.recorded else "a failure"


def _slots_of(proof: Proof) -> Iterator[_Slot]:
    for number, slots in enumerate(proof.slots):
        for values in zip(slots.start, slots.requests, slots.failed_requests, slots.downtime_seconds, strict=True):
            yield _Slot(number, slots.source, *values)


def _slots_table(name: str, slots: list[_Slot], period: Period) -> ColumnSheet:
    explanation = (
        "Each row is a slot of ten seconds. Its downtime is a formula where it is the slot's own failed share. Elsewhere "
        "it also depends on the slots around it, or on an outage that hit everybody: see “How this was counted”."
    )
    if len(slots) == MAX_SLOTS:
        explanation += f" Only the first {MAX_SLOTS:,} slots are listed. The report's JSON file has all."
    columns = {
        "local": local_times([slot.start for slot in slots], period),
        "source": Column("Source", [slot.source for slot in slots]),
        "requests": Column("Requests", [slot.requests for slot in slots]),
        "failed": Column("Failed and counted", [slot.failed for slot in slots]),
        "cost": Column("Downtime (s)", list(map(_cost_of, slots)), SECONDS),
    }
    return ColumnSheet(name, explanation, columns)


def _cost_of(slot: _Slot) -> Cell:
    seconds = slot.failed / max(slot.requests, 1) * SLOT_SECONDS
    return explained(slot.seconds, [Formula(f"{{failed}}/MAX({{requests}},1)*{SLOT_SECONDS}", seconds)])


def _sums_by_row(slots: list[_Slot], table: ColumnSheet, proof: Proof) -> dict[tuple[str, int | None], list[Formula]]:
    """Return the sums of the slots, by source and index of their row in the proof."""
    sums = defaultdict(list)
    first = 0
    for (_, source, row), group in groupby(
        slots, lambda slot: (slot.source_number, slot.source, proof.row_at(slot.start))
    ):
        seconds = [slot.seconds for slot in group]
        cells = table.cells_of("cost", first, first + len(seconds) - 1)
        sums[source, row].append(Formula(f"SUM({cells})", sum(seconds)))
        first += len(seconds)
    return sums
