"""How the console learns the generated pages, in virtual time."""

import asyncio

import pytest

from dashboards.config import ConsoleConfig
from dashboards.console.engine_client import EngineResponse
from dashboards.status.budget import TimeBudget
from dashboards.status.generated import GeneratedSites
from dashboards.status.site import Site
from dashboards.status.source import CURRENT_SECONDS, REFRESH_SECONDS, SummarySource
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.wire.api_status_pages import PageLink, PageList


class Engine:
    """It has a page for each of its ``titles``."""

    def __init__(self):
        self.titles = {"acme": "Acme", "birch": "Birch"}
        self.is_up = True
        self.requests = 0
        self.sites = GeneratedSites(self._fetch, self._build_site)

    def _build_site(self, page):
        return Site(page, ConsoleConfig(), SummarySource(page, self._fetch, TimeBudget()), TimeBudget(), None)

    async def _fetch(self, _path, _timeout):
        self.requests += 1
        await asyncio.sleep(0.1)
        links = [
            PageLink(name=name, title=title, path="", url="", customer=name) for name, title in self.titles.items()
        ]
        return json_response(PageList(pages=links)) if self.is_up else EngineResponse(0, b"")


def in_virtual_time(story):
    def test():
        with asyncio.Runner(loop_factory=NetworkedLoop) as runner:
            runner.run(story(Engine()))

    return test


@in_virtual_time
async def test_unknown_names_share_one_request(engine):
    for _ in range(3):
        assert not any(await asyncio.gather(*(engine.sites.find(f"guess-{number}") for number in range(100))))
    assert engine.requests == 1


@in_virtual_time
async def test_added_changed_and_removed_customers_show_within_seconds(engine):
    assert await engine.sites.find("acme")
    assert await engine.sites.find("birch")
    engine.titles = {"acme": "Acme Inc.", "cedar": "Cedar"}
    await asyncio.sleep(REFRESH_SECONDS + 0.1)
    assert await engine.sites.find("cedar")
    assert (await engine.sites.find("acme")).page.title == "Acme Inc."
    assert await engine.sites.find("birch") is None


@in_virtual_time
async def test_without_the_engine_known_pages_stay_and_none_is_denied_before_its_first_response(engine):
    engine.is_up = False
    with pytest.raises(RequestRejected) as refusal:
        await engine.sites.find("acme")
    assert refusal.value.status == 503
    sites = []
    for engine.is_up in (True, True, False):
        await asyncio.sleep(CURRENT_SECONDS + 1)
        sites.append(await engine.sites.find("acme"))
    (site,) = set(sites)
    assert site.page.title == "Acme"
