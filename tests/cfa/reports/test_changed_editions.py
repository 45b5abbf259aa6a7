"""An edition is marked as changed, and gets a revised page, if its own period is corrected."""

import asyncio
import contextlib
import time
from pathlib import Path

import aiohttp
import msgspec
import pytest
from msgspec import structs

from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.generating.order import Order
from cfa.reports.jobs import save_edition
from cfa.reports.model.period import Period
from cfa.reports.revising import checker
from cfa.reports.revising.baseline import read_check, read_figures
from cfa.reports.revising.corrections import corrections_of, digest_of
from cfa.reports.revising.figures import StatedFigures, StatedLine, have_changed
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage, WatchedTime
from collector.config import CollectorConfig
from fivenines.config import parse
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.exclusion import IncidentExclusion, LedgerExclusion
from tests.cfa.api.running_engine import engine
from tests.cfa.process_support import config_for
from tests.cfa.uptime.quiet_weeks import recorded
from tests.collector import samples
from tests.collector.tenant_ledger import write_tenants
from tests.ports import free_port

SETTINGS = """
services:
  shop:
    counters: {scrape: "127.0.0.1:PORT", total: requests_total, bad: 'code=~"5.."', part: tenant}
"""
HOUR = 3_600
WEEK = Period.week_of(time.time() - 14 * 86_400)
TOKEN = "0123456789abcdef" * 2
PAGE = f"/v1/reports/{WEEK.name}/fivenines-{WEEK.name}.html"


def outage(start, incident):
    stretches = (Stretch(start, start + 60, 1.0),)
    return RecordedOutage(id=incident, service="api", started_at=start, stretches=stretches, incident=incident)


def digest(exclusions=(), **fields):
    record = UptimeRecord(**fields).with_outages([outage(WEEK.start, "early"), outage(WEEK.end, "late")])
    return digest_of(corrections_of(record, exclusions, Renames()), WEEK)


def digests_with_each_correction(start, incident):
    span = (start, start + HOUR)
    return [
        digest(recorded_times=[recorded("api", *span)]),
        digest(windows=[Excuse(*span, {})]),
        digest(excluded=[IncidentExclusion(incident=incident, service=None, at=time.time(), by="ann", reason="test")]),
        digest([LedgerExclusion(1, *span, where={}, in_force=True)]),
        digest(watched=WatchedTime(traffic={"api": [span]})),
        digest(watched=WatchedTime(read_back={"api": {"clients": [span]}})),
        digest(watched=WatchedTime(late={"api": [span]})),
    ]


def test_only_the_corrections_of_its_own_period_count():
    assert digest() not in digests_with_each_correction(WEEK.start, "early")
    assert set(digests_with_each_correction(WEEK.end, "late")) == {digest()}
    assert digest(recorded_times=[recorded("api", WEEK.start, WEEK.end, "idle")]) == digest()


def test_a_new_service_or_a_fraction_of_a_second_is_no_change():
    api = StatedLine("api", downtime_seconds=10.1, uptime_verdict="met")
    stated = StatedFigures(uptime=(api,), parts=(StatedLine("api", "elm", 0.0, "met"),))
    assert not have_changed(
        stated, StatedFigures(uptime=(structs.replace(api, downtime_seconds=10.2), StatedLine("new", "", 99)))
    )
    assert have_changed(stated, StatedFigures(uptime=(structs.replace(api, downtime_seconds=12),)))
    assert have_changed(
        stated, StatedFigures(uptime=(api,), parts=(StatedLine("api", "elm", 0.0, "not_enough_watched"),))
    )


class Site:
    """A running engine with one edition."""

    def __init__(self, http, config):
        self.http = http
        self.config = config
        self.folder = config.reports_dir / WEEK.name

    async def publish(self, formats, *, has_baseline):
        """Make the edition. Releases up to 0.6.0 stored no baseline."""
        settings = self.config.default_report.model_copy(update={"formats": formats})
        order = Order(self.config, settings, WEEK, time.time(), [], UptimeRecord())
        if has_baseline:
            await run_in_child("publish", order, self.folder)
            return
        async with open_collectors(self.config) as ledger:
            save_edition(settings, await order.compute(ledger), self.folder)

    async def read(self, path):
        """Return the body of a response."""
        return await (await self.http.get(path)).read()

    async def record(self, start):
        """Record an hour of downtime, and return its id."""
        body = {"by": "ann", "reason": "dead proxy", "services": ["shop"], "start": start, "end": start + HOUR}
        answer = await (await self.http.post("/v1/recorded-times", json=body)).json()
        return answer["recorded"][0]["id"]

    async def checked(self):
        """Return the edition's entry after a check."""
        async with asyncio.timeout(120):
            while True:
                (entry,) = msgspec.json.decode(await self.read("/v1/reports"))["reports"]
                if not entry["is_being_checked"]:
                    return entry
                await asyncio.sleep(0)


@contextlib.asynccontextmanager
async def running_site(folder: Path):
    write_tenants(folder / "ledger", WEEK.start)
    (folder / "token").write_text(TOKEN)
    async with samples.running(CollectorConfig(port=free_port(), data_dir=folder / "ledger")) as client:
        inventory = parse(SETTINGS.replace("PORT", str(free_port())), "fivenines.yaml").cfa.inventory
        config = config_for(folder, client.base, operator_token_file=folder / "token")
        config = config.model_copy(update={"inventory": inventory})
        url = f"http://{config.host}:{config.port}"
        headers = {"Authorization": f"Bearer {TOKEN}"}
        async with engine(config), aiohttp.ClientSession(url, headers=headers, raise_for_status=True) as http:
            yield Site(http, config)


@pytest.fixture
async def site(tmp_path, monkeypatch):
    monkeypatch.setattr(checker, "REST_SECONDS", 0)
    monkeypatch.setattr(checker, "WAIT_SECONDS", 120)
    async with running_site(tmp_path) as site:
        yield site


@pytest.mark.slow
@pytest.mark.parametrize(("formats", "has_baseline"), [(("csv",), True), (("json",), False)], ids=["new", "older"])
async def test_recorded_downtime_gives_a_revision_until_it_is_undone(site, formats, has_baseline):
    await site.publish(formats, has_baseline=has_baseline)
    as_sent = await site.read(PAGE)
    record = await site.record(WEEK.start + 5 * HOUR)

    entry = await site.checked()
    assert "missed" in entry["revision"]["headline"]
    assert "missed" not in entry["headline"]
    assert b"dead proxy" in await site.read(f"/v1/reports/{WEEK.name}/{entry['revision']['file']}")
    assert await site.read(PAGE) == as_sent

    await site.http.delete(f"/v1/recorded-times/{record}", params={"by": "ann"})
    assert await site.checked() == entry | {"revision": None}


@pytest.mark.slow
async def test_other_rules_and_later_downtime_compute_nothing_again(site):
    await site.publish(("json",), has_baseline=False)
    by_older_rules = StatedFigures(uptime=(StatedLine("shop", downtime_seconds=999, uptime_verdict="missed"),))
    (site.folder / f"fivenines-{WEEK.name}.json").write_bytes(msgspec.json.encode(by_older_rules))
    assert (await site.checked())["revision"] is None
    check = read_check(site.folder)

    await site.record(WEEK.end)
    assert (await site.checked())["revision"] is None
    assert read_check(site.folder) == check
    assert read_figures(site.folder) == by_older_rules


@pytest.mark.slow
async def test_an_older_edition_without_json_is_listed_unchecked(site):
    await site.publish(("csv",), has_baseline=False)
    await site.record(WEEK.start + 5 * HOUR)
    entry = await site.checked()
    assert (entry["period"], entry["revision"]) == (WEEK.name, None)
