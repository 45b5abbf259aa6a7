"""Subscriptions of a running ``fivenines up``, with a private console, a proxy, a mail server and a phone's browser.

Set FIVENINES_SCREENSHOTS to a folder to keep a picture of each screen and mail.
"""

import asyncio
import json
import os
import re
import signal
from contextlib import chdir
from dataclasses import dataclass
from html import escape
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web
from playwright.async_api import expect
from typer.testing import CliRunner

from fivenines.cli import app
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import eventually, serving
from tests.dashboards.browser import browser
from tests.ports import free_port
from tests.site import Site, site

pytestmark = pytest.mark.end_to_end

PAGE = "acme-7f3k"
PREFIX = "/trust"
ANN = "ann@acme.example"
BOB = "bob+ops@acme.example"
PHONE = {"width": 390, "height": 560}


@dataclass
class Company:
    """A folder that watches a shop, the public address of its main status page, and the mails that it has sent."""

    folder: Path
    shop: Site
    status_url: str
    mailbox: Mailbox

    def run(self, *arguments, status=0):
        """Run a command in this process, and return its output."""
        with chdir(self.folder):
            result = CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)
        assert result.exit_code == status, result.output
        return result.output

    def subscribers(self, *options):
        """Return the page and the address of each subscriber."""
        return [(each["page"], each["address"]) for each in json.loads(self.run("subscribers", "--json", *options))]

    async def mail(self, address, subject):
        """Wait for a mail with these words in its subject, and take it from the mailbox."""
        mails = self.mailbox.mails
        found = await eventually(
            lambda: [each for each in mails if each["To"] == address and subject in each["Subject"]], 180
        )
        mails.remove(found[0])
        return found[0]


def proxy_to(console_url):
    """A proxy that publishes only the status pages, under a prefix, and does not pass its Host header on."""

    async def forward(request):
        url = console_url + request.raw_path.removeprefix(PREFIX)
        headers = {name: value for name, value in request.headers.items() if name != "Host"}
        body = await request.read()
        async with aiohttp.request(
            request.method, url, headers=headers, data=body, auto_decompress=False, allow_redirects=False
        ) as response:
            return web.Response(status=response.status, headers=response.headers, body=await response.read())

    proxy = web.Application()
    proxy.router.add_route("*", PREFIX + "/status{rest:.*}", forward)
    return serving(proxy)


@pytest.fixture
async def company(tmp_path):
    mailbox = Mailbox()
    console_port = free_port()
    async with mail_server(mailbox, tmp_path) as (host, port), proxy_to(f"http://127.0.0.1:{console_port}") as proxy:
        with site() as shop:
            settings = {
                "services": {"shop": {"url": shop.url(), "title": "Online shop", "every": "500ms", "page_after": "1s"}},
                "status_pages": {PAGE: {"title": "Status for Acme", "services": ["shop"]}},
                "status_url": proxy + PREFIX,
                "notify": {"mail": {"to": "ops@example.org", "server": f"{host}:{port}", "security": "plain"}},
                "console": {"port": console_port, "private": True, "public_services": ["shop"]},
                "cfa": {"port": free_port()},
                "collector": {"port": free_port()},
                "canary": {"admin_ports": {"local": free_port()}},
            }
            (tmp_path / "fivenines.yaml").write_text(json.dumps(settings))
            yield Company(tmp_path, shop, f"{proxy}{PREFIX}/status", mailbox)


def link_in(mail, action):
    return re.search(rf"http\S+/{action}\?token=\w+", mail.get_body(("plain",)).get_content())[0]


async def post(url, form=None):
    async with aiohttp.request("POST", url, data=form, allow_redirects=False) as response:
        assert response.status == 200
        return await response.text()


class Phone:
    """A browser's tab, which checks that all that it shows fits its width."""

    def __init__(self, page):
        self.page = page
        self._pictures = 0

    async def shows(self, text):
        """Wait for a text."""
        await expect(self.page.get_by_text(text).first).to_be_visible()
        await self.page.wait_for_load_state()
        assert await self.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        if folder := os.environ.get("FIVENINES_SCREENSHOTS"):
            self._pictures += 1
            await self.page.screenshot(path=f"{folder}/subscribe-{self._pictures:02}.png")

    async def tap(self, role, name):
        """Tap a link or a button."""
        await self.page.get_by_role(role, name=name).first.tap()

    async def subscribe(self, address):
        """Fill in the form, and send it."""
        await self.page.get_by_label("Email address").fill(address)
        await self.tap("button", "Subscribe")

    async def open_mail(self, mail):
        """Show a mail below its sender and subject."""
        heading = f"<p>{escape(mail['From'])}<br><b>{escape(mail['Subject'])}</b></p><hr>"
        await self.page.goto("about:blank")
        await self.page.set_content(heading + mail.get_body(("html",)).get_content())


async def subscribe_and_confirm(phone, company):
    await phone.page.goto(f"{company.status_url}/for/{PAGE}")
    await phone.shows("Status for Acme")
    await phone.tap("link", "Subscribe")
    await phone.shows("Get updates by email")
    await phone.subscribe("ann@acme")
    await phone.shows("Please check the address")
    await phone.subscribe(ANN)
    await phone.shows("Check your inbox")
    confirmation = await company.mail(ANN, "Confirm")
    await phone.open_mail(confirmation)
    await phone.shows("Confirm")
    await phone.tap("link", "Confirm")
    await phone.shows("just close this page")
    assert company.subscribers() == []
    await phone.tap("button", "Confirm")
    await phone.shows("You are subscribed")
    return link_in(confirmation, "confirm")


async def read_an_update_and_its_end(phone, company):
    await company.mail("ops@example.org", "PAGE")
    (incident,) = json.loads(company.run("incidents", "--json", status=1))
    company.run("incidents", "publish", incident["id"], "Orders are failing. We are rolling back a release.")
    await phone.open_mail(await company.mail(ANN, "Update"))
    company.shop.status = 200
    await phone.shows("We are rolling back a release.")
    await phone.open_mail(await company.mail(ANN, "Resolved"))
    await phone.shows("Resolved")


@pytest.mark.peer("chromium")
@pytest.mark.proof(part="deployments")
async def test_a_customer_subscribes_gets_an_update_and_its_end_and_unsubscribes(up, company):
    await asyncio.to_thread(up, company.folder)
    company.shop.status = 500
    # Chromium logs an error for the bad address, and one for the cancelled link.
    async with browser(expected_errors=2, viewport=PHONE, has_touch=True, java_script_enabled=False) as page:
        phone = Phone(page)
        confirmation_link = await subscribe_and_confirm(phone, company)
        await read_an_update_and_its_end(phone, company)

        await phone.tap("link", "Unsubscribe")
        await phone.shows("Stop these emails?")
        assert company.subscribers() == [(PAGE, ANN)]
        await phone.tap("button", "Unsubscribe")
        await phone.shows("You are unsubscribed")

        await page.goto(confirmation_link)
        await phone.tap("button", "Confirm")
        await phone.shows("This link no longer works")
        await phone.tap("link", "Current status")
        await expect(page.get_by_role("heading", name="Online shop", exact=True)).to_be_visible()
    assert company.subscribers() == []
    assert not [mail for mail in company.mailbox.mails if mail["To"] == ANN]
    logs = "".join(path.read_text() for path in company.folder.rglob("*.log"))
    assert ANN not in logs
    assert confirmation_link.partition("token=")[2] not in logs


@pytest.mark.slow
async def test_a_restore_brings_subscribers_back_except_those_who_have_left(up, company):
    stack = await asyncio.to_thread(up, company.folder)
    acme_url = f"{company.status_url}/for/{PAGE}"
    first_response = await post(f"{acme_url}/subscribe", {"address": ANN})
    await post(f"{company.status_url}/subscribe", {"address": BOB})
    for address in (ANN, BOB):
        await post(link_in(await company.mail(address, "Confirm"), "confirm"))
    assert await post(f"{acme_url}/subscribe", {"address": ANN}) == first_response
    company.run("backup", "backup.tar")

    company.run("notice", "add", "Exports are delayed.")
    notice = await company.mail(ANN, "Notice")
    one_click_url = notice["List-Unsubscribe"].strip("<> ")
    await post(one_click_url, {"List-Unsubscribe": "One-Click"})
    assert company.subscribers() == [("/status", BOB)]
    await asyncio.to_thread(stack.stop, signal.SIGTERM)

    output = company.run("restore", "backup.tar", "--force")
    assert "Subscriptions that stay ended: 1.\nSubscribers brought back: 1.\n" in output
    assert "may include" not in output
    assert "acme.example" not in output
    await asyncio.to_thread(up, company.folder)
    assert company.subscribers("--page", PAGE) == []
    await post(one_click_url, {"List-Unsubscribe": "One-Click"})
    _heading, row = company.run("subscribers", "list").splitlines()
    assert row.split()[:2] == ["/status", BOB]
    company.run("subscribers", "remove", BOB, "--page", PAGE, status=2)
    company.run("subscribers", "--page", PAGE, "remove", BOB, status=2)  # must not remove it from every page
    assert company.run("subscribers", "remove", BOB) == f"Removed {BOB} from /status.\n"
    assert company.run("subscribers") == "No subscribers.\n"
