"""A column of integers comes back as it was, and damage is noticed."""

import numpy as np
import pytest

from fivenines_core.wire.packed_integers import pack, pack_columns, unpack, unpack_columns

EDGES = [sign * 2**bits + step for bits in (7, 15, 31) for sign in (1, -1) for step in (-1, 0)]


@pytest.mark.parametrize("values", [[], [0], [2**63 - 1, -(2**63)], *([0, edge] for edge in EDGES)])
def test_a_column_comes_back_unchanged(values):
    assert unpack(pack(np.array(values, np.int64))).tolist() == values


def test_a_damaged_column_is_refused():
    packed = pack(np.arange(1000))
    with_a_wrong_bit = packed[:-9] + bytes([packed[-9] ^ 1]) + packed[-8:]
    for damaged in (b"", b"x" + packed[1:], packed[:-5], with_a_wrong_bit):
        with pytest.raises(ValueError, match="damaged"):
            unpack(damaged)


@pytest.mark.parametrize("table", [[[], []], [[0, 1], [2**40, -300]]])
def test_a_table_comes_back_unchanged_unless_it_is_damaged(table):
    packed = pack_columns(np.array(table, np.int64))
    assert unpack_columns(packed).tolist() == table
    with pytest.raises(ValueError, match="damaged"):
        unpack_columns(packed[:-1])
