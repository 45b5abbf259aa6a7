"""Learn the pages that the alarm engine has generated for customers, whose names only it knows (shell)."""

import logging
from collections.abc import Callable

import msgspec

from dashboards.status.budget import now
from dashboards.status.site import Site
from dashboards.status.source import CURRENT_SECONDS, REFRESH_SECONDS, Fetch
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.io.responses import RequestRejected
from fivenines_core.model.status_page import ServiceGroup, StatusPage
from fivenines_core.wire.api_status_pages import PageLink, PageList

logger = logging.getLogger("dashboards")

TIMEOUT_SECONDS = 4.0


class GeneratedSites:
    """The generated pages. All visitors share one request for their list, so guessing names costs the engine nothing."""

    def __init__(self, fetch: Fetch, build_site: Callable[[StatusPage], Site]) -> None:
        self._fetch = fetch
        self._build_site = build_site
        self._links: dict[str, PageLink] = {}
        self._has_list = False
        self._sites: dict[PageLink, Site] = {}
        """The pages that have had a visitor."""
        self._refreshed_at = float("-inf")
        self._refresh = BackgroundRefresh()

    async def find(self, name: str) -> Site | None:
        """Return the page with this name, if any. Raises ``RequestRejected`` until the alarm engine has responded."""
        age = now() - self._refreshed_at
        if age >= REFRESH_SECONDS:
            if self._refresh.is_due:
                self._refresh.start(self._update())
            if name not in self._links or age >= CURRENT_SECONDS:
                await self._refresh.wait()
        if not self._has_list:  # a feed reader may give up on a 404
            raise RequestRejected(503, "unavailable", "this page is not available at the moment; please try again")
        link = self._links.get(name)
        if link is None:
            return None
        if link not in self._sites:
            page = StatusPage(name=name, title=link.title, groups=(ServiceGroup("", link.services),))
            self._sites[link] = self._build_site(page)
        return self._sites[link]

    async def close(self) -> None:
        """Cancel the refreshes that are in progress."""
        await self._refresh.close()
        for site in list(self._sites.values()):
            await site.close()

    async def _update(self) -> None:
        """Replace the list, or keep it if the alarm engine does not respond."""
        response = await self._fetch("/v1/status-pages?idle_parts=false", TIMEOUT_SECONDS)
        self._refreshed_at = now()
        if response.status != 200:
            return
        try:
            links = msgspec.json.decode(response.body, type=PageList).pages
        except msgspec.DecodeError as error:
            logger.warning("cannot decode the alarm engine's list of status pages: %s", error)
            return
        self._links = {link.name: link for link in links if link.customer}
        self._has_list = True
        # A page that is gone, or whose title or services have changed, no longer has an equal link in the list.
        for outdated in self._sites.keys() - self._links.values():
            await self._sites.pop(outdated).close()
