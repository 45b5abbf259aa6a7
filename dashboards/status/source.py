"""Fetch the status page's summary from the alarm engine, and cache it briefly (shell)."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Protocol
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from dashboards.config import ConsoleConfig
from fivenines_core.wire.public_status import Service, Summary

logger = logging.getLogger("dashboards")

CACHE_SECONDS = 2.0
TIMEOUT_SECONDS = 4.0


class EngineResponse(Protocol):
    """A response of the alarm engine; the status is 0 if there was none."""

    @property
    def status(self) -> int: ...  # noqa: D102

    @property
    def body(self) -> bytes: ...  # noqa: D102


Fetch = Callable[[str, float], Awaitable[EngineResponse]]
"""A function that sends ``GET path`` to the alarm engine, with a timeout in seconds."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A summary to show. Unless it ``is_current``, it is the last one known, and every state in it is ``no_data``.

    ``has_history`` is false if the alarm engine has never responded, so that empty lists mean nothing.
    """

    summary: Summary
    is_current: bool
    has_history: bool = True


class SummarySource:
    """The summary of ``console.public_services``, or of all services if that is empty."""

    def __init__(self, config: ConsoleConfig, fetch: Fetch) -> None:
        self._config, self._fetch = config, fetch
        self._public = config.published
        self._last: Summary | None = None
        self._refresh: asyncio.Task[Snapshot] | None = None
        self._refreshed_at = 0.0

    async def snapshot(self) -> Snapshot:
        """Return the current snapshot. However many visitors there are, they share one request."""
        if self._refresh is None or (self._refresh.done() and time.monotonic() - self._refreshed_at >= CACHE_SECONDS):
            self._refresh = asyncio.create_task(self._load())
        return await asyncio.shield(self._refresh)

    async def service(self, name: str) -> Service | None:
        """Return one service, even if it is beyond the page's limit; None if it is not published.

        A former name finds it too, because badges are embedded in other people's pages.
        """
        name = self._config.renamed.get(name, name)
        if self._public and name not in self._public:
            return None
        summary = (await self.snapshot()).summary
        listed = next((service for service in summary.services if service.name == name), None)
        if listed is None and summary.services_total > len(summary.services) and (own := await self._read([name])):
            return own.services[0]
        return listed or Service(name=name, title=name)

    async def _load(self) -> Snapshot:
        summary = await self._read(self._public)
        self._refreshed_at = time.monotonic()
        if summary is not None:
            self._last = replace(summary, title=self._config.status_title)
            return Snapshot(self._last, is_current=True)
        if self._last is not None:
            services = tuple(replace(service, state="no_data") for service in self._last.services)
            return Snapshot(replace(self._last, state="no_data", services=services), is_current=False)
        services = tuple(Service(name=name, title=name) for name in self._public)
        now = datetime.now(UTC).replace(microsecond=0)
        empty = Summary(title=self._config.status_title, at=now, services=services, services_total=len(services))
        return Snapshot(empty, is_current=False, has_history=False)

    async def _read(self, names: Sequence[str]) -> Summary | None:
        response = await self._fetch(f"/v1/status-page?{urlencode({'service': names}, doseq=True)}", TIMEOUT_SECONDS)
        try:
            return msgspec.json.decode(response.body, type=Summary) if response.status == 200 else None
        except msgspec.DecodeError as error:
            logger.warning("cannot decode the alarm engine's status page: %s", error)
            return None
