"""DynamoDB endpoints that only some locations probe."""

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import status_view
from fivenines_core.model.inventory import Inventory
from tests.cfa.engine.feeding import evaluate
from tests.cfa.world import ENDPOINTS, REFUSED, START, ZONES, World


def evaluator(chosen):
    inventory = Inventory(locations=ZONES, endpoints=dict.fromkeys(ENDPOINTS, ()) | chosen)
    return Evaluator(CfaConfig(inventory=inventory))


def incidents(chosen, fails):
    world = World(scraping=False)
    world.during(10, 20, lambda _, attempt: REFUSED._replace(router=False) if fails(attempt) else None)
    entries = (
        structs.replace(
            entry, readings=tuple(r for r in entry.readings if entry.zone in chosen.get(r.series.check, ZONES))
        )
        for entry in world.run(22)
    )
    return evaluate(entries, evaluator(chosen))[0].incidents()


@pytest.mark.slow
@pytest.mark.parametrize("down", [ENDPOINTS[:1], ENDPOINTS[:2]])
def test_an_outage_of_all_that_one_location_probes_alone_pages(down):
    chosen = {name: ("az1", "never-joined") if name in down else ("az2", "az3") for name in ENDPOINTS}
    opened = incidents(chosen, lambda attempt: attempt.endpoint in down)
    assert {incident.scope.get("endpoint") for incident in opened if incident.severity == "page"} == set(down)


@pytest.mark.slow
def test_a_location_that_others_contradict_still_gives_a_ticket():
    opened = incidents({ENDPOINTS[0]: ("az2",)}, lambda attempt: attempt.zone == "az1")
    assert [(incident.severity, incident.scope) for incident in opened] == [("ticket", {"observer_zone": "az1"})]


def test_the_matrix_leaves_out_a_location_that_is_no_longer_chosen():
    engine, _ = evaluate(World(scraping=False).run(3), evaluator({ENDPOINTS[0]: ("az2",)}))
    matrix = status_view(engine, START + 4).matrix
    assert {cell.zone for cell in matrix if cell.check == ENDPOINTS[0]} == {"az2"}
    assert {cell.zone for cell in matrix if cell.check == ENDPOINTS[1]} == set(ZONES)
