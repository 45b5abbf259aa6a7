"""Fetch a status page's summary from the alarm engine, and cache it briefly (shell)."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Protocol
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from dashboards.status.budget import TimeBudget, now
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage
from fivenines_core.wire.part import parse_part
from fivenines_core.wire.public_status import Service, Summary
from fivenines_core.wire.service_points import MAX_SERVICES

logger = logging.getLogger("dashboards")

REFRESH_SECONDS = 2.0
"""A visitor who gets a summary of this age starts its refresh in the background."""
CURRENT_SECONDS = 10.0
"""The states in a summary of this age are no longer shown, so a visitor waits for the refresh."""
WAIT_SECONDS = 8.0
"""The longest wait for a refresh, which may be queued behind those of other pages."""


class EngineResponse(Protocol):
    """A response of the alarm engine; the status is 0 if there was none."""

    @property
    def status(self) -> int: ...  # noqa: D102

    @property
    def body(self) -> bytes: ...  # noqa: D102


type Fetch = Callable[[str, float], Awaitable[EngineResponse]]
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
    """The summary of one page. It is fetched only for visitors, and however many there are, they share one request."""

    def __init__(self, page: StatusPage, fetch: Fetch, budget: TimeBudget) -> None:
        self._page = page
        self._fetch = fetch
        self._budget = budget
        self._snapshot = _without_history(page)
        self._refreshed_at = float("-inf")
        self._refresh = BackgroundRefresh()
        self._lookup_lock = asyncio.Lock()

    async def close(self) -> None:
        """Cancel the refresh that is in progress."""
        await self._refresh.close()

    async def snapshot(self) -> Snapshot:
        """Return what to show now."""
        age = now() - self._refreshed_at
        if age >= CURRENT_SECONDS:
            self._snapshot = _outdated(self._snapshot)
            self._start_refresh()
            await self._refresh.wait(WAIT_SECONDS)
        elif age >= REFRESH_SECONDS:
            self._start_refresh()
        return self._snapshot

    async def service(self, name: str) -> Service | None:
        """Return one service or part, or None if the page has a list of services without it.

        A page that shows all services returns an entry without data for a name that it does not show. A visitor
        therefore cannot tell the name of a real tenant from an unknown one.
        """
        if self._page.services and name not in self._page.services:
            return None
        summary = (await self.snapshot()).summary
        for service in summary.services:
            if service.name == name:
                return service
        is_list_cut_short = summary.services_total > len(summary.services)
        if is_list_cut_short and not parse_part(name):
            return await self._look_up(name)
        return _without_data(name)

    async def _look_up(self, name: str) -> Service:
        """Fetch a service that is beyond the main page's limit. These queue one at a time, to leave room for pages."""
        try:
            async with asyncio.timeout(WAIT_SECONDS), self._lookup_lock:
                response = await self._ask_engine(service=name, configured="true")
        except TimeoutError:
            return _without_data(name)
        summary = _decode(response)
        return summary.services[0] if summary else _without_data(name)

    def _start_refresh(self) -> None:
        if self._refresh.is_due:
            self._refresh.start(self._update())

    async def _update(self) -> None:
        # Discovered groups may outgrow the limit. The alarm engine then chooses the worst services of its own list.
        if self._page.name == MAIN_PAGE and len(self._page.services) <= MAX_SERVICES:
            response = await self._ask_engine(service=self._page.services)
        else:
            response = await self._ask_engine(page=self._page.name)
        summary = _decode(response)
        self._refreshed_at = now()
        if summary is None:
            self._snapshot = _outdated(self._snapshot)
        else:
            self._snapshot = Snapshot(_with_titles(summary, self._page), is_current=True)

    async def _ask_engine(self, **query: str | Sequence[str]) -> EngineResponse:
        async with self._budget.turn():
            with self._budget.spending():
                return await self._fetch(f"/v1/status-page?{urlencode(query, doseq=True)}", WAIT_SECONDS)


def _decode(response: EngineResponse) -> Summary | None:
    try:
        return msgspec.json.decode(response.body, type=Summary) if response.status == 200 else None
    except msgspec.DecodeError as error:
        logger.warning("cannot decode the alarm engine's status page: %s", error)
        return None


def _with_titles(summary: Summary, page: StatusPage) -> Summary:
    """Add the page's title, and the titles of the groups that ``public_services`` names."""
    if page.name == MAIN_PAGE:  # the headings of other pages are not groups
        titles = {name: group.heading for group in page.groups if group.heading for name in group.services}
        services = tuple(replace(each, group=titles.get(each.name, each.group)) for each in summary.services)
        summary = replace(summary, services=services)
    return replace(summary, title=page.title)


def _outdated(snapshot: Snapshot) -> Snapshot:
    """Return a snapshot that keeps its history, but says nothing about the present."""
    if not snapshot.is_current:
        return snapshot
    services = tuple(replace(service, state="no_data", limited_to=None) for service in snapshot.summary.services)
    summary = replace(snapshot.summary, state="no_data", services=services)
    if summary.combined:
        summary = replace(summary, combined=replace(summary.combined, state="no_data"))
    return Snapshot(summary, is_current=False)


def _without_history(page: StatusPage) -> Snapshot:
    services = tuple(map(_without_data, page.services[:MAX_SERVICES]))
    at = datetime.now(UTC).replace(microsecond=0)
    summary = Summary(at=at, services=services, services_total=len(page.services))
    return Snapshot(_with_titles(summary, page), is_current=False, has_history=False)


def _without_data(name: str) -> Service:
    return Service(name=name, title=name)
