"""The status is not OK during a page, whichever detector opened it."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from prometheus_client import CollectorRegistry

from cfa.api.metrics import CfaMetrics
from cfa.api.routes import Api
from cfa.config import CfaConfig
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import overview_of, status_view
from cfa.state.database import EngineDatabase
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Series
from tests.cfa.messages.scenarios import entries_of

CONFIG = CfaConfig.model_validate({"objectives": {"slow": {"shop": {"limit_ms": 500}}}})
ROUTE = Series(source=Source.SERVER, host="az1-server-1", zone="az1", operation=OperationClass.CHECK, resource="shop/a")
HEALTHY = {"counts": {Outcome.SUCCESS: 40}}
FAILING = {"counts": {Outcome.SUCCESS: 30, Outcome.SERVER_FAULT: 10}}
SLOW = HEALTHY | {"latency": (0, 0, 10, *[0] * 8, 30, 0)}


def evaluated(fields):
    """Return an evaluator after a minute of these counters, whose canaries have just reported."""
    evaluator = Evaluator(CONFIG)
    for entry in entries_of(60, Source.SERVER, lambda at: {"readings": (Reading(series=ROUTE, at=int(at), **fields),)}):
        evaluator.step(entry)
    evaluator.canary_at = evaluator.at
    return evaluator


@pytest.mark.parametrize(("fields", "state"), [(HEALTHY, "OK"), (FAILING, "ALARM"), (SLOW, "ALARM")])
def test_a_page_from_counters_is_an_alarm_and_hides_no_lack_of_data(fields, state):
    evaluator = evaluated(fields)
    assert status_view(evaluator, evaluator.at).state == state
    assert overview_of(evaluator, evaluator.at + 60).state == "INSUFFICIENT_DATA"  # the mitigator reads only this


@pytest.mark.parametrize(("severity", "state"), [("page", "ALARM"), ("ticket", "OK")])
async def test_a_page_of_the_counter_pipeline_is_an_alarm(tmp_path, severity, state):
    incident, evaluator = replace(evaluated(FAILING).incidents()[0], severity=severity), evaluated(HEALTHY)
    with EngineDatabase(tmp_path / "state") as database:
        engine = await Engine.open(
            CONFIG, database, object(), lambda _: evaluator, ("log",), clock=lambda: evaluator.at
        )
        engine.counter_pipeline = SimpleNamespace(open_incidents=lambda: [incident])
        api = Api(engine, database, CfaMetrics(engine, Outbox(database, ())), CollectorRegistry())
        assert api.current_status().state == state
