"""Open the status pages at the addresses that their mails link to, for ``fivenines config check --ask`` (shell)."""

import asyncio

import aiohttp
import msgspec

from cfa.config import CfaConfig
from fivenines.config.status_url import place_of_url
from fivenines_core.io.http_client import http_session, proxy_of
from fivenines_core.model.status_page import StatusPage
from fivenines_core.wire.public_status import Summary

TIMEOUT = aiohttp.ClientTimeout(sock_connect=10, sock_read=15)


class StatusPageResult(msgspec.Struct, frozen=True):
    """The result for one address; ``doubt`` is None if the page is there.

    A doubt is not a failure, because fivenines may not run yet, or this machine may be unable to reach the proxy.
    """

    url: str
    doubt: str | None = None


async def check_status_pages(config: CfaConfig) -> list[StatusPageResult]:
    """Try each open page that has an address of its own, and one of those that share an address."""
    published = [page for page in config.status_pages if page.is_open and config.public_url(page)]
    with_own_url = [page for page in published if page.url]
    sharing = [page for page in published if not page.url]
    async with http_session(timeout=TIMEOUT, skip_auto_headers=["Accept-Encoding"]) as session:
        return await asyncio.gather(*(_check(session, config, page) for page in (*with_own_url, *sharing[:1])))


async def _check(session: aiohttp.ClientSession, config: CfaConfig, page: StatusPage) -> StatusPageResult:
    url = config.status_page_url(page)
    problem = await _problem_at(session, url, page)
    if problem is None:
        return StatusPageResult(url)
    remedy = "check that fivenines runs with this file, and that the proxy forwards this address"
    if config.status_url and not page.url and await _problem_at(session, config.status_url, page) is None:
        setting = ".".join(map(str, place_of_url(page)))
        remedy = f"the page is at {config.status_url} itself, so write that as {setting} in place of status_url"
    return StatusPageResult(url, f"{problem}, and links to it would not work; {remedy}")


async def _problem_at(session: aiohttp.ClientSession, url: str, page: StatusPage) -> str | None:
    """Say why the page is not at this address. No redirect is followed, as when a mail provider unsubscribes."""
    summary_url = f"{url.removesuffix('/')}/summary.json"
    try:
        async with session.get(summary_url, proxy=proxy_of(url), allow_redirects=False) as response:
            if response.status != 200:
                return f"it responds with {response.status}"
            summary = msgspec.json.decode(await response.read(), type=Summary)
    except aiohttp.ClientError, TimeoutError:
        return "it cannot be reached"
    except msgspec.DecodeError:
        return "it is not a status page"
    return None if summary.title == page.title else f"it shows another page, {summary.title!r}"
