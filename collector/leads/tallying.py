"""Sum one source's requests by the values of all their fields together, in a bounded number of rows (pure).

A row is one combination of a part, a client and the fields' values, such as the route ``/cart`` with the method ``POST``.
If there would be too many rows, the values with the fewest recent failures are summed as ``RARE``. They could be no lead.
The other values are *named*.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from functools import lru_cache
from itertools import count
from math import inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.model.routes import VALUE_LENGTH_MAX
from fivenines_core.wire.leads import ABSENT, RARE, FieldTally, TallyRow

ROWS_MAX = 300
REMEMBERED_VALUES = 200
HALF_LIFE_SECONDS = 30
LEAST_SHARES = (0.0, 0.01, 0.03, 0.1, 0.3, inf)
"""The share of the recent failures that a value needs to be named. Each is tried until the rows are few enough."""
_PART, _CLIENT = " part", " client"
"""The part and the client are tallied like two more fields. No real field's name begins with a blank."""

type _Ints = NDArray[np.integer]


class Values(NamedTuple):
    """A field's distinct ``texts``, and for each item the index of its own."""

    texts: list[str]
    indexes: _Ints

    @classmethod
    def of(cls, texts: Sequence[str]) -> Values:
        """Return the values of the items that have these texts."""
        index_of: defaultdict[str, int] = defaultdict(count().__next__)
        indexes = np.fromiter(map(index_of.__getitem__, texts), np.int64, len(texts))
        return cls(list(index_of), indexes)

    def renamed(self, texts: Sequence[str]) -> Values:
        """Return the values with another text for each. Those that get the same become one."""
        distinct, indexes = Values.of(texts)
        return Values(distinct, indexes[self.indexes])

    def at(self, item: int) -> str:
        """Return one item's text."""
        return self.texts[int(self.indexes[item])]


class Items(NamedTuple):
    """Lines of a log or series of a counter, with the ``good`` and ``failed`` requests of each."""

    good: _Ints
    failed: _Ints
    part: Values
    fields: Mapping[str, Values]
    client: Values | None = None
    request_id: Values | None = None


class Tallying:
    """Makes the tallies of one source, for all its writers."""

    def __init__(self) -> None:
        self._recent: dict[str, dict[str, float]] = {}
        """By field and value, the recent failures of the worst values. They fade by half in ``HALF_LIFE_SECONDS``."""
        self._recent_failures = 0.0
        """All recent failures, which fade in the same way."""
        self._aged_at = 0.0
        # A client's address is not passed on. It is replaced by a serial number, which stays while it is in the cache.
        serial_numbers = count(1)
        self._number_of = lru_cache(10 * REMEMBERED_VALUES)(lambda _address: str(next(serial_numbers)))

    def tally(self, items: Items, now: float) -> FieldTally:
        """Return the rows of the items, of which there must be at least one."""
        columns = {_PART: items.part, _CLIENT: _of_failures(items.client, items.failed), **items.fields}
        shares = self._shares_of_recent_failures(columns, items.failed, now)
        # A part without recent failures needs no leads. Its share is set below every threshold, so it is never named.
        shares[_PART][shares[_PART] == 0] = -inf
        for least in LEAST_SHARES:
            named = {field: _only(values, shares[field] >= least) for field, values in columns.items()}
            rows = _rows_of_items(list(named.values()))
            if rows.max() < ROWS_MAX:
                break
        return FieldTally(fields=tuple(items.fields), rows=self._summed(items, list(named.values()), rows))

    def _shares_of_recent_failures(
        self, columns: Mapping[str, Values], failed: _Ints, now: float
    ) -> dict[str, NDArray[np.float64]]:
        """Add the new failures to the recent ones. Return for each field the share of each of its ``texts`` in them."""
        weight = 0.5 ** (abs(now - self._aged_at) / HALF_LIFE_SECONDS)
        self._aged_at = now
        self._recent_failures = weight * self._recent_failures + int(failed.sum())
        shares = {}
        for field, (texts, indexes) in columns.items():
            recent = {text: weight * failures for text, failures in self._recent.get(field, {}).items()}
            new = np.bincount(indexes, weights=failed, minlength=len(texts))
            for index in np.flatnonzero(new).tolist():
                recent[texts[index]] = recent.get(texts[index], 0.0) + new[index]
            self._recent[field] = dict(Counter(recent).most_common(REMEMBERED_VALUES))
            shares[field] = np.array([recent.get(text, 0.0) for text in texts]) / max(1.0, self._recent_failures)
        return shares

    def _summed(self, items: Items, columns: Sequence[Values], rows: _Ints) -> tuple[TallyRow, ...]:
        """Sum the items. ``rows`` has each item's row, and ``columns`` are the part, the client and then the fields."""
        good = np.bincount(rows, items.good).astype(np.int64).tolist()
        failed = np.bincount(rows, items.failed).astype(np.int64).tolist()
        # Each row takes its texts from one of its items: a failed one if it has any, for the sake of the request id.
        examples = np.zeros(len(good), np.int64)
        examples[rows] = np.arange(len(rows))
        examples[rows[items.failed > 0]] = np.flatnonzero(items.failed)  # these overwrite the good ones
        summed = []
        for row, item in enumerate(examples.tolist()):
            part, address, *values = (column.at(item) for column in columns)
            client = address if address in (ABSENT, RARE) else self._number_of(address)
            request_id = items.request_id.at(item) if items.request_id and failed[row] else ""
            summed.append(TallyRow(part, client, tuple(map(_as_text, values)), good[row], failed[row], request_id))
        return tuple(summed)


def _of_failures(clients: Values | None, failed: _Ints) -> Values:
    """Return the addresses of only the failed requests. Those of the good ones would multiply the rows."""
    if clients is None:
        return Values([ABSENT], np.zeros(len(failed), np.int64))
    return Values([ABSENT, *clients.texts], np.where(failed > 0, clients.indexes + 1, 0))


def _only(values: Values, is_named: NDArray[np.bool_]) -> Values:
    """Return the values with ``RARE`` in place of each text that ``is_named`` does not mark. ``ABSENT`` always stays."""
    if ABSENT in values.texts:
        is_named[values.texts.index(ABSENT)] = True
    return Values([*values.texts, RARE], np.where(is_named[values.indexes], values.indexes, len(values.texts)))


def _rows_of_items(columns: Sequence[Values]) -> _Ints:
    """Return a number for each item, which is the same for those that agree in all columns."""
    rows: _Ints = np.zeros(len(columns[0].indexes), np.int64)
    for texts, indexes in columns:
        # Combine the row so far and this column's value into one number, and renumber the distinct ones from 0.
        if indexes.min() != indexes.max():
            _, rows = np.unique(rows * len(texts) + indexes, return_inverse=True)
    return rows


def _as_text(value: str) -> str:
    """Defuse links and markup, since a webhook's receiver may pass a stranger's path on to a chat as it is."""
    text = one_line(value).replace("<", "‹").replace(">", "›")
    if text.startswith("/"):
        text = text.replace("://", "%3A//")
    return shorten(text, VALUE_LENGTH_MAX)
