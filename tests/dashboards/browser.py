"""The installed Chromium, driven by Playwright, and axe-core inside it."""

import contextlib
import os
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Page, async_playwright, expect

from tests.dashboards.peers import program

AXE = Path(__file__).parent / "axe/node_modules/axe-core/axe.min.js"
TIMEOUT_MS = 120_000
DESKTOP = {"width": 1280, "height": 720}
PHONE = {"width": 360, "height": 740}
WIDTHS = (390, 1280, 1440)
FIND_FAULTS = (Path(__file__).parent / "layout_faults.js").read_text(encoding="utf-8")


@contextlib.asynccontextmanager
async def browser(*, expected_errors: int = 0, **options: Any) -> AsyncIterator[Page]:
    """A tab. When the block ends, its log must hold exactly ``expected_errors`` errors."""
    binary, errors = program("chromium", "chromium-browser", "google-chrome"), []
    expect.set_options(timeout=TIMEOUT_MS)
    async with async_playwright() as playwright, await playwright.chromium.launch(executable_path=binary) as chromium:
        page = await (await chromium.new_context(**options)).new_page()
        page.context.set_default_timeout(TIMEOUT_MS)
        page.on("console", lambda message: errors.append(message.text) if message.type == "error" else None)
        page.on("pageerror", lambda error: errors.append(str(error)))
        yield page
    assert len(errors) == expected_errors, errors


def axe_source() -> str:
    """The script; without it the test is skipped, or fails where peers are required."""
    if not AXE.exists():
        give_up = pytest.fail if os.environ.get("FIVENINES_REQUIRE_PEERS") == "1" else pytest.skip
        give_up("axe-core is not installed: npm ci --prefix tests/dashboards/axe")
    return AXE.read_text(encoding="utf-8")


async def violations(page: Page) -> list[str]:
    """What axe finds on a dark phone and on a light desktop, and whether the page is wider than either."""
    found = []
    await page.evaluate(axe_source())
    for scheme, size in (("dark", PHONE), ("light", DESKTOP)):
        await page.emulate_media(color_scheme=scheme)
        await page.set_viewport_size(size)
        rules = await page.evaluate("axe.run({resultTypes: ['violations']}).then(result => result.violations)")
        found += [f"{page.url}, {scheme}: {rule['id']} at {rule['nodes'][0]['html']}" for rule in rules]
        if await page.evaluate("document.documentElement.scrollWidth") > size["width"]:
            found.append(f"{page.url} is wider than {size['width']} px")
    return found


async def faults_of(page: Page) -> list[str]:
    """Return the faults of a page at each width, with everything unfolded."""
    await page.evaluate("document.querySelectorAll('details').forEach(each => each.open = true)")
    found = []
    for width in WIDTHS:
        await page.set_viewport_size({"width": width, "height": 800})
        if faults := await page.evaluate(FIND_FAULTS):
            found.append(f"{page.url} at {width} px: {', '.join(faults)}")
    return found
