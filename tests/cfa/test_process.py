"""The running alarm engine: feed, evaluator, outbox, log, webhook and API."""

import asyncio
import socket
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from msgspec import structs

from cfa import process as server
from cfa.config import Destination
from cfa.incidents.notification import UNANSWERED_SECONDS
from fivenines_core.wire.categories import Source
from tests.cfa.process_support import config_for, get
from tests.cfa.shell_world import FakeCollector, Receiver, ScriptedEvaluator, entry, eventually, running, serving


async def test_a_page_travels_from_the_feed_to_log_webhook_and_api(tmp_path: Path) -> None:
    """A trigger in the feed is in the log file, at the webhook and in the API within a second or so."""
    collector, receiver = FakeCollector(), Receiver()
    async with serving(collector.application()) as feed_url, serving(receiver.application()) as hook_url:
        config = config_for(tmp_path, feed_url, Destination(kind="webhook", url=f"{hook_url}/hook"))
        ready = asyncio.Event()
        async with running(server.run(config, ready, server.Ports(evaluator_class=ScriptedEvaluator))):
            await ready.wait()
            assert (await get(config, "/ready"))[0] == 503
            collector.append(entry(1), entry(2, "trigger", "one"), entry(3, "ticket", "two"))
            await eventually(lambda: receiver.got and (tmp_path / "pages.log").exists(), 5)
            assert (await get(config, "/ready")) == (200, {"ready": True})
            status = (await get(config, "/v1/status"))[1]
            pages = (await get(config, "/v1/pages"))[1]["pages"]
            incidents = {one["id"]: one for one in (await get(config, "/v1/incidents?state=open"))[1]["incidents"]}
            one = (await get(config, "/v1/incidents/i-one"))[1]
            metrics = (await get(config, "/metrics"))[1]
    assert (status["ready"], status["incidents_open"], status["cells_answered"]) == (True, 2, 1)
    assert {(page["destination"], page["event"], page["severity"]) for page in pages} == {
        ("log", "trigger", "page"),
        ("webhook", "trigger", "page"),
    }
    assert incidents["i-one"]["told"].keys() == one["told"].keys() == {"webhook"}
    assert incidents["i-two"]["told"] == {}, "no destination takes tickets"
    assert 'cfa_incidents_open{severity="page"} 1.0' in metrics
    assert 'cfa_time_to_page_seconds_count{destination="first"} 1.0' in metrics
    assert "cfa_active 1.0" in metrics
    assert (status["delivery"]["pair"], status["delivery"]["heartbeat"]) == (None, None)
    text = (tmp_path / "pages.log").read_text()
    assert text.startswith("PAGE zone az1")
    assert receiver.got[0]["alerts"][0]["labels"]["incident"] == "i-one"


async def test_tables_are_shown_without_a_feed_of_columns(tmp_path: Path) -> None:
    """The servers' counts suffice, and a table that burned no budget is listed too."""
    collector = FakeCollector()
    async with serving(collector.application()) as feed_url:
        config, ready = config_for(tmp_path, feed_url), asyncio.Event()
        async with running(server.run(config, ready)):
            await ready.wait()
            series = structs.replace(entry(1).readings[0].series, source=Source.SERVER)
            counted = [
                structs.replace(one, readings=(replace(one.readings[0], series=series),))
                for one in (entry(1), entry(30))
            ]
            collector.append(*(structs.replace(one, source=Source.SERVER) for one in counted))

            async def known() -> Any:
                return (await get(config, "/v1/tables"))[1]["tables"]

            (table,) = await eventually(known)
            assert (table["table"], table["sides"]["write"]["30d"]["good"]) == ("canary", 1)
            assert (await get(config, "/v1/tables/nobody"))[0] == 404


@pytest.mark.slow
@pytest.mark.parametrize("hole", ["silent", "refused"])
async def test_a_hanging_webhook_delays_no_other_destination(tmp_path: Path, hole: str) -> None:
    """Twenty pages reach the other webhook and the log as soon as without it."""
    collector, good, never = FakeCollector(), Receiver(), Receiver(hang=True)
    async with (
        serving(collector.application()) as feed_url,
        serving(good.application()) as good_url,
        serving(never.application()) as never_url,
    ):
        bad = Destination(kind="webhook", url=never_url if hole == "silent" else "http://127.77.7.1:1")
        seconds = []
        for number, places in enumerate(([], [bad])):
            good.got.clear()
            settings = config_for(tmp_path / str(number), feed_url, Destination(kind="webhook", url=good_url), *places)
            collector.entries.clear()
            ready = asyncio.Event()
            async with running(server.run(settings, ready, server.Ports(evaluator_class=ScriptedEvaluator))):
                await ready.wait()
                collector.append(entry(1))
                began = time.monotonic()
                collector.append(*(entry(2 + one, "trigger", f"n{one}") for one in range(20)))
                await eventually(lambda: len(good.got) == 20, 10)
                seconds.append(time.monotonic() - began)
                log = settings.data_dir / "pages.log"
                await eventually(lambda log=log: log.read_text().count("PAGE zone az1") == 20, 10)
                assert (await get(settings, "/v1/status"))[1]["data_age_seconds"] < 5
    assert never.attempts >= (hole == "silent")
    # What waits for the hole waits until it counts as unanswered; less is a busy machine.
    assert seconds[1] < seconds[0] + UNANSWERED_SECONDS - 1, seconds


async def test_bad_requests_get_a_4xx_with_a_reason(tmp_path: Path) -> None:
    """Unknown paths, incidents, states and numbers get a 4xx with a reason in JSON, and are counted."""
    async with serving(FakeCollector().application()) as feed_url:
        config = config_for(tmp_path, feed_url)
        ready = asyncio.Event()
        async with running(server.run(config, ready, server.Ports(evaluator_class=ScriptedEvaluator))):
            await ready.wait()
            answers = [
                await get(config, path)
                for path in (
                    "/nothing",
                    "/v1/incidents/none",
                    "/v1/incidents?state=odd",
                    "/v1/pages?since=x",
                    "/v1/report?week=47",
                )
            ]
            metrics = (await get(config, "/metrics"))[1]
    assert [status for status, _ in answers] == [404, 404, 400, 400, 400]
    assert all(body["error"] for _, body in answers)
    assert "2026-W47" in answers[-1][1]["error"]
    assert 'cfa_refused_total{reason="404"} 2.0' in metrics


async def test_a_port_in_use_is_an_error_at_once(tmp_path: Path) -> None:
    """A second engine on the same port fails instead of running unnoticed."""
    async with serving(FakeCollector().application()) as feed_url:
        config = config_for(tmp_path, feed_url)
        with socket.socket() as taken:
            taken.bind((config.host, config.port))
            taken.listen()
            with pytest.raises(OSError, match="address already in use"):
                await server.run(config, None, server.Ports(evaluator_class=ScriptedEvaluator))
