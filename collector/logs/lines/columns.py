"""Hold parsed lines as columns, so that each distinct value is worked on only once (pure)."""

import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import compress, count
from math import nan
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.ledger.grouping import renumbered
from collector.logs.lines.durations import seconds_in
from collector.logs.lines.log_format import DURATION, PATH, STATUS, TIME, USER_AGENT, Conventions, Found, TimeOf
from collector.logs.lines.times import parse_times
from fivenines_core.model.health_checks import HEALTH_CHECKERS, LOGGED_MONITORING_PATH

HEALTH_CHECK = "is a health check"
"""The name of a column that all lines get. Its value is empty unless the path or the user agent is a health check's."""
NOT_READ = "\0"
"""The value of the lines that are not in a column's sample."""
_COUNTED_NUMBERS_MAX = 10_000
"""Up to this number, counting finds the distinct ones faster than sorting."""
_FRACTION = re.compile(r"[.,]0*[1-9]")


class Column(NamedTuple):
    """A field's distinct ``values``, and for each line the index of its own. A line without the field has ``""``.

    Lines with ``GET``, ``PUT`` and ``GET`` give the values ``["GET", "PUT"]`` and the indexes ``[0, 1, 0]``.
    """

    values: list[str]
    indexes: NDArray[np.int32]

    @classmethod
    def of(cls, texts: Sequence[str]) -> Column:
        """Return the column that has these values in its lines."""
        # Looking up a new value gives it the next free index.
        index_of: defaultdict[str, int] = defaultdict(count().__next__)
        indexes = np.fromiter(map(index_of.__getitem__, texts), np.int32, len(texts))
        return cls(list(index_of), indexes)

    @classmethod
    def of_sample(cls, texts: Sequence[str], is_chosen: NDArray[np.bool_]) -> Column:
        """Return the column that has these values only in the marked lines, and ``NOT_READ`` in the others."""
        # ``NOT_READ`` is put first, so that the lines that were not chosen can have the index 0.
        of_chosen = cls.of([NOT_READ, *compress(texts, is_chosen.tolist())])
        indexes = np.zeros(len(texts), np.int32)
        indexes[is_chosen] = of_chosen.indexes[1:]
        return cls(of_chosen.values, indexes)

    def converted(self, convert: Callable[[str], object]) -> NDArray[Any]:
        """Return the result of a function for each line."""
        return np.asarray(np.array(list(map(convert, self.values)))[self.indexes])

    def as_times(self) -> NDArray[np.float64]:
        """Return each line's value as a time, or NaN."""
        times, _ = parse_times(self.values)
        return times[self.indexes]

    def where(self, is_kept: NDArray[np.bool_]) -> Column:
        """Return the marked lines."""
        indexes = self.indexes[is_kept]
        if len(self.values) == 1 and len(indexes):  # most formats lack several fields
            return Column(self.values, indexes)
        kept, new_indexes = _distinct(indexes)
        return Column([self.values[index] for index in kept.tolist()], new_indexes.astype(np.int32))


@dataclass(frozen=True, slots=True, kw_only=True)
class ParsedLines:
    """Some lines of one format. Unknown numbers are NaN, and a line whose ``logged_at`` is NaN is unreadable.

    ``columns`` has only the fields that were asked for. ``fields`` names all that one sample line has.
    """

    conventions: Conventions
    fields: list[str]
    columns: dict[str, Column]
    logged_at: NDArray[np.float64]
    is_local: NDArray[np.bool_]
    """True for a time without an offset, which ``logged_at`` has as if it were UTC."""
    seconds: NDArray[np.float64]
    seconds_to_end: NDArray[np.float64]
    """The request's duration, and the part of it that lies after the logged time."""

    def __len__(self) -> int:
        return len(self.logged_at)

    def has(self, field: str) -> bool:
        """Return whether any line has a field."""
        return any(self.columns[field].values)

    def waited_seconds(self, is_chosen: NDArray[np.bool_]) -> NDArray[np.float64]:
        """Return how long the callers of the marked lines have waited at least, or NaN."""
        seconds = self.seconds[is_chosen]
        if not self.conventions.waited_between or not len(seconds):
            return seconds
        start, end = (self.columns[field].where(is_chosen).as_times() for field in self.conventions.waited_between)
        # Whole seconds, which are Cloudflare's default, differ by 1 for a caller that left just after a second's turn.
        are_whole = (start % 1 == 0) & (end % 1 == 0)
        at_least = np.where(are_whole, end - start - 1, end - start)
        return np.where(end >= start, np.fmax(at_least, seconds), seconds)

    def combinations(self, fields: Sequence[str]) -> tuple[list[tuple[str, ...]], NDArray[np.int64]]:
        """Return the distinct combinations of some fields' values, and for each line the index of its own."""
        columns = [self.columns[field] for field in fields]
        indexes = np.zeros(len(self), np.int64)
        # Lines get the same index if they agree in all columns so far. Each step combines that index and the next
        # column's into one number, and renumbers the distinct ones from 0.
        for column in columns:
            if len(column.values) > 1:
                _, indexes = _distinct(indexes * len(column.values) + column.indexes)
        example_lines = np.zeros(indexes.max() + 1, np.int64)  # one line of each combination
        example_lines[indexes] = np.arange(len(self))
        values = ([column.values[index] for index in column.indexes[example_lines].tolist()] for column in columns)
        return list(zip(*values, strict=True)), indexes

    def where(self, is_kept: NDArray[np.bool_]) -> ParsedLines:
        """Return the marked lines."""
        return replace(
            self,
            columns={field: column.where(is_kept) for field, column in self.columns.items()},
            logged_at=self.logged_at[is_kept],
            is_local=self.is_local[is_kept],
            seconds=self.seconds[is_kept],
            seconds_to_end=self.seconds_to_end[is_kept],
        )


def _distinct(numbers: NDArray[np.integer]) -> tuple[NDArray[np.integer], NDArray[np.int64]]:
    """Return the distinct numbers in ascending order, and for each of the ``numbers`` its index among them."""
    if numbers.max(initial=0) > _COUNTED_NUMBERS_MAX:
        return np.unique(numbers, return_inverse=True)
    return renumbered(numbers)


def as_columns(found: Found, fields: Sequence[str], time_format: str = "") -> ParsedLines:
    """Convert the times and durations of some lines, and make a column of each of the ``fields``."""
    conventions = found.conventions
    logged_at, is_local = parse_times(found.values[TIME], time_format or conventions.time_format)
    if any(name.endswith("[UTC]") for name in found.fields):  # Azure's portal has the zone only in the header
        is_local[:] = False
    absent = Column([""], np.zeros(len(logged_at), np.int32))
    wanted = {DURATION, *fields, *conventions.own_fields}
    columns = {each: Column.of(found.values[each]) if each in found.values else absent for each in wanted}
    columns[HEALTH_CHECK] = _health_checks(found.values.get(PATH, ()), columns.get(USER_AGENT, absent))
    unit_seconds = conventions.duration_unit_seconds
    if conventions.fractions_are_seconds and any(map(_FRACTION.search, columns[DURATION].values)):
        unit_seconds = 1.0
    durations = [seconds_in(text, unit_seconds) for text in columns[DURATION].values]
    seconds = np.array(durations, np.float64)[columns[DURATION].indexes]
    if DURATION in fields and None in durations:
        # A setting needs the duration, so a success without one may have been too slow. A failure counts in any case.
        is_unreadable = np.array([each is None for each in durations])[columns[DURATION].indexes]
        is_success = np.array([status.startswith(("2", "3")) for status in found.values[STATUS]])
        logged_at[is_unreadable & is_success] = nan
    if conventions.time_of is TimeOf.START_IF_IN_MS:
        is_start = columns[DURATION].converted(lambda text: text.endswith("ms"))
    else:
        is_start = np.full(len(seconds), conventions.time_of is TimeOf.START)
    return ParsedLines(
        conventions=conventions,
        fields=found.fields,
        columns=columns,
        logged_at=logged_at,
        is_local=is_local,
        seconds=seconds,
        seconds_to_end=np.where(is_start & ~np.isnan(seconds), seconds, 0.0),
    )


def _health_checks(paths: Sequence[str], agents: Column) -> Column:
    """Return the column ``HEALTH_CHECK``. A column of the paths would be slower, since nearly all of them differ."""
    is_check = agents.converted(lambda agent: agent.startswith(HEALTH_CHECKERS))
    if of_checks := set(filter(LOGGED_MONITORING_PATH.fullmatch, set(paths))):
        is_check |= np.fromiter(map(of_checks.__contains__, paths), np.bool_, len(paths))
    return Column(["", "yes"], is_check.astype(np.int32))
