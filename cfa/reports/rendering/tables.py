"""Hold a table of the operator's report, which its page, its PDF and both forms of its mail show alike (pure)."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from fivenines_core.model.plain_text import one_line

Tone = Literal["ok", "breach", "not_enough_evidence", "unobserved"]
"""The templates have a colour for each: green, red, amber and grey."""


class TableRow(NamedTuple):
    """A name with its figures. The ``remark`` stands below the name, so that the row fits a phone."""

    name: str
    remark: str
    figures: tuple[str, ...]
    tone: Tone = "unobserved"
    is_heading: bool = False
    """True for a group, whose services follow it."""


class Table(NamedTuple):
    """Rows, the worst first. ``columns`` has the heading of the names, and then those of the figures."""

    heading: str
    columns: tuple[str, ...]
    rows: Sequence[TableRow]
    tone: Tone = "unobserved"
    left_out: int = 0
    """The number of further rows."""

    def as_text(self, most: int | None = None) -> list[str]:
        """Return the headings and the first rows as lines with aligned columns. A row's remark ends its line."""
        rows = self.rows[:most]
        indent = "  " if any(row.is_heading for row in rows) else ""
        cells = [
            self.columns,
            *((("" if row.is_heading else indent) + one_line(row.name), *row.figures) for row in rows),
        ]
        widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
        remarks = ["", *(row.remark for row in rows)]
        lines = []
        for row, remark in zip(cells, remarks, strict=True):
            padded = [cell.ljust(width) for cell, width in zip(row, widths, strict=True)]
            lines.append("   ".join([*padded, remark]).rstrip())
        return lines
