"""A matrix cell counts as missing according to its own probe interval."""

from typing import Any

import pytest

from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.matrix import GRACE_SECONDS, RETURN_SECONDS, StatusMatrix
from fivenines.config import parse
from fivenines_core.wire.counts import BUCKETS

QUICK, SLOW = ("az1", "standard", "write", "fresh"), ("az1", "standard", "control", "fresh")


def row(matrix: StatusMatrix, at: float, cell: tuple[str, ...]) -> dict[str, Any]:
    matrix.advance(at)
    names = ("zone", "endpoint", "operation", "connection")
    return next(r for r in matrix.view(at, 1e-4) if tuple(r[name] for name in names) == cell)


def report_each_second(matrix: StatusMatrix, first: float, last: float) -> None:
    """The quick cell answers each second."""
    for second in range(int(first), int(last) + 1):
        matrix.advance(second)
        matrix.add(matrix.cell_index(QUICK), second, (1, 0, 0, 0))


def test_after_a_zones_return_a_rarely_probed_cell_is_missed_after_two_intervals() -> None:
    matrix = StatusMatrix({"control": 30.0})
    matrix.add(matrix.cell_index(SLOW), 1000, (1, 0, 0, 0))
    report_each_second(matrix, 1000, 1010)
    assert row(matrix, 1200.0, SLOW)["due_in_seconds"] == 0.0  # the zone is silent: missed like everything in it
    report_each_second(matrix, 1300, 1302)
    assert row(matrix, 1302.0, SLOW)["verdict"] == "unobserved"
    assert row(matrix, 1302.0, SLOW)["due_in_seconds"] == 2 * 30.0 + GRACE_SECONDS - 2
    report_each_second(matrix, 1303, 1380)
    assert row(matrix, 1380.0, SLOW)["due_in_seconds"] == 0.0


def test_a_frequently_probed_cell_is_missed_at_once() -> None:
    matrix = StatusMatrix({"control": 30.0})
    matrix.cell_index(QUICK)
    matrix.add(matrix.cell_index(SLOW), 1000, (1, 0, 0, 0))
    assert row(matrix, 1001.0, QUICK)["due_in_seconds"] == 0.0
    assert row(matrix, 1001.0, SLOW)["due_in_seconds"] == 0.0


def test_the_start_of_each_cells_reporting_survives_a_snapshot() -> None:
    """A gap counts only if it is longer than a few seconds."""
    matrix = StatusMatrix({"control": 30.0})
    matrix.cell_index(SLOW)
    report_each_second(matrix, 1000, 1005)
    matrix.add(matrix.cell_index(QUICK), 1005 + RETURN_SECONDS, (1, 0, 0, 0))
    again = StatusMatrix({"control": 30.0})
    again.load(matrix.state())
    assert row(again, 1021.0, SLOW)["due_in_seconds"] == 2 * 30.0 + GRACE_SECONDS - 21


@pytest.mark.parametrize(("slow", "bucket", "median_ms"), [("300ms", 9, 650), ("2.5s", 12, 2500), ("7s", 11, 4500)])
def test_the_median_follows_the_bounds_of_a_service_with_its_own_limit(slow: str, bucket: int, median_ms: int) -> None:
    config = parse(f"services: {{shop: {{url: 'http://shop.test/', within: 9s, slow: {slow}}}}}", "f.yaml")
    matrix, cell = CanaryStatistics(config.cfa).matrix, ("local", "shop", "check", "fresh")
    matrix.advance(100)
    matrix.add(matrix.cell_index(cell), 100, (1, 0, 0, 0), tuple(int(each == bucket) for each in range(BUCKETS)))
    assert row(matrix, 100, cell)["latency_ms_p50"] == median_ms
