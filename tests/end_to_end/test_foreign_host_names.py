"""In a real browser, a page whose name has been pointed at this machine reads nothing from fivenines."""

import asyncio
import json
import re
from pathlib import Path

import pytest
from playwright.async_api import async_playwright

from tests.canary.kinds.connecting import nginx
from tests.dashboards.peers import program
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="stack"), pytest.mark.peer("chromium", "nginx")]

GUIDE = Path(__file__).parents[2] / "docs/reference/console.md"
PING_TOKEN = "0123456789abcdef" * 2
PRIVATE_PATHS = {
    "console": ("/", "/customers", "/services/payroll", "/api/status", "/api/incidents", "/metrics"),
    "cfa": ("/v1/status", "/v1/customers", "/v1/services", "/v1/status-page", "/metrics"),
    "canary": ("/metrics",),
}
OPEN_PATHS = ("/status", "/status/for/acme-7f3k", f"/ping/{PING_TOKEN}", "/healthz", "/api/health")
FETCH = """async ([path, headers]) => {
    const response = await fetch(path, {headers});
    return [response.status, await response.text()];
}"""


def write_settings(folder, ports, target, allowed_hosts):
    (folder / "ping_token").write_text(PING_TOKEN)
    login = {"user_header": "X-Forwarded-Email", "trusted_proxies": ["127.0.0.1"], "operators": ["ann"]}
    settings = {
        "allowed_hosts": allowed_hosts,
        "services": {
            "shop": target,
            "payroll": target,
            "backup": {"heartbeat": {"every": "24h", "token_file": "ping_token"}},
        },
        "slas": {"standard": {"target": "99.9 %"}},
        "customers": {"elm": {"title": "Elm Ltd", "sla": "standard", "services": ["shop"]}},
        "status_pages": {"acme-7f3k": {"title": "Acme", "services": "shop"}},
        "console": {"port": ports["console"], "login": login},
        "cfa": {"port": ports["cfa"], "console_url": f"http://mon.example:{ports['proxy']}/uptime"},
        "collector": {"port": ports["collector"]},
        "canary": {"admin_ports": {"local": ports["canary"]}},
    }
    (folder / "fivenines.yaml").write_text(json.dumps(settings))


async def fetch_from(page, origin, path, headers=None):
    """Fetch a path by a script that runs at ``origin``, as one does that was loaded before the name led here."""
    if page.url != f"{origin}/healthz":
        await page.goto(f"{origin}/healthz")
    return await page.evaluate(FETCH, [path, headers or {}])


async def check_private_paths(page, ports):
    claims = {"X-Forwarded-Host": "alias.example", "X-Forwarded-Email": "ann"}
    for component, paths in PRIVATE_PATHS.items():
        for path in paths:
            for headers in ({}, claims):
                status, text = await fetch_from(page, f"http://other.example:{ports[component]}", path, headers)
                assert (status, json.loads(text)["error"]) == (421, "unknown_host"), (component, path)
                assert "allowed_hosts" in text
        for path in paths:
            status, _ = await fetch_from(page, f"http://alias.example:{ports[component]}", path)
            assert status == 200, (component, path)


async def check_open_paths(page, origin):
    for path in OPEN_PATHS:
        status, _ = await fetch_from(page, origin, path)
        assert status == 200, path
    for path in ("/ack/unknown", "/signin/unknown", "/status/for/unknown"):
        status, text = await fetch_from(page, origin, path)
        assert status != 421
        assert not re.search("payroll|Elm|acme-7f3k", text), path


async def test_another_sites_page_reads_nothing_but_the_guides_proxy_works(tmp_path, up):
    ports = {name: free_port() for name in (*PRIVATE_PATHS, "collector", "proxy")}
    rule = re.search(r"(?s)```nginx\n(.*?)```", GUIDE.read_text(encoding="utf-8"))[1]
    server = f"server {{ listen 127.0.0.1:{ports['proxy']}; {rule.replace('8080', str(ports['console']))} }}"
    arguments = ["--host-resolver-rules=MAP *.example 127.0.0.1", "--no-proxy-server"]
    binary = program("chromium", "chromium-browser", "google-chrome")
    with site() as target, nginx(tmp_path, server, ports["proxy"]):
        write_settings(tmp_path, ports, target.url(), allowed_hosts=[])
        stack = await asyncio.to_thread(up, tmp_path)
        write_settings(tmp_path, ports, target.url(), allowed_hosts=["alias.example"])
        reloaded = await asyncio.to_thread(stack.command, "config", "reload")
        assert reloaded.returncode == 0, reloaded.stderr
        async with (
            async_playwright() as playwright,
            await playwright.chromium.launch(executable_path=binary, args=arguments) as chromium,
        ):
            page = await chromium.new_page()
            await check_private_paths(page, ports)
            await check_open_paths(page, f"http://other.example:{ports['console']}")
            _, text = await fetch_from(page, f"http://mon.example:{ports['proxy']}", "/uptime/customers")
            assert "Elm Ltd" in text
            status, _ = await fetch_from(page, f"http://other.example:{ports['proxy']}", "/uptime/customers")
            assert status == 421
