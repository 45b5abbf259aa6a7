"""Status pages at the roots of their own hosts, behind a real nginx with the guide's rule."""

import asyncio
import json
import re
from pathlib import Path
from urllib.parse import urljoin

import aiohttp
import pytest

from tests.canary.kinds.connecting import nginx
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import eventually
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.slow]

GUIDE = Path(__file__).parents[2] / "docs/guide/status-page.md"


def server(port, target):
    rule = re.search(r"(?s)```nginx\n(.*?)```", GUIDE.read_text(encoding="utf-8"))[1]
    return f"server {{ listen 127.0.0.1:{port}; {rule.replace('127.0.0.1:8080/status/', target)} }}"


async def visit(url, form=None, status=200):
    async with aiohttp.request("GET" if form is None else "POST", url, data=form, allow_redirects=False) as response:
        assert response.status == status, url
        return await response.text()


async def mail_to(mailbox, address, subject):
    found = await eventually(
        lambda: [mail for mail in mailbox.mails if mail["To"] == address and subject in mail["Subject"]], 120
    )
    return found[0]


async def open_links(mail):
    links = re.findall(r"http://\S+", mail.get_body(("plain",)).get_content())
    assert len(links) == 2
    for link in links:
        await visit(link)
    return links


class Company:
    """A private installation that publishes one group, a customer's page with its own host, and one without."""

    def __init__(self, folder, target, mail_address):
        self.folder, self.console, self.main, self.acme = folder, free_port(), free_port(), free_port()
        self.root = f"http://127.0.0.1:{self.main}"
        self.pages = {"ann": f"{self.root}/", "bob": f"http://127.0.0.1:{self.acme}/", "eve": f"{self.root}/for/elm/"}
        self.settings = {
            "services": {
                "shop": {"url": target, "group": "Storefront"},
                "blog": {"url": target, "group": "Storefront"},
                "payroll": {"url": target, "group": "Internal"},
            },
            "status_pages": {
                "acme": {"title": "Acme", "services": "shop", "url": self.pages["bob"]},
                "elm": {"title": "Elm", "services": "shop"},
            },
            "customer_mail": {"server": mail_address, "security": "plain", "from": "status@example.org"},
            "status_url": self.root,
            "console": {"port": self.console, "private": True, "public_services": [{"group": "Storefront"}]},
            "cfa": {"port": free_port()},
            "collector": {"port": free_port()},
            "canary": {"admin_ports": {"local": free_port()}},
        }

    def write(self):
        """Write the configuration file."""
        (self.folder / "fivenines.yaml").write_text(json.dumps(self.settings))

    def proxy(self):
        """Start nginx."""
        console = f"127.0.0.1:{self.console}"
        servers = server(self.main, f"{console}/status/") + server(self.acme, f"{console}/status/for/acme/")
        return nginx(self.folder, servers, self.acme)


async def run(stack, *arguments):
    done = await asyncio.to_thread(stack.command, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


async def check_that_ask_finds_the_right_setting(company, stack):
    acme, main = json.loads(await run(stack, "config", "check", "--ask", "--json"))["status_pages"]
    assert acme == {"url": company.pages["bob"], "ok": True, "error": None}
    assert main["error"].endswith("write that as status_page_url in place of status_url")
    company.settings["status_page_url"] = company.settings.pop("status_url")
    company.write()
    await run(stack, "config", "reload")
    results = json.loads(await run(stack, "config", "check", "--ask", "--json"))["status_pages"]
    assert [result["ok"] for result in results] == [True] * 3


async def subscribe_to_each_page(company, mailbox):
    for reader, page in company.pages.items():
        for document in (page, f"{page}feed.atom", f"{page}subscribe"):
            for link in re.findall(r'(?:href|src)="([^"]+)"', await visit(document)):
                await visit(urljoin(document, link))
        await visit(f"{page}subscribe", {"address": f"{reader}@example.org"})
        confirm, _ = await open_links(await mail_to(mailbox, f"{reader}@example.org", "Confirm"))
        assert "You are subscribed" in await visit(confirm, {})


async def check_that_the_main_page_follows_a_move(company, stack, mailbox):
    company.settings["services"]["payroll"]["group"] = "Storefront"
    company.settings["services"]["blog"]["group"] = "Internal"
    company.write()
    await run(stack, "config", "reload")
    await run(stack, "notice", "add", "Drafts are lost.", "--service", "blog")
    await run(stack, "notice", "add", "Payslips are late.", "--service", "payroll")
    await mail_to(mailbox, "ann@example.org", "Notice: payroll")
    texts = [await visit(f"{company.root}/{name}") for name in ("", "summary.json", "feed.atom")]
    assert all("Payslips are late." in text for text in texts)
    assert not re.search("blog|Drafts|Internal", "".join([*texts, *(mail["Subject"] for mail in mailbox.mails)]))
    assert [each["group"] for each in json.loads(texts[1])["services"]] == ["Storefront"] * 2
    await visit(f"{company.root}/badges/blog/state.svg", status=404)
    assert "Storefront" not in await visit(f"{company.pages['bob']}summary.json")


async def test_every_link_works_at_a_pages_own_address(tmp_path, up):
    mailbox = Mailbox()
    async with mail_server(mailbox, tmp_path) as (host, port):
        with site() as target:
            company = Company(tmp_path, target.url(), f"{host}:{port}")
            company.write()
            stack = await asyncio.to_thread(up, tmp_path)
            with company.proxy():
                await check_that_ask_finds_the_right_setting(company, stack)
                await subscribe_to_each_page(company, mailbox)
                await check_that_the_main_page_follows_a_move(company, stack, mailbox)
                await run(stack, "notice", "add", "Orders are slow.", "--service", "shop")
                for reader in company.pages:
                    mail = await mail_to(mailbox, f"{reader}@example.org", "Notice: shop")
                    await open_links(mail)
                    one_click = mail["List-Unsubscribe"].strip("<> ")
                    assert "You are unsubscribed" in await visit(one_click, {"List-Unsubscribe": "One-Click"})
