"""Customers' status pages over real HTTP: what each shows, and what it does not open or reveal."""

import asyncio
import contextlib
import re
import uuid
from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace
from urllib.parse import quote, urljoin
from xml.etree import ElementTree as ET

import aiohttp
import pytest
from aiohttp import web
from yarl import URL

from dashboards.config import ConsoleConfig
from dashboards.console.app import run
from dashboards.status import routes
from dashboards.status.site import ASSETS
from fivenines_core.io.responses import json_response
from fivenines_core.model.status_page import ServiceGroup, StatusPage
from fivenines_core.wire.public_status import Service, Summary
from tests.cfa.shell_world import running, serving
from tests.ports import free_port

ODD_PART = 'api/b/ü "<i>"=?%{}'
ACME = StatusPage(name="acme-7f3k", groups=(ServiceGroup("<Platform>", ("api/acme",)), ServiceGroup("Web", ("shop",))))
BIRCH = StatusPage(name="birch-9q", groups=(ServiceGroup("", (ODD_PART,)),))
FILES = ("", "/", "/summary.json", "/feed.atom", "/logo", "/static/status.css", "/badges/api/acme/state.svg")


@contextlib.asynccontextmanager
async def console(**settings):
    """A console whose alarm engine calls everything operational, and responds while ``may_respond`` is set."""
    pages = {ACME.name: replace(ACME, logo_file=ASSETS["icon.svg"]), BIRCH.name: BIRCH}
    site = SimpleNamespace(was_asked=asyncio.Event(), may_respond=asyncio.Event())
    site.may_respond.set()

    async def summary(request):
        site.was_asked.set()
        await site.may_respond.wait()
        query = request.query
        names = pages[query["page"]].services if "page" in query else query.getall("service", ["api", "vault"])
        services = [Service(name=name, title=name, state="operational", has_uptime=True, uptime=0.5) for name in names]
        return json_response(Summary(at=datetime.now(UTC), services=services, services_total=len(names)))

    async def get(path, headers=None):
        async with session.get(URL(f"http://127.0.0.1:{site.config.port}{path}", encoded=True), headers=headers) as got:
            return SimpleNamespace(status=got.status, text=await got.text(), headers=got.headers)

    engine = web.Application()
    engine.router.add_get("/v1/status-page", summary)
    ready = asyncio.Event()
    async with serving(engine) as url, aiohttp.ClientSession() as session:
        site.config = ConsoleConfig(port=free_port(), cfa=url, customer_pages=tuple(pages.values()), **settings)
        site.get = get
        async with running(run(site.config, ready)):
            await ready.wait()
            yield site


async def test_services_stand_under_their_headings():
    async with console() as site:
        pages = [(await site.get(page.path)).text for page in (ACME, BIRCH)]
    acme, birch = (re.findall(r'<h[23] dir="auto">(.*?)<', page) for page in pages)
    assert acme == ["&lt;Platform&gt;", "api/acme", "Web", "shop"]
    assert birch[0] == "Services"


async def test_a_page_is_open_on_a_private_console_and_is_not_indexed():
    async with console(private=True) as site:
        for file in FILES:
            response = await site.get(ACME.path + file)
            assert response.status == 200, file
            assert response.headers["X-Robots-Tag"] == "noindex, nofollow"
            assert response.headers["Referrer-Policy"] == "no-referrer"


async def test_a_page_does_not_open_the_main_page():
    odd = ("", "/", "/%2Fstatus", "/%252Fstatus", "//status", "/..", "/%2E%2E", f"/{ACME.name}/../..", "%2Facme-7f3k")
    async with console(private=True) as site:
        for path in ("/status", "/internal/status", *(f"/status/for{rest}" for rest in odd)):
            for file in ("", "/summary.json", "/badges/vault/state.svg"):
                assert (await site.get(path + file)).status in (401, 404), path + file
        assert not site.was_asked.is_set()


@pytest.mark.parametrize("private", [False, True])
async def test_an_unknown_page_and_a_tenants_name_get_the_same_404(private):
    async with console(private=private) as site:
        responses = [await site.get(f"/status/for/{name}{file}") for name in ("acme", "nobody") for file in FILES]
    assert {(response.status, response.text) for response in responses} == {(404, responses[0].text)}


async def test_a_page_has_badges_only_for_its_own_names():
    own = [(ACME.path, "api/acme"), (ACME.path, "api%2Facme"), (ACME.path, "old/acme"), (BIRCH.path, quote(ODD_PART))]
    others = [(ACME.path, "api"), (BIRCH.path, "api/acme"), ("/status", "api%2Facme"), ("/status", "acme")]
    async with console(renamed={"old": "api"}, public_services=["api"]) as site:
        shown = [await site.get(f"{path}/badges/{name}/availability.svg") for path, name in own]
        refused = [await site.get(f"{path}/badges/{name}/state.svg") for path, name in others]
    assert all(": 50" in ET.fromstring(badge.text)[0].text for badge in shown)
    assert {(response.status, response.text) for response in refused} == {(404, refused[0].text)}


async def test_the_page_of_all_services_has_the_same_badge_for_a_tenant_and_an_unknown_name():
    async with console() as site:
        for name in ("api/acme", "api/nobody", "acme", "nobody"):
            badge = await site.get(f"/status/badges/{name}/state.svg")
            assert ET.fromstring(badge.text)[0].text == f"{name}: no data"


async def test_pages_with_one_title_have_their_own_feed_ids_and_the_main_page_keeps_its_id():
    async with console() as site:
        feeds = [await site.get(f"{page.path}/feed.atom") for page in site.config.status_pages]
    ids = [ET.fromstring(feed.text).findtext("{*}id") for feed in feeds]
    assert len(set(ids)) == 3
    assert ids[0] == uuid.uuid5(uuid.NAMESPACE_URL, "fivenines::Service status").urn


async def test_behind_a_proxy_every_link_stays_below_the_page():
    prefix = "https://status.example.org/uptime"
    headers = {"Host": "status.example.org", "X-Forwarded-Proto": "https"}
    async with console(private=True) as site:
        for path in (ACME.path, f"{ACME.path}/", f"{ACME.path}/feed.atom"):
            links = re.findall(r'(?:href|src)="([^"]+)"', (await site.get(path, headers)).text)
            assert links
            for address in {urljoin(prefix + path, link) for link in links}:
                assert address.startswith(f"{prefix}{ACME.path}/")
                assert (await site.get(address.removeprefix(prefix), headers)).status == 200


@pytest.mark.parametrize(("has_subscriptions", "link"), [(True, '"subscribe">Subscribe'), (False, '"feed.atom">Feed')])
async def test_only_an_open_page_with_subscriptions_offers_them(has_subscriptions, link):
    async with console(has_subscriptions=has_subscriptions) as site:
        acme, main = [(await site.get(f"{path}/")).text for path in (ACME.path, "/status")]
    assert link in acme
    assert "Atom feed" in acme
    assert "Subscribe" not in main


async def test_a_proxys_user_reads_the_unpublished_main_page_behind_the_login():
    ann = {"X-User": "ann"}
    async with console(private=True, login={"user_header": "X-User", "trusted_proxies": "127.0.0.1"}) as site:
        path = site.config.main_status_path
        assert "vault" in (await site.get(path, ann)).text
        assert (await site.get(f"{path}/static/status.css", ann)).status == 200
        assert (await site.get(path)).status == 401
        assert (await site.get("/status", ann)).status == 401


async def test_too_many_visitors_are_refused_and_the_console_goes_on(monkeypatch):
    monkeypatch.setattr(routes, "MAX_REQUESTS", 1)
    async with console() as site:
        site.may_respond.clear()
        first = asyncio.create_task(site.get(ACME.path))
        await site.was_asked.wait()
        assert (await site.get(BIRCH.path)).status == 503
        assert (await site.get("/metrics")).status == 200
        site.may_respond.set()
        assert (await first).status == 200
        assert (await site.get(BIRCH.path)).status == 200
