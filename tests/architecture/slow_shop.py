"""A program that runs `up` beside a slow shop with two tenants, until the shop has paged."""

import json

from tests.ports import free_port

PROGRAM = r"""
import asyncio, itertools, json, sys, urllib.request
from pathlib import Path
from aiohttp import web
from fivenines.commands.running import up

settings = json.loads(Path("fivenines.yaml").read_text())
scrapes = itertools.count()

async def home(_):
    await asyncio.sleep(0.2)
    return web.Response()

async def metrics(_):
    requests = 10 * next(scrapes)
    lines = [f'requests_total{{tenant="{tenant}",code="200"}} {requests}\n' for tenant in ("acme", "elm")]
    return web.Response(text="".join(lines))

def details():
    with urllib.request.urlopen(f"http://127.0.0.1:{settings['cfa']['port']}/v1/services/shop") as response:
        return json.load(response)

async def main():
    app = web.Application()
    app.add_routes([web.get("/", home), web.get("/metrics", metrics)])
    runner = web.AppRunner(app)
    await runner.setup()
    (address,) = settings["services"]["shop"]["counters"]["scrape"]
    await web.TCPSite(runner, "127.0.0.1", int(address.rpartition(":")[2])).start()
    async with up.run_monitoring(up.make_reloader(None, None)):
        log = Path(".fivenines/cfa/pages.log")
        while not (log.exists() and "PAGE" in log.read_text()):
            await asyncio.sleep(0.1)
        seen = {"pages": log.read_text(), "shop": await asyncio.to_thread(details), "modules": list(sys.modules)}
        Path("seen.json").write_text(json.dumps(seen))
    await runner.cleanup()

asyncio.run(main())
"""


def write_settings(folder):
    """Write the file that the program reads."""
    address = f"127.0.0.1:{free_port()}"
    settings = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
    settings["canary"] = {"admin_ports": {"local": free_port()}}
    counters = {"scrape": [address], "total": "requests_total", "bad": 'code=~"5.."', "part": "tenant"}
    settings["services"] = {"shop": {"url": f"http://{address}/", "every": "1s", "slow": "100ms", "counters": counters}}
    (folder / "fivenines.yaml").write_text(json.dumps(settings))


def check_page_and_counts(folder):
    """Assert that the shop has paged as slow and shows its tenants. Return the modules that were loaded."""
    seen = json.loads((folder / "seen.json").read_text())
    assert "PAGE shop: slow responses" in seen["pages"]
    assert seen["shop"]["traffic"]["servers"]["good"] > 0
    assert {"shop/acme", "shop/elm"} <= {part["scope"].get("table") for part in seen["shop"]["parts"]}
    return seen["modules"]
