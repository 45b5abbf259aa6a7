"""``fivenines report`` for one tenant, with a real alarm engine and collector."""

import asyncio
import json
import time

import pytest
from typer.testing import CliRunner

from cfa.reports.model.period import Period
from fivenines import cli
from fivenines.config import parse
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.process_support import config_for, get
from tests.collector.tenant_ledger import ODD_NAME, write_tenants

pytestmark = pytest.mark.slow

SETTINGS = """
services:
  shop:
    counters: {scrape: "127.0.0.1:9", total: requests_total, bad: 'code=~"5.."', part: tenant}
report: [{title: Seven, every: quarter, services: [shop/t7], public: true}]
"""
DAY = Period.containing(time.time() - 2 * 86_400, "day")


async def report(folder, *arguments, host="127.0.0.1", port=9):
    path = folder / "fivenines.yaml"
    path.write_text(f"{SETTINGS}cfa: {{host: {host}, port: {port}}}")
    command = ["report", "--config", str(path), "--format", "json", "--out", str(folder / "out"), *arguments]
    return await asyncio.to_thread(CliRunner().invoke, cli.app, command)


async def test_a_tenant_has_the_same_figure_on_demand_and_in_its_configured_report(tmp_path):
    async def downtime(*arguments):
        result = await report(tmp_path, *arguments, host=config.host, port=config.port)
        assert result.exit_code == 0, result.output
        document = json.loads((tmp_path / result.stdout.strip()).read_text())
        assert "incidents" not in document
        return {line["service"]: (line["downtime_seconds"], line["has_requests"]) for line in document["uptime"]}

    write_tenants(tmp_path / "ledger", DAY.start)
    written = parse(SETTINGS, "f").cfa
    async with collector(tmp_path / "ledger") as client:
        config = config_for(tmp_path, client.base, reports=written.reports)
        config = config.model_copy(update={"inventory": written.inventory})
        async with engine(config):
            expected = {"shop/t7": (150, True), f"shop/{ODD_NAME}": (0, True), "shop/misspelt": (None, False)}
            assert (
                await downtime("--public", "--week", DAY.name, *(f"--service={name}" for name in expected)) == expected
            )
            quarter = Period.containing(DAY.start, "quarter")
            assert await downtime("--report", "Seven", "--quarter", quarter.name) == {"shop/t7": (150, True)}
            days = ("--from", Period.containing(DAY.start - 1, "day").name, "--to", DAY.name)
            assert await downtime("--public", "--service", "shop/t7", *days) == {"shop/t7": (150, True)}
            for query in ("public=true", "service=shop&public=yes", "service=shop/other", "service=shop/", "service="):
                assert (await get(config, f"/v1/report?week={DAY.name}&{query}"))[0] == 400


@pytest.mark.parametrize(
    ("arguments", "remedy"),
    [
        ("--public", "add --service"),
        ("--service shop/", "name a part"),
        ("--service shop --send", "configured reports"),
        ("--public --report Seven", "configured reports"),
        ("--quarter 2026-11", "2026-Q4"),
        ("--quarter 2026-Q5", "2026-Q4"),
        ("--year 2026 --month 2026-11", "either --month or --year"),
    ],
)
async def test_a_mistake_names_the_remedy(tmp_path, arguments, remedy):
    result = await report(tmp_path, *arguments.split())
    assert result.exit_code == 2
    assert remedy in result.output
