"""Where a segment ends: with a round of the archive's agent, or within one that is too large."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.archive.backlog import ENTRY_BYTES, Backlog
from cluster.archive.decision import Limits
from cluster.replication.messages import Ballot, Entry

LIMITS = Limits(seal_entries=10, seal_bytes=20 * ENTRY_BYTES)
ROUNDS = st.lists(st.lists(st.integers(0, 8 * ENTRY_BYTES), min_size=1, max_size=25), min_size=1, max_size=12)


@pytest.mark.slow
@given(ROUNDS)
def test_every_segment_is_within_its_limits_and_nothing_is_left_out(rounds):
    """Segments cut one after the other hold every entry once; a full one has not more entries than it may, nor many bytes more."""
    log: list[Entry] = []
    backlog, position = Backlog(), 0

    def between(first, last):
        return log[first - 1 : last]

    for number, sizes in enumerate(rounds):
        log += [Entry(len(log) + 1 + i, Ballot(1, "n"), b"x" * size) for i, size in enumerate(sizes)]
        backlog.note(position, 1, len(log), between, at=float(number))
        while True:
            end, full = backlog.cut(position, len(log), between, LIMITS)
            if not full:
                break
            assert position < end <= position + LIMITS.seal_entries
            sizes_inside = [len(entry.payload) + ENTRY_BYTES for entry in between(position + 1, end)]
            assert sum(sizes_inside[:-1]) < LIMITS.seal_bytes
            position = end
            backlog.archived(position)
    assert backlog.cut(position, len(log), between, LIMITS)[0] == len(log)


def test_entries_are_not_inspected_while_whole_rounds_fit():
    """The end of a full segment follows from the rounds' sizes alone."""
    log = [Entry(lsn, Ballot(1, "n"), b"") for lsn in range(1, 13)]
    backlog = Backlog()
    for committed in (4, 8, 12):
        backlog.note(0, 1, committed, lambda first, last: log[first - 1 : last], at=float(committed))

    def nobody(first, last):
        raise AssertionError(f"asked for {first} to {last}")

    assert backlog.cut(0, 12, nobody, LIMITS) == (8, True)
