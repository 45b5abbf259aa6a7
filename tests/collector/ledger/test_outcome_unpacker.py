"""Unpacking only the outcomes gives what a full unpacking gives, and never passes on a damaged count."""

import contextlib

import numpy as np

from collector.ledger import columns

OUTCOME_COLUMNS = 9


def table(rows, seed, failures=0):
    """Five probes of each series, with random latencies."""
    counts = np.zeros((columns.COLUMNS, rows), dtype=np.int64)
    counts[0], counts[2], counts[3, :1] = np.arange(1, rows + 1), 5, failures
    counts[OUTCOME_COLUMNS:] = np.random.default_rng(seed).integers(0, 2, counts[OUTCOME_COLUMNS:].shape)
    return counts


def test_any_sequence_of_intervals_is_unpacked_as_in_full() -> None:
    shapes = [
        (0, 0),
        (0, 0),
        (1, 0),
        (1, 0),
        (2, 0),
        *[(20, 0)] * 3,
        (20, 1),
        (20, 0),
        (21, 0),
        (3, 0),
        (0, 0),
        (20, 0),
    ]
    unpacker = columns.OutcomeUnpacker()
    for seed, (rows, failures) in enumerate(shapes):
        counts = table(rows, seed, failures)
        assert np.array_equal(unpacker.unpack(columns.pack_table(counts)), counts[:OUTCOME_COLUMNS])


def test_damage_is_reported_or_leaves_the_outcomes_intact() -> None:
    unpacker, counts = columns.OutcomeUnpacker(), table(20, 1, failures=2)
    for seed in (2, 3):
        unpacker.unpack(columns.pack_table(table(20, seed)))
    body, unpacked = columns.pack_table(counts), []
    for index in range(len(body)):
        for damaged in (body[:index], body[:index] + bytes([body[index] ^ 4]) + body[index + 1 :]):
            with contextlib.suppress(ValueError):
                unpacked.append(unpacker.unpack(damaged))
    assert len(unpacked) < 10
    assert all(np.array_equal(one, counts[:OUTCOME_COLUMNS]) for one in unpacked)
