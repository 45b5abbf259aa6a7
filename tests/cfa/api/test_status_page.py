"""``GET /v1/status-page`` and public updates, with the real engine, database and collector."""

import time
from datetime import datetime
from zoneinfo import ZoneInfo

import aiohttp
import pytest

from cfa.api.daily_counts import DailyCounts
from cfa.api.public.days import Calendar
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.silence import Mute
from cfa.state.database import RETENTION_SECONDS, Commit, EngineDatabase
from fivenines_core.model.inventory import Inventory
from tests.cfa.api.running_engine import collector, engine, post
from tests.cfa.process_support import config_for, get
from tests.cfa.shell_world import FakeCollector, eventually, incident, serving


async def act(config, path, **body):
    async with aiohttp.ClientSession() as session:
        response = await session.post(f"http://{config.host}:{config.port}/v1/{path}", json={"by": "ada", **body})
        return response.status


async def summary(config):
    status, body = await get(config, "/v1/status-page?service=shop")
    assert status == 200
    return body


@pytest.mark.slow
async def test_updates_on_an_old_incident_windows_and_notices_survive_a_restart(tmp_path):
    then = time.time() - 10 * 86_400
    closed = {"state": "closed", "closed_at": then + 60}
    old = incident("old", then, scope={"service": "shop"}, **closed)
    own = incident("own", then, category="monitoring", **closed)
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.apply(Commit(incidents=((then, old), (then, own))), then)
    async with serving(FakeCollector().application()) as url:
        async with engine(config_for(tmp_path, url, services={"shop": 2})) as config:
            assert (await summary(config))["incidents"][0]["updates"] == []
            assert await act(config, "incidents/i-old/publish", text="Our review") == 200
            assert await act(config, "incidents/i-old/publish", text="Oops") == 200
            assert await act(config, "incidents/i-old/retract") == 200
            assert await act(config, "incidents/i-own/publish", text="Nobody would see this") == 422
            window = {"scope": {"service": "shop"}, "for_seconds": 600, "public_message": "Upgrade"}
            assert (await act(config, "maintenance", **window), await act(config, "silences", **window)) == (201, 422)
            assert await act(config, "notices", text="Slow payments", services=["shop"]) == 201
            before = await summary(config)
        async with engine(config_for(tmp_path, url, services={"shop": 2})) as config:
            after = await summary(config)
    assert [update["text"] for update in after["incidents"][0]["updates"]] == ["Our review"]
    assert [(window["state"], window["message"]) for window in after["maintenance"]] == [("in_progress", "Upgrade")]
    assert [notice["text"] for notice in after["notices"]] == ["Slow payments"]
    assert (after["incidents"], after["maintenance"]) == (before["incidents"], before["maintenance"])


@pytest.mark.slow
async def test_the_days_add_up_all_ledgers_in_the_time_zone(tmp_path):
    now, zone = time.time(), "Asia/Kathmandu"
    async with collector(tmp_path / "a") as a, collector(tmp_path / "b") as b:
        await post(a, 1, now, 10, 1)
        await post(b, 1, now, 26, 3)
        settings = {"more_ledgers": (b.base,), "services": {"shop": 2}, "inventory": Inventory(time_zone=zone)}
        async with engine(config_for(tmp_path, a.base, **settings)) as config:

            async def days_with_data():
                return [day for day in (await summary(config))["services"][0]["days"] if day["availability"]]

            days = await eventually(days_with_data, 120)
    today = datetime.fromtimestamp(now, ZoneInfo(zone)).date().isoformat()
    assert [(day["date"], day["availability"]) for day in days] == [(today, 0.9)]


@pytest.mark.slow
async def test_the_ledger_can_be_read_for_days_on_which_the_clocks_change(tmp_path):
    now = time.time()
    start = int(now) // 300 * 300 - 20 * 3600
    calendar = Calendar((), (start - 23 * 3600, start, start + 25 * 3600))
    async with collector(tmp_path / "a") as ledger:
        await post(ledger, 1, now, 10, 1)
        counts = DailyCounts(config_for(tmp_path, ledger.base), "store", None)
        assert await eventually(lambda: counts.get(["shop"], calendar, now), 120) == {"shop": {start: (10, 1)}}


def test_the_journal_keeps_a_repeating_window_or_a_notice_for_as_long_as_it_matters(tmp_path):
    def add(name, repeat):
        mute = Mute(id=name, kind="maintenance", scope={}, starts_at=0, ends_at=60, author="ada", repeat=repeat)
        return OperatorAction(kind="mute", by="ada", object_id=name, mute=mute)

    end = OperatorAction(kind="expire", by="ada", object_id="ended")
    actions = (add("once", None), add("ended", "daily"), add("current", "daily"), end)
    notices = (("notice", "over"), ("notice", "posted"), ("end_notice", "over"))
    actions += tuple(OperatorAction(kind=kind, by="ada", object_id=name) for kind, name in notices)
    journal = tuple(RecordedAction(number=n, after=0, at=n, action=action) for n, action in enumerate(actions, 1))
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.apply(Commit(actions=journal), 0)
        database.delete_expired(RETENTION_SECONDS + 100)
        assert [recorded.action.object_id for recorded in database.actions_after(0)] == ["current", "posted"]
