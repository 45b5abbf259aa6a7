"""Every view gives the same accounts, and they are what really happened.

A real collector, alarm engine and console run on a clock that the test sets. Each seed mixes checks, servers and clients
differently. Its counts begin half an hour before the turn of a month in Berlin.
"""

import asyncio
import contextlib
import json
import random
from collections import Counter
from datetime import datetime
from itertools import count
from zoneinfo import ZoneInfo

import aiohttp
import msgspec
import pytest
from prometheus_client.parser import text_string_to_metric_families
from typer.testing import CliRunner

from cfa import process as alarm_engine
from cfa.api import service_routes
from cfa.services import duration_reading, live
from collector import process as collector
from collector.config import CollectorConfig
from dashboards.config import ConsoleConfig
from dashboards.console import app as console
from fivenines import cli
from fivenines.config import parse
from fivenines_core.model.account_wording import budget_text
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import Health, Reading, Series
from tests.cfa.process_support import config_for
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.collector import samples
from tests.dashboards.console.page_support import missing
from tests.ports import free_port

pytestmark = pytest.mark.slow

TURN = int(datetime(2025, 12, 1, tzinfo=ZoneInfo("Europe/Berlin")).timestamp())
STEP = 10
MIXES = [("checks",), ("checks", "servers"), ("servers", "clients"), ("checks", "servers", "clients"), ("clients",)]
COUNTERS = {
    "scrape": "http://shop.example/metrics",
    "total": "seconds_count",
    "bad": 'code=~"5.."',
    "duration": "seconds",
}
SETTINGS = {
    "checks": {"url": "http://shop.example/", "every": f"{STEP}s"},
    "servers": {"counters": COUNTERS},
    "clients": {"clients": COUNTERS | {"scrape": "http://proxy.example/metrics"}},
}
COUNTED_BY = {"checks": Source.CANARY, "servers": Source.SERVER, "clients": Source.CUSTOMER}


class Shop:
    """The service, what it really did in each step, and the programs that watch it."""

    def __init__(self, seed, folder, ledger):
        self.random = random.Random(seed)
        self.sources = MIXES[seed % len(MIXES)]
        self.folder = folder
        self.ledger = ledger
        self.now = TURN - 1800
        self.sequence = count(1)
        self.truth = {source: {} for source in self.sources}
        self.service = {"objective": "99.9 %", "slow": "300 ms", "window": "month"}
        for source in self.sources:
            self.service |= SETTINGS[source]

    async def run(self, seconds):
        """Send the counts of some time, in which requests are now and then slow or fail."""
        for _ in range(seconds // STEP):
            sequence = next(self.sequence)
            is_probe_slow = self.random.random() < 0.1
            failed = self.random.choice([0] * 9 + [30])
            for source in self.sources:
                fast, slow = (not is_probe_slow, is_probe_slow)
                if source != "checks":
                    fast, slow = self.random.randint(50, 100), self.random.randint(0, 5)
                self.truth[source][self.now] = Counter(successes=fast + slow, slow=slow)
                if (
                    source == "servers" and "checks" in self.sources
                ):  # their histogram has the probe too, without its way
                    fast += 1
                await self._post(source, sequence, int(fast), int(slow), 0 if source == "checks" else failed)
            self.now += STEP

    async def _post(self, source, sequence, fast, slow, failed):
        host = f"az1-{source}"
        where = {"resource": "shop/requests"}
        if source == "checks":
            where = {"resource": "shop", "check": "shop", "connection": Connection.FRESH}
        series = Series(source=COUNTED_BY[source], host=host, zone="az1", operation=OperationClass.CHECK, **where)
        counts = {Outcome.SUCCESS: fast + slow, Outcome.SERVER_FAULT: failed}
        latency = (fast, *[0] * (BUCKETS - 2), slow)
        reading = Reading(series=series, at=self.now, counts=counts, latency=latency)
        health = Health(host=host, zone="az1", at=self.now, untrusted=False) if source == "checks" else None
        batch = samples.make_batch(sequence, self.now, host=host, readings=(reading,), health=health)
        status, body = await self.ledger.post(batch)
        assert status == 200, body

    def counted(self, start, without=(0, 0)):
        """Return the slow ones and the successes since ``start``, by the source that leaves least of its budget."""
        sums = []
        for source in [each for each in self.sources if each != "checks"] or ["checks"]:
            kept = {at: counts for at, counts in self.truth[source].items() if not without[0] <= at < without[1]}
            total = sum((counts for at, counts in kept.items() if at >= start), Counter())
            allowed = max(20, sum(counts["successes"] for counts in kept.values()) / 100)
            sums.append((total["slow"] / allowed, total["slow"], total["successes"]))
        return max(sums)[1:]

    @contextlib.asynccontextmanager
    async def watched(self):
        """Run the alarm engine and the console with the present settings."""
        text = {"services": {"shop": self.service}, "time_zone": "Europe/Berlin", "canary": {"zones": ["az1"]}}
        config = parse(json.dumps(text), "shop.yaml").cfa
        settings = config_for(self.folder / "cfa", self.ledger.base)
        kept = ("inventory", "objectives", "time_zone")
        settings = settings.model_copy(update={name: getattr(config, name) for name in kept})
        self.config = self.folder / "fivenines.yaml"
        self.config.write_text(json.dumps(text | {"cfa": {"host": settings.host, "port": settings.port}}))
        async with (
            started(
                alarm_engine.run, settings, alarm_engine.Ports(clock=lambda: self.now, monotonic=lambda: self.now)
            ) as self.engine,
            started(console.run, ConsoleConfig(port=free_port(), cfa=self.engine)) as self.console,
        ):
            yield

    async def command(self, *words):
        """Run a command against the alarm engine."""
        result = await asyncio.to_thread(CliRunner().invoke, cli.app, [*words, "--config", str(self.config)])
        assert result.exit_code in (0, 1), result.output
        return result

    async def agreed_accounts(self, expected, month):
        """Wait for the ``expected`` slow ones and successes, and return the accounts once every view has given them."""

        async def has_read_all():
            status = json.loads(await fetch(f"{self.engine}/v1/status"))
            latency = json.loads(await fetch(f"{self.engine}/v1/services/shop"))["accounts"]["latency"]
            age = status["data_age_seconds"] if "checks" in self.sources else 0
            return age is not None and age <= STEP and (latency["spent"], latency["successes"]) == expected

        await eventually(has_read_all, 120)
        row = json.loads(await fetch(f"{self.engine}/v1/services/shop"))
        accounts = row["accounts"]
        uptime, latency = accounts["availability"], accounts["latency"]
        assert (row["availability"], row["uptime"]) == (uptime["attainment"],) * 2
        assert (row["budget_remaining"], row["downtime_budget_remaining"]) == (uptime["remaining"],) * 2
        assert row["burn_rate"] == uptime["burn_rates"]["1h"]
        assert json.loads((await self.command("status", "shop", "--json")).stdout)["accounts"] == accounts

        budget = await self.command("budget", "--json")
        assert json.loads(budget.stdout)["services"][0]["accounts"] == accounts
        assert budget.exit_code == (min(uptime["remaining"], latency["remaining"]) <= 0)

        metrics = of_shop(await fetch(f"{self.engine}/metrics"))
        assert metrics["error_budget_remaining_ratio", None] == uptime["remaining"]
        assert metrics["attainment_ratio", None] == uptime["attainment"]
        assert metrics["latency_budget_remaining_ratio", None] == latency["remaining"]
        assert metrics["latency_attainment_ratio", None] == latency["attainment"]
        for name, account in (("window_burn_rate", uptime), ("latency_window_burn_rate", latency)):
            assert {window: rate for (each, window), rate in metrics.items() if each == name} == account["burn_rates"]

        texts = [budget_text(msgspec.convert(account, Account)) for account in accounts.values()]
        for path in ("/", "/services/shop"):
            assert not missing(await fetch(self.console + path), *texts)

        out = self.folder / f"report-{next(self.sequence)}"
        await self.command("report", "--month", month, "--format", "json", "--out", str(out))
        (line,) = json.loads(next(out.glob("*.json")).read_text())["uptime"]
        # The command has the real clock, and so all of the second that the engine's stands at.
        assert line["downtime_seconds"] == pytest.approx(uptime["spent"], abs=0.5)
        assert line["downtime_allowed_seconds"] == uptime["allowed"]
        assert line["latency_attainment"] == pytest.approx(latency["attainment"])
        return uptime, latency


async def fetch(url):
    async with aiohttp.ClientSession(raise_for_status=True) as session, session.get(url) as response:
        return await response.text()


def of_shop(text):
    samples = (sample for family in text_string_to_metric_families(text) for sample in family.samples)
    return {(each.name.removeprefix("cfa_service_"), each.labels.get("window")): each.value for each in samples}


@pytest.mark.parametrize(
    "seed", [3, *(pytest.param(seed, marks=pytest.mark.proof(part="traffic")) for seed in (0, 1, 2, 4))]
)
async def test_all_views_agree_after_an_exclusion_a_restart_a_turn_and_a_new_limit(seed, tmp_path, monkeypatch):
    # These rests are in real time, in which the test's hours take no time.
    monkeypatch.setattr(live, "REFRESH_SECONDS", 0.0)
    monkeypatch.setattr(live, "COUNTS_REFRESH_SECONDS", 0.0)
    monkeypatch.setattr(duration_reading, "REST_SECONDS", 0.0)
    monkeypatch.setattr(service_routes, "BOARD_CACHE_SECONDS", 0.0)
    shop = Shop(seed, tmp_path, ledger=None)
    ledger = CollectorConfig(port=free_port(), data_dir=tmp_path / "collector")
    async with samples.running(ledger, collector.Ports(clock=lambda: shop.now)) as shop.ledger:
        excluded = (TURN - 1500, TURN - 1200)
        async with shop.watched():
            await shop.run(1500)
            before, _ = await shop.agreed_accounts(shop.counted(0), "2025-11")
            assert before["allowed"] == 2592  # all of November's, although only 25 minutes were watched

            exclusion = {"start": excluded[0], "end": excluded[1], "reason": "a test", "who": "ann"}
            url = f"{shop.ledger.base}/v1/exclusions"
            await shop.ledger.session.post(url, json=exclusion, raise_for_status=True)
            after = await shop.agreed_accounts(shop.counted(0, excluded), "2025-11")
            assert after[0]["spent"] <= before["spent"]

        async with shop.watched():
            restarted = await shop.agreed_accounts(shop.counted(0, excluded), "2025-11")
            assert [each["spent"] for each in restarted] == pytest.approx([each["spent"] for each in after], abs=0.5)
            await shop.run(900)
            uptime, latency = await shop.agreed_accounts(shop.counted(TURN, excluded), "2025-12")
            assert (uptime["start"], uptime["allowed"], latency["counted_since"]) == (TURN, 2678.4, TURN)

        shop.service |= {"slow": "400 ms"}
        changed_at = shop.now
        shop.truth = {source: {} for source in shop.sources}
        async with shop.watched():
            await shop.run(600)
            _, latency = await shop.agreed_accounts(shop.counted(changed_at), "2025-12")
            assert (latency["limit_ms"], latency["counted_since"]) == (400, changed_at)
