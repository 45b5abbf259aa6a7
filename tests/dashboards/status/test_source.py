"""How often a page's summary is fetched, and how long it is shown, in virtual time."""

import asyncio
from datetime import UTC, datetime

from dashboards.console.engine_client import EngineResponse
from dashboards.status.budget import SAVED_SECONDS, SHARE, TimeBudget, now
from dashboards.status.source import CURRENT_SECONDS, REFRESH_SECONDS, SummarySource
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from fivenines_core.io.responses import json_response
from fivenines_core.model.status_page import StatusPage
from fivenines_core.wire.public_status import Service, Summary

FETCH_SECONDS = 0.1


class Engine:
    """It has more services than the main page lists, and does not know the name ``acme``."""

    def __init__(self):
        self.state = "operational"
        self.requests = 0
        self.seconds = FETCH_SECONDS
        self.budget = TimeBudget()

    def source(self):
        """Return the source of one more page."""
        return SummarySource(StatusPage(), self._fetch, self.budget)

    async def _fetch(self, path, limit_seconds):
        self.requests += 1
        await asyncio.sleep(min(self.seconds, limit_seconds))
        if self.seconds > limit_seconds:
            return EngineResponse(0, b"")
        if path.endswith("service=acme&configured=true"):
            return EngineResponse(404, b"")
        services = (Service(name="shop", title="Shop", state=self.state),)
        return json_response(Summary(at=datetime.now(UTC), state=self.state, services=services, services_total=101))


def in_virtual_time(story):
    def test():
        with asyncio.Runner(loop_factory=NetworkedLoop) as runner:
            runner.run(story(Engine()))

    return test


@in_virtual_time
async def test_visitors_share_one_refresh_and_do_not_wait_for_it(engine):
    source = engine.source()
    await source.snapshot()
    await asyncio.sleep(REFRESH_SECONDS + 1)
    engine.state = "disrupted"
    snapshots = await asyncio.gather(*(source.snapshot() for _ in range(50)))
    assert {snapshot.summary.state for snapshot in snapshots} == {"operational"}
    await asyncio.sleep(1)
    assert (await source.snapshot()).summary.state == "disrupted"
    assert engine.requests == 2


@in_virtual_time
async def test_the_first_visitor_after_a_while_sees_the_present(engine):
    source = engine.source()
    await source.snapshot()
    await asyncio.sleep(CURRENT_SECONDS + 1)
    engine.state = "disrupted"
    assert (await source.snapshot()).summary.state == "disrupted"


@in_virtual_time
async def test_a_busy_engine_has_all_the_time_that_a_visitor_waits(engine):
    engine.seconds = 7.0
    assert (await engine.source().snapshot()).is_current


@in_virtual_time
async def test_a_page_whose_refresh_is_stuck_in_the_queue_shows_no_state(engine):
    source = engine.source()
    await source.snapshot()
    await asyncio.sleep(CURRENT_SECONDS + 1)
    async with engine.budget.turn():
        assert (await source.snapshot()).summary.state == "no_data"
        assert (await source.service("shop")).state == "no_data"


@in_virtual_time
async def test_all_pages_together_get_only_a_share_of_the_engines_time(engine):
    began = now()
    await asyncio.gather(*(engine.source().snapshot() for _ in range(200)))
    allowed = (now() - began + SAVED_SECONDS) * SHARE / FETCH_SECONDS
    assert allowed - 1 <= engine.requests <= allowed + 1


@in_virtual_time
async def test_only_a_configured_service_beyond_the_limit_has_data(engine):
    source = engine.source()
    assert (await source.service("blog")).state == "operational"
    for name in ("acme", "api/acme"):
        assert await source.service(name) == Service(name=name, title=name, state="no_data")
