"""The reported time to detect an outage matches the detector's behaviour."""

import numpy as np
import pytest

from cfa.config import CfaConfig
from cfa.dynamodb.tables.views import (
    SLOW_DETECTION_SECONDS,
    outage_detection_seconds,
    slow_to_detect_tables,
    table_view,
)
from cfa.engine.evaluator import Evaluator
from cfa.statistics.outage import seconds_to_detect
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series

BEGIN = 1_795_000_200
SERIES = Series(source=Source.SERVER, host="a", zone="az1", operation=OperationClass.WRITE, resource="orders")


def counted(evaluator: Evaluator, at: float, outcome: Outcome, count: int) -> list[str]:
    """Count so many writes at a server, let ten seconds pass, and return the events."""
    reading = Reading(series=SERIES, at=int(at), counts={outcome: count})
    entry = FeedEntry(cursor=1, received_at=at, host="a", zone="az1", source=Source.SERVER, readings=(reading,))
    evaluator.require_counters().ingest(entry)
    return [event.event for event in evaluator.require_counters().evaluate(at + 10)]


@pytest.mark.slow
@pytest.mark.parametrize("gap", [1200.0, 120.0, 10.0, 2.0, 0.5, 0.01])
def test_an_outage_is_detected_at_the_predicted_time(gap: float) -> None:
    """Rates range from three requests an hour to a hundred a second. The tolerance is one tick or request."""
    evaluator, step = Evaluator(CfaConfig()), max(10.0, gap)
    at, count = float(BEGIN), round(step / gap)
    for _ in range(round(min(86_400, 400 * step) / step)):
        assert counted(evaluator, at, Outcome.SUCCESS, count) == []
        at += step
    fleet = evaluator.require_counters().counter_set
    predicted, began = float(outage_detection_seconds(fleet, np.array([1]))[0]), at
    while not counted(evaluator, at, Outcome.SERVER_FAULT, count):
        at += step
    assert at + 10 - began == pytest.approx(predicted, abs=max(10, 2.5 * gap))
    assert [row["scope"] for row in slow_to_detect_tables(fleet)] == (
        [{"table": "orders"}] if predicted > SLOW_DETECTION_SECONDS else []
    )


def test_there_is_no_detection_time_without_requests() -> None:
    evaluator = Evaluator(CfaConfig())
    for n in range(10):
        counted(evaluator, BEGIN + 10.0 * n, Outcome.SUCCESS, 100)
    assert table_view(evaluator.require_counters().counter_set, 0)["outage_seen_after_seconds"] == {
        "read": None,
        "write": 30,
    }


@pytest.mark.parametrize(
    ("requests", "failures", "seconds"),
    [
        ([0, 0, 1, 6, 24], 1, 3_600),
        ([300, 1_800, 3_600, 21_600, 86_400], 15, 15),
        ([0, 0, 0, 0, 10_000], 15, 21_600),
        ([0, 0, 0, 0, 0], 15, np.nan),
    ],
    ids=["an hourly check", "each second", "a batch at midnight", "nothing"],
)
def test_the_detection_time_follows_the_recent_request_rate(requests: list[int], failures: int, seconds: float) -> None:
    """It uses the last 5 minutes, 30 minutes, hour, 6 hours and day."""
    found = seconds_to_detect(np.array(requests)[:, None], failures)
    assert found.tolist() == pytest.approx([seconds], nan_ok=True)
