"""Read further fields from only some lines, since each field costs time in every line that it is read from (pure)."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.columns import Column, ParsedLines
from collector.logs.lines.log_format import STATUS, Found, LogFormat


class SecondLook(NamedTuple):
    """The ``fields`` to read from the lines that ``choose`` marks. They are empty in the other lines."""

    fields: tuple[str, ...]
    choose: Callable[[ParsedLines], NDArray[np.bool_]]

    def complete(self, lines: ParsedLines, found: Found, log_format: LogFormat) -> ParsedLines:
        """Add the missing columns to the ``lines``, which were made from what a format has ``found``."""
        missing = [field for field in self.fields if field not in lines.columns]
        chosen = np.flatnonzero(self.choose(lines))
        again = log_format.parse([found.lines[index] for index in chosen.tolist()], (STATUS, *missing))
        # The values can be matched to the lines only if all chosen lines were found again together.
        values = next((each.values for each in again.found if len(each.lines) == len(chosen)), {})
        columns = dict(lines.columns)
        for field in missing:
            # A column has its distinct values, and an index into them for each line. The empty value is put first, so
            # that the lines that were not chosen can have the index 0.
            of_chosen = Column.of(["", *values.get(field, [""] * len(chosen))])
            indexes = np.zeros(len(lines), np.int32)
            indexes[chosen] = of_chosen.indexes[1:]
            columns[field] = Column(of_chosen.values, indexes)
        return replace(lines, columns=columns)
