"""Acquire and renew the lease that makes one alarm engine of an active/standby pair the active one (shell).

The lease is a time-limited lock that collectors grant. An engine is active if at least one collector responds and every
responding collector grants it the lease. Two engines that reach the same collector are therefore never both active. If
a network partition leaves each engine with its own collector, both become active. That is deliberate: a duplicate page
is better than none, and receivers that deduplicate by incident id show it once.
"""

import asyncio
import contextlib
import hmac
import logging
import secrets
import ssl
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import aiohttp
import msgspec

from fivenines_core.io.http_client import http_session
from fivenines_core.io.secret_file import bearer_header, read_token

logger = logging.getLogger("cfa.pair.lease")

RUN_MARK = " run "
"""Separates the engine's name from the random id of its run, in the name of a lease's holder."""
NO_EPOCH = 0
"""A lease's *epoch* grows with each new holder. An engine that does not hold the lease sends this instead."""
MAX_NAME_CHARS = 100
MARGIN = 0.9
"""Fraction of the lease period that is relied on, because the collector's clock may run slightly faster."""


class _Grant(msgspec.Struct, frozen=True):
    granted: bool
    holder: str
    epoch: int
    seconds: float


class Lease:
    """A named lease, held at several collectors at once."""

    def __init__(
        self,
        urls: Sequence[str],
        name: str,
        holder: str,
        *,
        seconds: float,
        token_file: Path | None = None,
        pair_token_file: Path | None = None,
        tls: ssl.SSLContext | None = None,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._urls = sorted(urls)
        self._name = name
        self._seconds = seconds
        self._engine_name = holder[:MAX_NAME_CHARS]
        self._holder = f"{self._engine_name}{RUN_MARK}{secrets.token_hex(6)}"
        """Unique to this run, because two engines may have been given the same name."""
        self._namesake_since: float | None = None
        """Since when the lease has been refused because another engine of the same name holds it."""
        self._token_file = token_file
        self._pair_token_file = pair_token_file
        self._monotonic = monotonic
        self._until = float("-inf")
        self._session = http_session(tls)
        self.epoch = NO_EPOCH
        self.other_holder = ""
        """The name of the other engine, if it holds the lease."""

    @property
    def pause_seconds(self) -> float:
        """The interval between attempts to acquire or renew the lease."""
        return self._seconds / 5

    @property
    def is_name_taken(self) -> bool:
        """True if this engine's name has held the lease elsewhere for longer than an earlier run of its own could."""
        return self._namesake_since is not None and self._monotonic() - self._namesake_since > 1.5 * self._seconds

    def remaining(self) -> float:
        """Return the seconds for which the lease is still held, or 0 if it is not held."""
        return max(0.0, self._until - self._monotonic())

    async def acquire(self) -> bool:
        """Acquire or renew the lease at every collector, and return whether it was granted.

        Collectors are always contacted in the same order, so that two competing engines cannot each win a part of them.
        """
        began = self._monotonic()
        is_held = self.remaining() > 0
        granted: list[_Grant] = []
        for url in self._urls:
            grant = await self._post(url, self._seconds, self.epoch if is_held else NO_EPOCH)
            if grant is None:
                continue
            if not grant.granted:
                self.other_holder = grant.holder.rsplit(RUN_MARK, 1)[0]
                is_namesake = self.other_holder == self._engine_name
                self._namesake_since = (self._namesake_since or began) if is_namesake else None
                await self.release()
                return False
            granted.append(grant)
        if granted:
            self.epoch = max(grant.epoch for grant in granted)
            self._until = began + MARGIN * self._seconds
            self.other_holder = ""
            self._namesake_since = None
        return bool(granted)

    async def release(self) -> None:
        """Release the lease at every collector, so that the peer need not wait for it to expire."""
        self._until = float("-inf")
        await asyncio.gather(*(self._post(url, seconds=0.0, epoch=NO_EPOCH) for url in self._urls))

    async def _post(self, url: str, seconds: float, epoch: int) -> _Grant | None:
        """Send a lease request to one collector. Return None if it gives no valid response."""
        body = {"name": self._name, "holder": self._holder, "seconds": seconds, "epoch": epoch}
        timeout = aiohttp.ClientTimeout(total=max(0.3, self._seconds / 6))
        try:
            headers = bearer_header(self._token_file)
            if self._pair_token_file is not None:  # stops other clients of the collector from taking the lease
                with contextlib.suppress(OSError, ValueError):  # an unreadable file must not stop the pages
                    headers["Lease-Key"] = hmac.digest(
                        read_token(self._pair_token_file).encode(), b"lease", "sha256"
                    ).hex()
            async with self._session.post(
                f"{url.rstrip('/')}/v1/lease", json=body, headers=headers, timeout=timeout
            ) as response:
                if response.status != 200:
                    logger.warning("%s did not grant the lease: HTTP %d", url, response.status)
                    return None
                return msgspec.json.decode(await response.read(), type=_Grant)
        except TimeoutError, aiohttp.ClientError, OSError, msgspec.DecodeError:
            return None

    async def close(self) -> None:
        """Close the HTTP connections. The lease expires by itself."""
        await self._session.close()
