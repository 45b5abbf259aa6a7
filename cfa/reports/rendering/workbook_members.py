"""Lead from the sheet of one service or part to its column on the sheet that combines several (pure)."""

from collections import defaultdict
from collections.abc import Iterator

from cfa.contracts.proof import Proof
from cfa.reports.rendering.workbook_cells import SECONDS, Column, Formula, explained, value_of
from cfa.reports.rendering.workbook_rows import LineSheets


class Member:
    """One of the services or parts of a combined line, with its own proof and the sheets that show it."""

    def __init__(self, proof: Proof, sheets: LineSheets) -> None:
        self._proof = proof
        self._sheets = sheets
        self._slots_at = defaultdict(list)
        for index, start in enumerate(sheets.slot_starts):
            self._slots_at[start].append(index)

    def column(self, title: str, combined: Proof) -> Column:
        """Return its failed seconds in each combined row. They are formulas where its own sheets have those seconds."""
        rows = zip(combined.start, combined.seconds, combined.seconds_by_line[self._proof.service], strict=True)
        cells = [explained(stated, self._formulas(start, seconds)) for start, seconds, stated in rows]
        return Column(f"{title} (s)", cells, SECONDS, width=14)

    def _formulas(self, start: int, seconds: int) -> Iterator[Formula]:
        """Yield the formulas that may explain a time: its own slot, then its portion of the row that contains it."""
        rows, slots, _, _ = self._sheets
        if slots:
            for index in self._slots_at.get(start, ()):
                yield Formula(slots.cell("cost", index), value_of(slots.columns["cost"].cells[index]))
        row = self._proof.row_at(start)
        if row is None:
            return
        if shares := rows.columns.get("share"):
            yield Formula(rows.cell("share", row) + "*{length}", value_of(shares.cells[row]) * seconds)
        else:
            text = f"{rows.cell('cost', row)}*{{length}}/{rows.cell('length', row)}"
            yield Formula(text, self._proof.downtime_seconds[row] * seconds / self._proof.seconds[row])
