"""Turn the ten-second counts of a service's parts into the rows of slots that a ledger keeps (pure)."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
from msgspec import structs
from numpy.typing import NDArray

from fivenines_core.model.resources import owner_of
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import BAD_MINUTE_SHARE
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.part import SUM_OF_PARTS, Part
from fivenines_core.wire.series import Series
from fivenines_core.wire.slots import (
    BOOKED_FAILED,
    BOOKED_GOOD,
    FAILED_SLOTS,
    GOOD_SLOTS,
    ONE_REQUEST,
    SLOT_COLUMNS,
    are_worth_keeping,
)
from fivenines_core.wire.totals import Totals, key_of, merge_totals


class SlotCounts(NamedTuple):
    """Each row has the ``requests`` of one part in one ``column`` of slots, in the interval that begins at ``start``.

    ``column`` is an index into ``SLOT_COLUMNS``, which has an interval's slots of good requests and then those of
    failed.
    """

    start: Ints
    part: Ints
    column: Ints
    requests: Ints

    def where(self, is_kept: NDArray[np.bool_]) -> SlotCounts:
        """Return the marked rows."""
        return SlotCounts._make(column[is_kept] for column in self)


def slot_totals(
    batches: Iterable[SlotCounts],
    series: Sequence[Series],
    shared_start: float = NEVER,
    *,
    kept_share: float = BAD_MINUTE_SHARE,
) -> Totals:
    """Return the slots that are worth keeping. ``series`` has the series of each part's number.

    A part's slots are kept in an interval in which ``kept_share`` of a minute's requests have failed, and so are those
    of the whole service. The interval at ``shared_start`` keeps all its slots, because its other counts may have
    failures.
    """
    whole = structs.replace(series[0], resource=str(Part(owner_of(series[0].resource), SUM_OF_PARTS)))
    kept = [Totals.empty("slots")]
    for counts in batches:
        is_failure = counts.column >= FAILED_SLOTS.start
        may_matter = is_failure | (counts.start == shared_start)
        # A cell is one part in one interval. If one of its rows may matter, all of them are needed.
        cells = counts.start * len(series) + counts.part
        parts = _rows(counts.where(np.isin(cells, cells[may_matter])), series)
        parts = parts.take(are_worth_keeping(parts.counts, kept_share) | (parts.start == shared_start))
        # The service can have a bad minute only if one of its parts has.
        of_service = counts.where(np.isin(counts.start, parts.start))
        as_one_part = of_service._replace(part=np.zeros_like(of_service.part))
        kept += [parts, _rows(as_one_part, [whole])]
    return merge_totals(kept)


def _rows(counts: SlotCounts, series: Sequence[Series]) -> Totals:
    """Return totals with a row for each part in each interval. Slots hold thousandths of a request."""
    cells, rows = np.unique(counts.start * len(series) + counts.part, return_inverse=True)
    table = np.zeros((len(SLOT_COLUMNS), len(cells)), np.int64)
    np.add.at(table, (counts.column, rows), counts.requests * ONE_REQUEST)
    table[BOOKED_GOOD] = table[GOOD_SLOTS].sum(axis=0)
    table[BOOKED_FAILED] = table[FAILED_SLOTS].sum(axis=0)
    starts, parts = np.divmod(cells, len(series))
    numbers, key_of_rows = np.unique(parts, return_inverse=True)
    keys = tuple(key_of("slots", series[number]) for number in numbers.tolist())
    return Totals("slots", keys, key=key_of_rows, start=starts, version=np.ones_like(starts), counts=table)
