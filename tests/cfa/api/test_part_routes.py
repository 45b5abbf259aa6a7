"""A tenant has the same figure in the API, the console, the terminal, the report and the data frames."""

import asyncio
import csv
import json
import time
from urllib.parse import quote

import aiohttp
import pytest
from jsonschema import Draft202012Validator
from typer.testing import CliRunner

from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.audience import Audience
from cfa.reports.model.period import Period
from cfa.reports.rendering.sheets import write_csv
from cfa.services.part_reading import read_part_counts
from dashboards.config import ConsoleConfig
from dashboards.console import app
from fivenines import analysis, cli
from fivenines.clients.records import Records
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import Outcome
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.process_support import config_for, get
from tests.cfa.reports.as_read import render
from tests.cfa.shell_world import eventually, running
from tests.collector.tenant_ledger import ODD_NAME, REQUESTS_PER_ZONE, write_tenants
from tests.dashboards.console.page_support import text_of
from tests.ports import free_port

pytestmark = pytest.mark.slow

SHOP = MonitoredService(name="shop", objective=0.99999, part_labels={"servers": "tenant"})
INVENTORY = Inventory({"shop": SHOP, "mail": MonitoredService(name="mail", objective=0.999)})
DAY = Period.parse(time.strftime("%Y-%m-%d", time.gmtime(time.time() - 86_400)))
SUMMARY = "1 of 212 tenants missed: t7 96.15 %"


@pytest.fixture
async def config(tmp_path):
    write_tenants(tmp_path / "ledger", DAY.start)
    async with collector(tmp_path / "ledger") as client:
        yield config_for(tmp_path, client.base).model_copy(update={"inventory": INVENTORY})


async def listed(config, query=""):
    async def is_done():
        _, body = await get(config, "/v1/services/shop/parts")
        return body["computed_at"] or body["problem"]

    await eventually(is_done, 60)
    return (await get(config, f"/v1/services/shop/parts?{query}"))[1]


async def status(config, *arguments):
    return await asyncio.to_thread(
        CliRunner().invoke, cli.app, ["status", *arguments, "--cfa", f"{config.host}:{config.port}"]
    )


async def test_the_api_lists_the_worst_first_with_search_and_pages(config):
    async with engine(config):
        body = await listed(config, "limit=1")
        assert (body["summary"], body["total"]) == (SUMMARY, 213)
        assert [(each["part"], each["downtime_seconds"], each["requests"]) for each in body["parts"]] == [
            ("t7", 150, 1300)
        ]
        assert [each["part"] for each in (await listed(config, "q=T7&offset=1&limit=2"))["parts"]] == ["t70", "t71"]
        assert (await get(config, "/v1/services/mail/parts"))[1]["label"] == ""
        graphs = (await get(config, "/v1/history?service=shop/t7&service=shop/typo&range=90d"))[1]["services"]
        assert sum(filter(None, graphs["shop/t7"]["downtime_seconds"])) == 150
        assert graphs["shop/typo"]["uptime"] is None
        for path, code in {"none/parts": 404, "mail/part?part=small": 404, "shop/part": 400}.items():
            assert (await get(config, f"/v1/services/{path}"))[0] == code


async def test_a_tenants_graph_is_loading_until_its_counts_are_read_and_then_has_them_at_once(config, monkeypatch):
    async def read_slowly(*arguments):
        await may_read.wait()
        return await read_part_counts(*arguments)

    async def graph():
        return (await get(config, "/v1/history?service=shop/t7&range=30d"))[1]["services"]["shop/t7"]

    may_read = asyncio.Event()
    monkeypatch.setattr("cfa.services.live_parts.read_part_counts", read_slowly)
    async with engine(config):
        early = await graph()
        may_read.set()
        await listed(config)
        late = await graph()
    assert sum(filter(None, late["downtime_seconds"] or ())) == 150
    assert (early["loading"], late["loading"]) == (True, False)


async def test_a_small_tenant_among_many_has_a_graph_of_its_own_requests(config):
    query = f"service=shop/t7&service=mail&start={DAY.start - 300}&end={DAY.start + 600}"
    async with engine(config):
        graphs = (await get(config, f"/v1/history?{query}&source=servers"))[1]["services"]
        of_clients = (await get(config, f"/v1/history?{query}&source=clients"))[1]["services"]
        assert (await get(config, f"/v1/history?{query}&source=checks"))[0] == 400
    assert graphs["shop/t7"]["bad"] == [None, 0, 0, 50]
    assert graphs["shop/t7"]["requests_per_second"] == [None, 1 / 3, 1 / 3, 1 / 3]
    assert graphs["mail"]["good"] == [None, 2002, 2002, 2002]
    assert of_clients["shop/t7"]["good"] == [None] * 4


async def test_the_budget_burns_down_to_the_stated_downtime(config):
    async with engine(config.model_copy(update={"services": {"shop": 20.0}})):
        await listed(config)
        for path in ("shop", "shop/part?part=t7"):
            _, body = await get(config, f"/v1/services/{path}")
            spent = body["budget_spent_seconds"]
            assert spent[:27] == [None] * 27
            assert max(filter(None, spent)) == body["downtime_seconds"]


async def test_a_service_without_checks_says_since_when_it_is_counted(config):
    async with engine(config.model_copy(update={"services": {"shop": 20.0}})):
        await listed(config)
        assert (await get(config, "/v1/services/shop"))[1]["watched_since"] == DAY.start


async def test_a_tenants_response_conforms_to_the_description(config):
    async with engine(config):
        await listed(config)
        _, description = await get(config, "/v1/openapi.json")
        _, body = await get(config, "/v1/services/shop/part?part=t7")
    for schema in description["components"]["schemas"].values():
        schema["additionalProperties"] = False
    content = description["paths"]["/v1/services/{name}/part"]["get"]["responses"]["200"]["content"]
    Draft202012Validator(content["application/json"]["schema"] | {"components": description["components"]}).validate(
        body
    )


async def test_status_shows_a_tenant_and_never_calls_a_misspelt_one_healthy(config):
    async with engine(config):
        shown = (await status(config, "shop/t7")).output
        assert "shop/t7   96.15 %   missed" in shown
        # This ledger has no slots, like that of an older release.
        assert "2 min 30 s 50 % of requests failed; estimated; 50 failed requests" in " ".join(shown.split())
        assert json.loads((await status(config, f"shop/{ODD_NAME}", "--json")).stdout)["part"] == ODD_NAME
        misspelt = await status(config, "shop/larg")
        assert misspelt.exit_code == 2
        assert "try large" in misspelt.output


async def test_the_console_links_to_a_tenant_of_any_name(config):
    settings = ConsoleConfig(port=free_port(), cfa=f"http://{config.host}:{config.port}")
    ready = asyncio.Event()
    async with engine(config), running(app.run(settings, ready)), aiohttp.ClientSession() as session:
        await ready.wait()
        await listed(config)
        link = f"services/shop/part?part={quote(ODD_NAME, safe='')}"
        paths = ("services/shop/parts", link, "services/shop/part?part=t7")
        listing, odd, worst = [
            await (await session.get(f"http://127.0.0.1:{settings.port}/{path}")).text() for path in paths
        ]
    assert SUMMARY in text_of(listing)
    assert link in listing
    assert "=a/../&lt;b&gt;" in odd
    assert "Down 2 min 30 s (estimated) in the 1 h 5 min measured; 30 days allow 26 s" in text_of(worst)
    assert "Budget over 30 days 2 min 4 s over" in text_of(worst)


async def test_without_the_ledger_no_tenant_has_a_figure(tmp_path):
    config = config_for(tmp_path, f"http://127.0.0.1:{free_port()}").model_copy(update={"inventory": INVENTORY})
    async with engine(config):
        body = await listed(config)
        assert (body["computed_at"], body["summary"], body["parts"]) == (None, "", [])
        graph = (await get(config, "/v1/history?service=shop/t7"))[1]["services"]["shop/t7"]
        assert (graph["loading"], graph["good"], graph["uptime"]) == (False, [], None)
        assert "counts cannot be read" in (await status(config, "shop/t7")).output


async def test_the_report_has_every_tenant_and_the_public_one_has_none(config, tmp_path):
    async with open_collectors(config) as ledgers:
        report = await compute_report(config, DAY, ledgers, (), time.time())
        audience = Audience(services=("shop",), public=True)
        public = await compute_report(config, DAY, ledgers, (), time.time(), audience=audience)
    assert SUMMARY in text_of(render(report))
    assert "t7" not in repr(public)
    totals = {line.scope: line.n for line in report.totals if line.scope_kind == "part"}
    assert totals == {name: 13 * 2 * requests for name, requests in REQUESTS_PER_ZONE.items()}
    assert {each.scope for each in report.figures if "/" in each.scope} == {"mail/large", "mail/small"}
    list(write_csv(report, tmp_path / "day"))
    worst, odd, *_ = csv.DictReader((tmp_path / "day-parts.csv").read_text("utf-8-sig").splitlines())
    assert (worst["part"], worst["downtime_seconds"], worst["uptime_verdict"]) == ("'t7", "150.0", "missed")
    assert odd["part"] == f"'{ODD_NAME}"


async def test_the_parts_and_the_totals_leave_out_the_same_requests(config):
    async def without_failures():
        report = await compute_report(config, DAY, ledgers, (), time.time())
        return report if not any(line.bad for line in report.totals if line.scope == "shop") else None

    exclusion = {
        "start": DAY.start,
        "end": DAY.end,
        "reason": "a load test",
        "who": "ann",
        "where": {"service": "shop"},
    }
    async with open_collectors(config) as ledgers, aiohttp.ClientSession(raise_for_status=True) as session:
        await session.post(f"{config.ledger_urls[0]}/v1/exclusions", json=exclusion)
        report = await eventually(without_failures, 60)
    assert len(report.parts) == 213
    assert {(line.requests, line.failed_requests) for line in report.parts} == {(0, 0)}


async def test_the_data_frame_has_a_row_for_each_tenant_and_day_with_requests(config):
    data = analysis.Dataset(Records(config))
    frame = await asyncio.to_thread(data.parts, start=DAY.start - 86_400, end=DAY.end, every="day")
    assert (len(frame), frame.part[0], frame.downtime_seconds.sum()) == (213, "t7", 150)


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
