"""An incident's cost is what the store's budget has lost."""

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.categories import Source
from tests.cfa.world import World, power_off


def probes_in(entries):
    readings = [reading for entry in entries if entry.source is Source.CANARY for reading in entry.readings]
    return [(outcome, count) for reading in readings for outcome, count in reading.counts.items()]


@pytest.mark.slow
def test_an_outage_seems_no_dearer_because_the_zones_own_canaries_are_off():
    planned_rate = sum(count for _, count in probes_in(World().run(30))) / 30
    evaluator = Evaluator(CfaConfig().model_copy(update={"inventory": Inventory(store_probes_per_second=planned_rate)}))
    world = World()
    power_off(world, 20, 45, "az1")
    entries = list(world.run(110))
    events = [event for entry in entries for event in evaluator.step(entry)]
    incident = [event.incident for event in events if event.incident.severity == "page"][-1]

    failed = sum(count for outcome, count in probes_in(entries) if outcome.is_bad)
    allowed = 0.0001 * planned_rate * 30 * 86_400
    assert incident.evidence.budget_burned == pytest.approx(failed / allowed, rel=0.05)
