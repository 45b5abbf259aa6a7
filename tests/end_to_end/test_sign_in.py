"""The recipe for single sign-on, followed with a real nginx and oauth2-proxy, a mail server and a phone's browser.

Set FIVENINES_SCREENSHOTS to a folder to keep pictures of the links' pages.
"""

import asyncio
import base64
import contextlib
import json
import os
import re
import time
import uuid
from pathlib import Path

import aiohttp
import pytest
import yaml
from aiohttp import web
from aiohttp.test_utils import TestServer
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from playwright.async_api import expect
from yarl import URL

from tests.canary.kinds.connecting import nginx
from tests.cfa.mail_server import Mailbox, mail_server
from tests.dashboards.browser import browser
from tests.dashboards.peers import program
from tests.ports import free_port
from tests.processes import end_async
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.slow]

GUIDE = (Path(__file__).resolve().parents[2] / "docs/reference/sso.md").read_text(encoding="utf-8")
MANY_GROUPS = [str(uuid.uuid5(uuid.NAMESPACE_OID, str(number))) for number in range(250)]
GROUPS = {"ann": [*MANY_GROUPS, "on-call"], "bob": ["former|on-call"]}
PING_TOKEN = "0123456789abcdef" * 2
WIDTH = 390


def last_example(language):
    return re.findall(rf"```{language}\n(.*?)```", GUIDE, re.DOTALL)[-1]


def encode(value):
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def identity_provider():
    """An OpenID provider that signs in whomever the header X-Person names."""
    key, routes = rsa.generate_private_key(65537, 2048), web.RouteTableDef()

    @routes.get("/.well-known/openid-configuration")
    async def discover(request):
        paths = {"issuer": "", "authorization_endpoint": "/login", "token_endpoint": "/token", "jwks_uri": "/keys"}
        return web.json_response({name: f"http://{request.host}{path}" for name, path in paths.items()})

    @routes.get("/keys")
    async def keys(_):
        modulus = key.public_key().public_numbers().n.to_bytes(256)
        return web.json_response({"keys": [{"kty": "RSA", "e": "AQAB", "n": encode(modulus)}]})

    @routes.get("/login")
    async def login(request):
        assert "groups" in request.query["scope"].split(), "some providers send the claim only for this scope"
        query = {"code": request.headers["X-Person"], "state": request.query["state"]}
        raise web.HTTPFound(URL(request.query["redirect_uri"]).with_query(query))

    @routes.post("/token")
    async def token(request):
        name = (await request.post())["code"]
        claims = {"iss": f"http://{request.host}", "aud": "fivenines", "exp": int(time.time()) + 3600}
        claims |= {"sub": name.encode().hex(), "email": f"{name}@example.org", "groups": GROUPS[name]}
        text = f"{encode({'alg': 'RS256'})}.{encode(claims)}"
        signature = encode(key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))
        return web.json_response({"access_token": name, "expires_in": 3600, "id_token": f"{text}.{signature}"})

    app = web.Application()
    app.add_routes(routes)
    return TestServer(app)


@contextlib.asynccontextmanager
async def oauth2_proxy(folder, console):
    """The guide's recipe with local addresses and without TLS; yields the proxy's URL."""
    binary, address = program("oauth2-proxy"), f"127.0.0.1:{free_port()}"
    port = free_port()
    server = last_example("nginx").replace("127.0.0.1:4180", address)
    async with identity_provider() as provider:
        recipe = last_example("toml")
        for example, local in {
            "127.0.0.1:4180": address,
            "http://127.0.0.1:8080": console,
            "https://mon.example": f"http://127.0.0.1:{port}",
            "https://login.example": f"http://127.0.0.1:{provider.port}",
        }.items():
            assert example in recipe
            recipe = recipe.replace(example, local)
        (folder / "oauth2-proxy.cfg").write_text(recipe)
        secrets = {"OAUTH2_PROXY_CLIENT_SECRET": "secret", "OAUTH2_PROXY_COOKIE_SECRET": os.urandom(16).hex()}
        command = [binary, "--config", "oauth2-proxy.cfg", "--cookie-secure=false"]
        with (folder / "proxy.log").open("w") as log:
            process = await asyncio.create_subprocess_exec(*command, cwd=folder, env=secrets, stdout=log, stderr=log)
        try:
            with nginx(folder, f"server {{ listen 127.0.0.1:{port}; {server} }}", port):
                yield f"http://127.0.0.1:{port}"
        finally:
            await end_async(process)


def write_settings(folder, console, proxy, target, smtp):
    """Two services fail, each with its own team, so that there are two pages to acknowledge."""
    settings = yaml.safe_load(last_example("yaml"))
    settings["console"] |= {"port": URL(console).port, "public_services": ["shop"]}
    server = "{}:{}".format(*smtp)
    (folder / "ping_token").write_text(PING_TOKEN)
    settings |= {
        "cfa": {"port": free_port(), "console_url": proxy},
        "collector": {"port": free_port()},
        "canary": {"admin_ports": {"local": free_port()}},
        "teams": {
            name: {"title": f"{name.title()} team", "notify": {"mail": {"to": f"{name}@example.org", "server": server}}}
            for name in ("shop", "blog")
        },
        "services": {
            name: {"url": target, "every": "500ms", "page_after": "1s", "team": name} for name in ("shop", "blog")
        },
    }
    settings["services"]["backup"] = {"heartbeat": {"every": "24h", "token_file": "ping_token"}, "team": "blog"}
    (folder / "fivenines.yaml").write_text(yaml.safe_dump(settings))


async def mailed_page(mailbox, team):
    async with asyncio.timeout(90):
        while True:
            for mail in mailbox.mails:
                if mail["To"] == f"{team}@example.org" and "PAGE" in mail["Subject"]:
                    return mail.get_body(("html",)).get_content()
            await asyncio.sleep(0.1)


async def check_layout(page, name):
    await page.wait_for_load_state()
    assert await page.evaluate("document.documentElement.scrollWidth") <= WIDTH
    if folder := os.environ.get("FIVENINES_SCREENSHOTS"):
        await page.screenshot(path=f"{folder}/{name}.png")


async def check_open_routes(proxy):
    """Only the listed routes bypass the login."""
    expected = dict.fromkeys([f"/ping/{PING_TOKEN}", "/status", "/status/badges/shop/state.svg", "/healthz"], 200)
    expected |= dict.fromkeys(["/", "/services/status", "/services/healthz", "/metrics"], 403)
    async with aiohttp.ClientSession() as nobody:
        for path, status in expected.items():
            async with nobody.get(proxy + path, allow_redirects=False) as response:
                assert response.status == status, path


async def acknowledge_from_mail(page, html):
    """Two taps; returns the link."""
    await page.set_content(html)
    await page.get_by_role("link", name="Acknowledge").tap()
    button = page.get_by_role("button", name="Acknowledge")
    await expect(button).to_be_in_viewport()
    await check_layout(page, "ack")
    await button.tap()
    await expect(page.get_by_role("status")).to_contain_text("✓ Acknowledged")
    await check_layout(page, "done")
    return page.url


async def acknowledge_through_proxy(chromium, proxy, person, incident):
    """Sign in at the provider, read the incident, and acknowledge it; returns the status and the body."""
    async with await chromium.new_context(extra_http_headers={"X-Person": person}) as context:
        page, path = await context.new_page(), f"/incidents/{incident}"
        response = await page.goto(f"{proxy}/oauth2/start?rd={path}")
        assert (response.status, URL(response.url).path) == (200, path)
        url, body = f"{proxy}/api{path}/acknowledge", {"by": "somebody else"}
        response = await context.request.post(url, data=body, headers={"Origin": proxy})
        return response.status, await response.text()


async def sign_in_note_and_sign_out(page, link, console, incident):
    """The link opens through the proxy too, but she uses it as a company without single sign-on does."""
    await page.goto(link)
    await expect(page.get_by_text("as carol (operator)")).to_be_visible()
    await page.goto(console + URL(link).path)
    await check_layout(page, "signin")
    await page.get_by_role("button", name="Sign in").tap()
    await expect(page.locator("#user")).to_contain_text("carol")
    await page.goto(f"{console}/incidents/{incident}")
    await page.get_by_role("button", name="Note").tap()
    await page.get_by_role("dialog").get_by_role("textbox").fill("rolled back")
    await page.get_by_role("dialog").locator("button.primary").tap()
    await expect(page.locator("#live")).to_contain_text("rolled back")
    await page.get_by_role("button", name="Sign out").tap()
    await expect(page.get_by_role("heading", name="Please sign in")).to_be_visible()
    assert await page.context.cookies() == []


async def read_engine(stack, path):
    port = yaml.safe_load((stack.folder / "fivenines.yaml").read_text())["cfa"]["port"]
    token = (stack.folder / ".fivenines/secrets/operator_token").read_text().strip()
    url, headers = f"http://127.0.0.1:{port}/v1/{path}", {"Authorization": f"Bearer {token}"}
    async with aiohttp.request("GET", url, headers=headers, raise_for_status=True) as response:
        return await response.json()


async def test_people_act_by_a_mailed_link_single_sign_on_and_a_sign_in_link(tmp_path, up):
    mailbox, console, requests = Mailbox(), f"http://127.0.0.1:{free_port()}", []
    # The one error is the status 401 after signing out.
    phone = browser(expected_errors=1, viewport={"width": WIDTH, "height": 844}, has_touch=True)
    with site() as target:
        async with oauth2_proxy(tmp_path, console) as proxy, mail_server(mailbox, tmp_path) as smtp, phone as page:
            page.on("request", lambda request: requests.append(request.headers))
            write_settings(tmp_path, console, proxy, target.url(), smtp)
            stack = await asyncio.to_thread(up, tmp_path)
            target.status = 500
            invitation = (await asyncio.to_thread(stack.json, "users", "add", "carol", "--json"))["url"]
            await check_open_routes(proxy)
            await mailed_page(mailbox, "blog")
            link = await acknowledge_from_mail(page, await mailed_page(mailbox, "shop"))
            assert link.startswith(f"{proxy}/ack/")
            await page.goto(f"{proxy}/status")  # a style that needs the login would be an error in the browser

            incident = (await read_engine(stack, "incidents?service=blog"))["incidents"][0]["id"]
            status, text = await acknowledge_through_proxy(page.context.browser, proxy, "bob", incident)
            assert (status, "bob@example.org is a viewer" in text) == (403, True)
            status, text = await acknowledge_through_proxy(page.context.browser, proxy, "ann", incident)
            assert status == 200, text
            await sign_in_note_and_sign_out(page, invitation, console, incident)

            actions = (await read_engine(stack, "actions"))["actions"]
    assert sorted((action["kind"], action["by"]) for action in actions) == [
        ("acknowledge", "Shop team (mail)"),
        ("acknowledge", "ann@example.org"),
        ("note", "carol"),
    ]
    referers = {headers.get("referer", "") for headers in requests}
    assert f"{proxy}/" in referers
    texts = [*referers, *(log.read_text() for log in tmp_path.rglob("*.log"))]
    assert not [text for text in texts if URL(link).name in text or URL(invitation).name in text]
