"""Look up the addresses of a scrape target, and open HTTP sessions for scraping (shell)."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import aiohttp
from yarl import URL

from collector.scrape.fetching import ScrapeError
from fivenines_core.io.http_client import http_session, tcp_connector
from fivenines_core.io.names import addresses_of

LOOKUP_TIMEOUT_SECONDS = 10.0

type LookUp = Callable[[str], Awaitable[list[str]]]


async def look_up_in_system(host: str) -> list[str]:
    """Return those of a host's addresses that this machine can reach. Raises ``OSError``."""
    return await addresses_of(host, socket.AI_ADDRCONFIG)


@dataclass(frozen=True, slots=True)
class Network:
    """The way to the scraped servers. A simulation replaces ``new_session`` and ``look_up``."""

    timeout_seconds: float
    new_session: Callable[..., aiohttp.ClientSession] = http_session
    look_up: LookUp = look_up_in_system

    async def addresses(self, url: str) -> list[str]:
        """Return the addresses of a URL's host. Raises :class:`~collector.scrape.fetching.ScrapeError`."""
        try:
            async with asyncio.timeout(LOOKUP_TIMEOUT_SECONDS):
                return await self.look_up(_host_of(url))
        except TimeoutError as error:
            raise ScrapeError("timeout", "the name server does not respond") from error
        except OSError as error:
            raise ScrapeError("connect_refused", error.strerror or "") from error
        except ValueError as error:
            raise ScrapeError("connect_refused", "the host name is not valid") from error

    def session(self, url: str = "", addresses: tuple[str, ...] = ()) -> aiohttp.ClientSession:
        """Return a session. It reaches the host of ``url`` at these addresses, but still asks for it by its name."""
        return self.new_session(
            timeout=aiohttp.ClientTimeout(total=self.timeout_seconds),
            connector=tcp_connector(pinned={_host_of(url): addresses}, limit=0, keepalive_timeout=60),
            cookie_jar=aiohttp.DummyCookieJar(),  # a load balancer's cookie would always lead to the same replica
            auto_decompress=False,
        )


def _host_of(url: str) -> str:
    return URL(url).raw_host or ""
