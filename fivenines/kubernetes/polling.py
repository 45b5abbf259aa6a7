"""Poll the clusters while ``up`` runs, and have each change applied as a reload would (shell)."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from math import inf
from pathlib import Path
from typing import NamedTuple

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.config import Config
from fivenines.kubernetes.deleted import without_expired
from fivenines.kubernetes.finding import find_routes
from fivenines.kubernetes.memory import load_routes, store_routes
from fivenines.kubernetes.route import Route
from fivenines.kubernetes.services import services_of
from fivenines.kubernetes.tickets import Tickets

logger = logging.getLogger("fivenines.kubernetes")

POLL_SECONDS = 15.0
TRIAL_SECONDS = 5.0
RELOAD_SECONDS = 30.0
"""Changes are gathered for so long after a reload, because each one restarts the alarm engine."""


class RunningUp(NamedTuple):
    """The functions of ``fivenines up`` that discovery calls."""

    written: Callable[[], Config]
    """Return the file's settings, as they were last applied."""
    engine: Callable[[], AlarmEngineClient]
    reload: Callable[[], Awaitable[list[str]]]
    """Apply those settings again, and return the reasons why that was rejected, if it was."""


class Discovery:
    """The routes that are known, and those that the running components have."""

    def __init__(self, state_dir: Path) -> None:
        self._state_dir = state_dir
        self._routes = load_routes(state_dir)
        self._applied = self._routes
        self._reloaded_at = -inf
        self._tickets = Tickets()

    def join(self, config: Config) -> Config:
        """Return a configuration with the discovered services added."""
        return config.with_discovered(services_of(self._applied, config))

    async def run(self, up: RunningUp) -> None:
        """Poll for as long as the settings ask for it, and then forget the routes."""
        while up.written().discover:
            next_poll_at = time.monotonic() + POLL_SECONDS
            await self.poll(up, time.time())
            await asyncio.sleep(next_poll_at - time.monotonic())
        self._remember([])
        self._applied = []
        self._tickets.clear()

    async def poll(self, up: RunningUp, now: float) -> None:
        """Look at the clusters once, and reload if that changes any service."""
        config = up.written()
        findings = await find_routes(self._routes, config, now, TRIAL_SECONDS)
        routes = findings.routes
        if any(route.deleted_at for route in routes):
            pages = await asyncio.to_thread(_open_pages, up.engine())
            if pages is not None:
                routes = without_expired(routes, pages, findings.unanswered, now)
        self._remember(routes)
        rejection = await self._apply(up, config)
        self._tickets.follow(findings._replace(failures=[*findings.failures, *rejection]), config, now)

    def _remember(self, routes: list[Route]) -> None:
        if routes != self._routes:
            store_routes(self._state_dir, routes)
            self._routes = routes

    async def _apply(self, up: RunningUp, config: Config) -> list[str]:
        """Reload if any service has changed, and return the reasons why that was rejected, if it was."""
        before = self._applied
        if before == self._routes or services_of(before, config) == services_of(self._routes, config):
            self._applied = self._routes
            return []
        wait_seconds = self._reloaded_at + RELOAD_SECONDS - time.monotonic()
        if wait_seconds >= POLL_SECONDS:  # the next poll may find further changes
            return []
        await asyncio.sleep(wait_seconds)
        self._reloaded_at = time.monotonic()
        self._applied = self._routes
        if problems := await up.reload():
            self._applied = before
        return [f"the discovered hosts cannot be applied: {problem}" for problem in problems]


def _open_pages(engine: AlarmEngineClient) -> dict[str, str] | None:
    """Return the incident of each service whose page is open, or None if the alarm engine cannot say."""
    try:
        incidents = engine.incidents("open")
    except (EngineUnreachable, RequestRejected) as error:
        logger.info("deleted routes are kept for now: %s", error)
        return None
    pages = [incident for incident in incidents if incident.severity == "page"]
    return {each.service: page.id for page in pages for each in page.affected if each.state == "failing"}
