"""Fifteen seconds of what ``make fuzz`` does for ten minutes."""

from pathlib import Path

import pytest

from tests.fuzz.storm import storm

GROWTH_BYTES_MAX = 48 * 1024 * 1024


@pytest.mark.proof(part="kills")
async def test_malformed_input_is_rejected_counted_and_leaves_the_collector_unchanged(tmp_path: Path) -> None:
    """Every response is an acceptance or a typed rejection.

    Memory stays flat, and a good batch is accepted at the end.
    """
    report = await storm(tmp_path, seconds=15, seed=20)
    assert report.wrong == [], report.summary()
    assert {"/v1/batches", "/v1/logs/fuzz"} <= set(report.routes)
    assert report.statuses[200] > 0
    assert report.refused.total() > 100
    assert report.growth_bytes() < GROWTH_BYTES_MAX, report.summary()
