"""One outage has the same uptime, downtime and budget wherever they are shown.

A real collector, alarm engine and console run on a clock that the test sets. The shop is probed for 10 minutes and is
down for 40 s, so its uptime is 560 / 600. In 30 days, 99.99 % allows 259.2 s, which leaves 219.2 s.
"""

import asyncio
import contextlib
import json
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import pytest
from prometheus_client.parser import text_string_to_metric_families
from typer.testing import CliRunner

from cfa import process as alarm_engine
from collector import process as collector
from collector.config import CollectorConfig
from dashboards.config import ConsoleConfig
from dashboards.console import app as console
from fivenines import cli
from fivenines_core.wire.series import Health
from tests.cfa.detectors.checks.story import Story
from tests.cfa.process_support import config_for
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.cfa.world import START
from tests.collector import samples
from tests.dashboards.console.page_support import missing
from tests.ports import free_port

pytestmark = pytest.mark.slow

SERVICES = {"shop": {"url": "http://shop.example/", "objective": "99.99 %"}}
SECONDS = 600
OUTAGE = range(100, 140)
MONTH = "2025-11"
"""The month of ``START``. It has 30 days, so its report allows as much downtime as the other screens."""
FIGURES = {
    "uptime": 560 / 600,
    "downtime_seconds": 40,
    "downtime_allowed_seconds": 259.2,
    "downtime_budget_remaining": 219.2 / 259.2,
}


@dataclass
class Instance:
    """The running programs' addresses, and the configuration for commands."""

    engine: str
    console: str
    config: Path

    async def command(self, *words: str) -> str:
        """Return a command's output, with single spaces."""
        result = await asyncio.to_thread(CliRunner().invoke, cli.app, [*words, "--config", str(self.config)])
        assert result.exit_code == 0, result.output
        return " ".join(result.stdout.split())


async def fetch(url: str) -> str:
    async with aiohttp.ClientSession(raise_for_status=True) as session, session.get(url) as response:
        return await response.text()


@contextlib.asynccontextmanager
async def after_the_outage(folder: Path):
    """Send the probes' results to the collector, stop the clock, and wait until the alarm engine has read them."""
    story = Story(SERVICES, console={"public_services": ["shop"]})
    now = START
    ledger = CollectorConfig(port=free_port(), data_dir=folder / "collector")
    async with samples.running(ledger, collector.Ports(clock=lambda: now)) as canary:
        for second in range(SECONDS + 1):
            now = START + second
            readings = tuple(story.readings(second, "az1", lambda probe: probe.second in OUTAGE))
            health = Health(host="az1-canary-1", zone="az1", at=now, untrusted=False)
            status, body = await canary.post(samples.make_batch(second + 1, now, readings=readings, health=health))
            assert status == 200, body

        settings = config_for(folder / "cfa", canary.base)
        settings = settings.model_copy(update={"inventory": story.config.cfa.inventory})
        config = folder / "fivenines.yaml"
        config.write_text(json.dumps({"services": SERVICES, "cfa": {"host": settings.host, "port": settings.port}}))
        async with (
            started(alarm_engine.run, settings, alarm_engine.Ports(clock=lambda: now)) as engine_url,
            started(console.run, ConsoleConfig(port=free_port(), cfa=engine_url, public_services=("shop",))) as url,
        ):

            async def has_read_all() -> bool:
                shop = json.loads(await fetch(f"{engine_url}/v1/services/shop"))
                return shop["good"] + shop["bad"] > SECONDS

            await eventually(has_read_all, 120)
            yield Instance(engine_url, url, config)


def figures_in(document: dict) -> dict[str, float]:
    return {name: document[name] for name in FIGURES}


def figures_in_metrics(text: str) -> dict[str, float]:
    values = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            if sample.labels in ({"service": "shop"}, {"service": "shop", "window": "30d"}):
                values[sample.name.removeprefix("cfa_service_").removesuffix("_ratio")] = sample.value
    return figures_in(values)


async def test_an_outage_costs_the_same_on_every_screen(tmp_path):
    async with after_the_outage(tmp_path) as instance:
        api = json.loads(await fetch(f"{instance.engine}/v1/services/shop"))
        assert figures_in(api) == pytest.approx(FIGURES)
        assert figures_in_metrics(await fetch(f"{instance.engine}/metrics")) == pytest.approx(FIGURES)

        for path in ("/", "/services/shop"):
            page = await fetch(instance.console + path)
            assert not missing(page, "93.33 % uptime", "40 s of downtime in the 10 min measured")
            assert not missing(page, "30-day budget of 4 min 19 s: 3 min 39 s left")
            assert "meter warn" in page
            assert "in 30 days" not in page.replace("\N{NO-BREAK SPACE}", " ")
        assert "overspent" not in await fetch(f"{instance.console}/scopes")

        (incident,) = json.loads(await fetch(f"{instance.engine}/v1/incidents?service=shop"))["incidents"]
        page = await fetch(f"{instance.console}/incidents/{incident['id']}")
        assert not missing(page, "Downtime 40 s", "Error budget used 15 % of 4 min 19 s")

        for words in (["status"], ["status", "shop"]):
            screen = await instance.command(*words, "--once")
            assert "93.33 % 99.99 % 40 s 3 min 39 s left Results in the 10 min measured" in screen

        # Customers are not shown the budget.
        assert not missing(await fetch(f"{instance.console}/status"), "93.33 % uptime since 24 Nov", "down 40 s")

        out = tmp_path / "report"
        await instance.command("report", "--month", MONTH, "--format", "json", "--format", "html", "--out", str(out))
    (line,) = json.loads(next(out.glob("*.json")).read_text())["uptime"]
    assert figures_in(line) == pytest.approx(FIGURES)
    assert not missing(next(out.glob("*.html")).read_text(), "shop 93.33 %", "40 s 4 min 19 s")
    assert not missing(next(out.glob("*.html")).read_text(), "down 40 s in the 10 min measured", "Blips None.")
