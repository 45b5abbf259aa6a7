"""The requests that the ledger leaves out reach the graphs of a service and of its part."""

import pytest

from fivenines_core.wire.categories import Outcome
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.api.test_part_routes import DAY, INVENTORY
from tests.cfa.process_support import config_for, get
from tests.collector.tenant_ledger import write_tenants

pytestmark = pytest.mark.slow


async def test_a_tenants_refusals_are_in_its_graph_and_its_services_but_are_no_failures(tmp_path):
    write_tenants(tmp_path / "ledger", DAY.start, of_t7=Outcome.CUSTOMER_FAULT)
    query = f"service=shop&service=shop/t7&service=shop/t8&start={DAY.start}&end={DAY.start + 600}&source=servers"
    async with collector(tmp_path / "ledger") as client:
        config = config_for(tmp_path, client.base).model_copy(update={"inventory": INVENTORY})
        async with engine(config):
            graphs = (await get(config, f"/v1/history?{query}"))[1]["services"]
    refused = {name: graph["refused"] for name, graph in graphs.items()}
    assert refused == {"shop": [None, None, 50], "shop/t7": [None, None, 50], "shop/t8": [None] * 3}
    assert (graphs["shop/t7"]["good"], graphs["shop/t7"]["bad"]) == ([100, 100, 50], [0, 0, 0])
