"""``make pictures``: draws ``docs/pictures`` from sample data and the demo. Name some to draw only those: ``python -m tests.pictures report``."""

import asyncio
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from PIL import Image
from playwright.async_api import expect

from tests.cfa import sample_company
from tests.dashboards import sample_status
from tests.dashboards.browser import DESKTOP, PHONE, browser
from tests.dashboards.conftest import console
from tests.dashboards.sample_locations import troubled
from tests.dashboards.sample_services import INCIDENT_ID, bad_night
from tests.end_to_end import demo_visitor
from tests.end_to_end.conftest import start
from tools.boards.draw import draw as draw_board

FOLDER = Path(__file__).parents[1] / "docs" / "pictures"
GROUPS = {
    "Storefront": ("shop", "carts", "search", "images"),
    "Platform": ("login", "api", "maps"),
    "Back office": ("invoices", "mail", "docs"),
}


def draw_console(address: str, file: Path, **options: Any) -> None:
    """One screen of the console."""
    answers = bad_night(time.time()) | ({"fleet": troubled(time.time())} if address == "/locations" else {})
    group_of = {name: title for title, members in GROUPS.items() for name in members}
    answers["services"] = [row | {"group": group_of[row["name"]]} for row in answers["services"]]

    async def draw() -> None:
        async with browser(**options) as page, console(answers) as running:
            await page.goto(running.url + address)
            await expect(page.get_by_text("Loading…")).to_have_count(0)
            await page.screenshot(path=file)
            await page.close()

    asyncio.run(draw())


def draw_demo(file: Path) -> None:
    """The real demo, once the loss of a zone has paged. It needs the default ports, and two minutes."""

    async def draw() -> None:
        await asyncio.sleep(45)  # so that every table has counts
        demo_visitor.press("zone")
        async with browser(viewport={"width": 1440, "height": 1015}) as page:
            await page.goto(demo_visitor.CONSOLE)
            await expect(page.locator(".sent.failing")).to_be_visible()
            await asyncio.sleep(20)  # until the figures have caught up
            await page.screenshot(path=file)

    with tempfile.TemporaryDirectory() as folder:
        demo = start(Path(folder))
        try:
            asyncio.run(draw())
        finally:
            demo.stop(signal.SIGINT)


PICTURES: dict[str, Callable[[Path], None]] = {
    "demo": draw_demo,
    "console": partial(draw_console, "/", viewport=DESKTOP),
    "console-phone": partial(draw_console, "/", viewport=PHONE, color_scheme="dark", device_scale_factor=2),
    "console-incident": partial(draw_console, f"/incidents/{INCIDENT_ID}", viewport=DESKTOP | {"height": 995}),
    "console-locations": partial(draw_console, "/locations", viewport=DESKTOP | {"height": 920}),
    "report": sample_company.draw,
    "status": sample_status.draw,
    "board": draw_board,
}


CHARTS = ("cold-cache", "hot-partition-split", "bit-rot", "bad-deployment-gated")
"""Drills that are drawn from a simulated run."""


def main(names: list[str]) -> None:
    """Draws each, and reduces it to 256 colours."""
    if set(names) - {*PICTURES, *CHARTS}:
        sys.exit(f"the pictures are: {', '.join([*PICTURES, *CHARTS])}")
    FOLDER.mkdir(exist_ok=True)
    for name in names or [*PICTURES, *CHARTS]:
        if name in CHARTS:
            drill = ["drill", "run", name, "--simulated", "--seed", "1", "--chart", FOLDER / f"{name}.svg"]
            subprocess.run([sys.executable, "-m", "fivenines", *drill], check=True)
            continue
        file = FOLDER / f"{name}.png"
        PICTURES[name](file)
        with Image.open(file) as image:
            small = image.convert("RGB").quantize(method=Image.Quantize.MAXCOVERAGE, kmeans=1)
        small.save(file, optimize=True)
        print(f"{file.name}: {file.stat().st_size // 1024} KiB", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
