"""A route's counts arrive through Prometheus, which scrapes each pod at its own time and only once in a while."""

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.on_call import OnCall
from tests.cfa.world import START

ROUTE = Series(source=Source.SERVER, host="shop/p", zone="", operation=OperationClass.CHECK, resource="shop/cart")
BEGIN, END = 120, 600


@pytest.mark.slow
@pytest.mark.parametrize("interval", [15, 60, 120])
def test_one_failing_pod_of_three_pages_once_until_it_recovers(interval: int) -> None:
    evaluator, on_call, notified = Evaluator(CfaConfig()), OnCall(), []
    for second in range(0, END + 150, 5):
        outcome = Outcome.SERVER_FAULT if second % interval == 0 and BEGIN < second <= END else Outcome.SUCCESS
        reading = Reading(series=ROUTE, at=int(START + second), counts={outcome: 5 * interval})
        readings = () if second % (interval // 3) else (reading,)
        entry = FeedEntry(
            cursor=1, received_at=START + second, host="collector", zone="", source=Source.SERVER, readings=readings
        )
        notified += [(kind, second > END) for event in evaluator.step(entry) if (kind := on_call.kind(event))]
    assert notified == [("trigger", False), ("resolve", True)]
