"""Draws boards with Grafana's own components in headless Chromium. Needs Node.js 26, Chromium and Prometheus.

python -m tools.boards.draw                                     # records an outage and writes docs/pictures/board.png
python -m tools.boards.draw --prometheus URL --out FOLDER       # all boards, from that Prometheus
"""

import argparse
import asyncio
import json
import signal
import subprocess
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path

from playwright.sync_api import sync_playwright

from dashboards.boards.board import Json
from dashboards.build import BOARDS
from dashboards.prometheus import ScrapeTarget, prometheus_config
from tests.dashboards.board_reader import Reader
from tests.dashboards.grafana_libraries import INSTALLED, SCRIPTS
from tests.dashboards.peers import program, prometheus
from tests.end_to_end.conftest import start
from tests.ports import free_port
from tests.site import site

HERE = Path(__file__).parent


def render(boards: Mapping[Path, Json], at: float) -> None:
    """Write a PNG of each answered board as it looked at that time."""
    if not INSTALLED.exists():
        subprocess.run([SCRIPTS / "install"], check=True)  # noqa: S603
    if not (HERE / "node_modules").exists():
        subprocess.run([program("npm"), "ci"], cwd=HERE, check=True)  # noqa: S603
    subprocess.run([program("npm"), "run", "--silent", "bundle"], cwd=HERE, check=True)  # noqa: S603
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program("chromium", "chromium-browser", "google-chrome"))
        page = browser.new_page(locale="en-US", offline=True)
        page.set_default_timeout(120_000)
        page.on("pageerror", lambda error: print(error.stack))
        page.goto((HERE / "page.html").as_uri())
        for path, board in boards.items():
            rows = max(panel["gridPos"]["y"] + panel["gridPos"]["h"] for panel in board["panels"])
            page.set_viewport_size({"width": 1400, "height": 38 * rows + 46})
            page.clock.set_system_time(at)
            page.evaluate("text => draw(JSON.parse(text))", json.dumps(board))
            page.get_by_role("heading", name=board["title"], exact=True, level=3).wait_for()
            page.wait_for_timeout(2000)  # a graph draws after it has measured its legend
            page.screenshot(path=path)


async def record(folder: Path) -> tuple[Json, float]:
    """*Services* after four services were watched for two minutes: one stumbles, and one fails."""
    ports = {component: {"port": free_port()} for component in ("collector", "cfa", "console")}
    targets = [ScrapeTarget(job=job, component=job, address=f"127.0.0.1:{at['port']}") for job, at in ports.items()]
    with site() as healthy, site() as orders, site() as search:
        urls = {
            "images": [healthy.url()],
            "login": [healthy.url()],
            "search": [search.url()],
            "shop": [healthy.url("/health"), healthy.url("/cart"), orders.url("/orders")],
        }
        services = {
            name: {"checks": [{"get": url, "every": "200ms"} for url in urls[name]], "objective": "99.9 %"}
            for name in urls
        }
        services["search"]["objective"] = "99 %"
        services["shop"]["slow"] = "500 ms"
        config = ports | {"services": services, "canary": {"admin_ports": {"local": free_port()}}}
        (folder / "fivenines.yaml").write_text(json.dumps(config))
        stack = start(folder)
        try:
            access = {"collector": {"authorization": {"credentials_file": ".fivenines/secrets/collector_token"}}}
            async with prometheus(prometheus_config(targets, access, scrape_interval="2s"), folder) as url:
                for after, server, status in ((35, search, 500), (0.25, search, 200), (50, orders, 500)):
                    await asyncio.sleep(after)
                    server.status = status
                await asyncio.sleep(35)
                return Reader(url, time.time()).answered("services", 105), time.time()
        finally:
            stack.stop(signal.SIGINT)


def draw(path: Path) -> None:
    """Write the documentation's picture."""
    with tempfile.TemporaryDirectory() as folder:
        board, at = asyncio.run(record(Path(folder)))
    # These services have no tenants, so the tables at the bottom are empty.
    board["panels"] = [panel for panel in board["panels"] if "tenants" not in panel["title"].lower()]
    render({path: board}, at)


def main() -> None:
    """Draw what the command line asks for."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--prometheus", metavar="URL")
    parser.add_argument("--out", type=Path, default=Path("docs/pictures"))
    parser.add_argument("--service", default="store")
    parser.add_argument("--at", type=float, default=time.time(), help="the end of the time range, in epoch seconds")
    parser.add_argument("--seconds", type=int, default=1800, help="its length")
    given = parser.parse_args()
    if given.prometheus:
        reader = Reader(given.prometheus, given.at, given.service)
        render({given.out / f"{name}.png": reader.answered(name, given.seconds) for name in BOARDS}, given.at)
    else:
        draw(given.out / "board.png")


if __name__ == "__main__":
    main()
