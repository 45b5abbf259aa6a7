"""The subscribers' screens on a private console, over real HTTP, for each response that the alarm engine may give."""

import asyncio
import contextlib
import logging
from dataclasses import dataclass, field

import aiohttp
import pytest
from aiohttp import web

from dashboards.config import ConsoleConfig
from dashboards.console.app import run
from fivenines_core.model.status_page import ServiceGroup, StatusPage
from fivenines_core.wire.api_subscriptions import CONFIRM_PATH, SUBSCRIBE_PATH, UNSUBSCRIBE_PATH, VISITOR_PATHS
from tests.cfa.shell_world import running, serving
from tests.dashboards.browser import browser, violations
from tests.ports import free_port

ACME = StatusPage(name="acme-7f3k", title="Acme <&>", groups=(ServiceGroup("", ("api/acme",)),))
TOKEN = "0123456789abcdef" * 2
SUBSCRIBE = "/subscribe"
CONFIRM = f"/confirm?token={TOKEN}"
UNSUBSCRIBE = f"/unsubscribe?token={TOKEN}"
SCREENS = (SUBSCRIBE, CONFIRM, UNSUBSCRIBE)


@dataclass
class Visit:
    """A visitor's client, and an alarm engine that keeps what is posted, and responds with ``status`` and ``error``."""

    console_url: str
    client: aiohttp.ClientSession
    status: int = 200
    error: str = ""
    posted: list = field(default_factory=list)

    async def respond(self, request):
        """Respond as the alarm engine."""
        self.posted.append((request.path, await request.json()))
        return web.json_response({"error": self.error, "detail": "internal words"}, status=self.status)

    async def ask(self, method, path, data=None):
        """Return the status and the text of the console's response."""
        async with self.client.request(method, path, data=data, allow_redirects=False) as response:
            return response.status, await response.text()


@contextlib.asynccontextmanager
async def visiting(**changes):
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    async with aiohttp.ClientSession(url) as client:
        visit = Visit(url, client)
        engine = web.Application()
        engine.add_routes(web.post(path, visit.respond) for path in VISITOR_PATHS)
        async with serving(engine) as engine_url:
            settings = {"cfa": engine_url, "has_subscriptions": True} | changes
            ready = asyncio.Event()
            async with running(run(ConsoleConfig(port=port, private=True, customer_pages=(ACME,), **settings), ready)):
                await ready.wait()
                yield visit


@pytest.mark.parametrize(("path", "name"), [("/status", "/status"), (ACME.path, ACME.name)])
async def test_opening_a_link_changes_nothing_and_its_button_does(path, name):
    async with visiting(public_services=["shop"]) as visit:
        for screen in SCREENS:
            status, text = await visit.ask("GET", path + screen)
            assert status == 200
            assert "<button>" in text
        assert not visit.posted
        for screen in SCREENS:
            await visit.ask("POST", path + screen, {"address": " ann+ops@acme.example "})
    assert visit.posted == [
        (SUBSCRIBE_PATH, {"page": name, "address": "ann+ops@acme.example"}),
        (CONFIRM_PATH, {"page": name, "token": TOKEN}),
        (UNSUBSCRIBE_PATH, {"page": name, "token": TOKEN}),
    ]


@pytest.mark.parametrize("is_multipart", [False, True])
async def test_a_mail_provider_unsubscribes_with_one_request(is_multipart):
    form = aiohttp.FormData({"List-Unsubscribe": "One-Click"}, default_to_multipart=is_multipart)
    async with visiting() as visit:
        status, _ = await visit.ask("POST", ACME.path + UNSUBSCRIBE, form)
    assert status == 200
    assert visit.posted == [(UNSUBSCRIBE_PATH, {"page": ACME.name, "token": TOKEN})]


async def test_no_screen_can_be_framed_or_leaks_a_token_or_an_address(caplog):
    caplog.set_level(logging.DEBUG)
    async with visiting() as visit:
        for screen in SCREENS:
            for method, form in (("GET", None), ("POST", {"address": "ann@acme.example"})):
                async with visit.client.request(method, ACME.path + screen, data=form) as response:
                    assert response.status == 200
                    assert "frame-ancestors 'none'" in response.headers["Content-Security-Policy"]
                    assert response.headers["Referrer-Policy"] == "no-referrer"
                    assert response.headers["Cache-Control"] == "no-store"
                    shown_or_logged = await response.text() + caplog.text
                assert TOKEN not in shown_or_logged
                assert "acme.example" not in shown_or_logged


@pytest.mark.parametrize(
    ("screen", "refusal", "expected_status", "heading"),
    [
        (SUBSCRIBE, (422, "bad_address"), 422, "Please check the address"),
        (SUBSCRIBE, (429, "too_many"), 429, "Please try again later"),
        (CONFIRM, (404, "unknown_token"), 404, "This link no longer works"),
        (CONFIRM, (429, "too_many"), 429, "Please try again later"),
        (CONFIRM, (404, "unknown_page"), 503, "That did not work"),  # the engine has not been reloaded yet
        (UNSUBSCRIBE, (404, "unknown_token"), 404, "This link is incomplete"),
        (UNSUBSCRIBE, (503, "busy"), 503, "That did not work"),
        (UNSUBSCRIBE, (401, "unauthorized"), 503, "That did not work"),
    ],
)
async def test_each_refusal_has_a_screen_in_the_visitors_words(screen, refusal, expected_status, heading):
    async with visiting() as visit:
        visit.status, visit.error = refusal
        status, text = await visit.ask("POST", ACME.path + screen)
    assert status == expected_status
    assert f"<h2>{heading}</h2>" in text
    assert "internal words" not in text


async def test_without_the_engine_the_visitor_can_try_again_and_sees_no_internal_address():
    async with visiting(cfa=f"http://127.0.0.1:{free_port()}") as visit:
        for screen in SCREENS:
            status, text = await visit.ask("POST", ACME.path + screen)
            assert status == 503
            assert "<button>Try again</button>" in text
            assert "127.0.0.1" not in text


async def test_a_bad_address_is_kept_in_its_field_as_text():
    async with visiting() as visit:
        visit.status, visit.error = 422, "bad_address"
        _, text = await visit.ask("POST", ACME.path + SUBSCRIBE, b'address="><b>%00%ff\xff')
    assert 'value="&#34;&gt;&lt;b&gt;\ufffd\ufffd\ufffd"' in text
    assert "Acme &lt;&amp;&gt;" in text


async def test_a_link_without_its_token_has_no_button():
    async with visiting() as visit:
        status, text = await visit.ask("GET", f"{ACME.path}/unsubscribe")
    assert status == 404
    assert "This link is incomplete" in text
    assert "<button>" not in text


async def test_unknown_and_closed_pages_give_the_same_404():
    async with visiting() as visit:
        unknown = await visit.ask("GET", "/status/for/nobody")
        assert unknown[0] == 404
        for screen in SCREENS:
            assert await visit.ask("GET", f"/status/for/acme{screen}") == unknown
            for path in ("/status/for/acme", "/status", "/internal/status"):
                assert await visit.ask("POST", path + screen) == unknown
    assert not visit.posted


async def test_there_is_no_form_unless_it_is_configured():
    async with visiting(has_subscriptions=False) as visit:
        status, _ = await visit.ask("GET", ACME.path + SUBSCRIBE)
    assert status == 404


@pytest.mark.peer("chromium")
async def test_the_screens_are_accessible_and_a_failed_request_can_be_repeated():
    async with visiting() as visit, browser(expected_errors=1) as page:
        visit.status, visit.error = 503, "busy"
        await page.goto(visit.console_url + ACME.path + SUBSCRIBE)
        await page.get_by_label("Email address").fill("ann@acme.example")
        await page.get_by_role("button", name="Subscribe").click()
        await page.get_by_text("That did not work").wait_for()
        await page.wait_for_load_state()
        assert await violations(page) == []
        visit.status = 200
        await page.get_by_role("button", name="Try again").click()
        await page.get_by_text("Check your inbox").wait_for()
    assert [body["address"] for _, body in visit.posted] == ["ann@acme.example"] * 2
