"""Fetching the console's pages and reading their text."""

import html
import re

import aiohttp

from tests.dashboards.conftest import console


async def pages(answers: dict, *paths: str, **settings) -> list[str]:
    """Return the HTML of each path at its first request."""
    async with console(answers, **settings) as running, aiohttp.ClientSession(raise_for_status=True) as session:
        return [await (await session.get(running.url + path)).text() for path in paths]


def text_of(page: str) -> str:
    """Return the text that a page shows before "Evidence" is expanded."""
    shown = page.partition("<main>")[2].partition("</main>")[0].partition('id="evidence"')[0]
    return " ".join(html.unescape(re.sub(r"<[^>]*>?", " ", shown)).split())


def missing(page: str, *facts: str) -> list[str]:
    return [fact for fact in facts if fact not in text_of(page)]
