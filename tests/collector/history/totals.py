"""Actual and expected totals of the history, in comparable form."""

from collector.ledger.columns import RowKey
from fivenines_core.wire.categories import Source
from fivenines_core.wire.counts import CountVector
from fivenines_core.wire.totals import Totals
from tests.collector.history.history_samples import SERIES


def expected(
    kind: str, known: dict[int, tuple[int, dict[RowKey, CountVector]]]
) -> dict[tuple[object, ...], tuple[int, ...]]:
    """By a plain loop: what a roll-up of the newest versions must say."""
    sums: dict[tuple[object, ...], list[int]] = {}
    for start, (_, rows) in known.items():
        for (number, flags), tally in rows.items():
            one = SERIES[number - 1]
            at_node = one.source is Source.SERVER and one.node is not None
            where = (None, None, one.resource) if kind == "tables" else (one.zone, one.check, None)
            key = (one.source, one.level, one.operation, *where, at_node, bool(flags & 1), bool(flags & 2), start)
            have = sums.setdefault(key, [0] * 7)
            sums[key] = [a + b for a, b in zip(have, tally[:7], strict=True)]
    return {key: tuple(value) for key, value in sums.items()}


def sums_of(totals: Totals) -> dict[tuple[object, ...], tuple[int, ...]]:
    found = {}
    for key, start, counts in zip(totals.key, totals.start, totals.counts.T, strict=True):
        one = totals.keys[key]
        place = (one.source, one.level, one.operation, one.zone, one.check, one.resource)
        found[(*place, one.at_node, one.untrusted, one.excluded, int(start))] = tuple(counts.tolist())
    assert len(found) == len(totals.key)
    return found
