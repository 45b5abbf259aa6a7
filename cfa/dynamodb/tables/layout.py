"""Convert between the numbers of rows, subjects, sides and roll-ups (pure). Most functions also take arrays.

Rows come in pairs: one for reads (side 0), then one for writes (side 1). Subject 3 therefore has the rows 6 and 7.
Roll-ups have their own arrays. Those begin with a service-wide pair for each vantage, and go on with one for each group.
"""

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.statistics.cube import SIDES

ROWS_PER_PAIR = len(SIDES)
BOTH_SIDES = range(ROWS_PER_PAIR)
SERVICE_ROWS = 2 * ROWS_PER_PAIR
"""The number of service-wide roll-ups: a pair for the clients, and a pair for the servers."""


def row_of[Number: (int, Rows)](subject: Number, side: Number | int) -> Number:
    """Return the row of a subject's reads or writes."""
    return ROWS_PER_PAIR * subject + side


def rows_of(subject: int) -> Rows:
    """Return both rows of a subject."""
    return np.array([row_of(subject, side) for side in BOTH_SIDES], np.int64)


def subject_of[Number: (int, Rows)](row: Number) -> Number:
    """Return the subject that a row belongs to."""
    return row // ROWS_PER_PAIR


def side_of[Number: (int, Rows)](row: Number) -> Number:
    """Return the index in ``SIDES`` of a row or a roll-up."""
    return row % ROWS_PER_PAIR


def service_wide_rollup[Number: (int, Rows)](vantage: Number, side: Number | int) -> Number:
    """Return the roll-up that sums the reads or writes of all of a vantage's tables."""
    return ROWS_PER_PAIR * vantage + side


def is_service_wide(rollups: Rows) -> NDArray[np.bool_]:
    """Return a mask of the roll-ups that sum all tables, rather than a group."""
    return rollups < SERVICE_ROWS


def group_rollup[Number: (int, Rows)](group: Number, side: Number | int) -> Number:
    """Return the roll-up that sums a group's reads or writes."""
    return SERVICE_ROWS + ROWS_PER_PAIR * group + side


def group_of[Number: (int, Rows)](rollup: Number) -> Number:
    """Return the group that a roll-up sums. It must not be a service-wide one."""
    return (rollup - SERVICE_ROWS) // ROWS_PER_PAIR


def other_vantage(vantage: int) -> int:
    """Return the index of the servers for that of the clients, and the reverse."""
    return 1 - vantage
