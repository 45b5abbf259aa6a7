"""Look at the status pages that have subscribers, and queue their news (shell)."""

import asyncio
import time
from typing import NamedTuple

from cfa.api.status_page import StatusPageApi
from cfa.customers.subscriptions.registry import MailingList, SubscriptionRegistry
from cfa.customers.subscriptions.topics import series_of, topics_of
from cfa.engine.engine import Engine
from fivenines_core.io.handover import carry_over

POLL_SECONDS = 0.5
PAUSE_SECONDS = 0.05
"""The pause after each page, which leaves most of the processor to the evaluation."""
BUSY_PAGE_SECONDS = 5.0
QUIET_PAGE_SECONDS = 60.0
IDLE_PAGES_PER_SECOND = 1.0
"""Pages that owe no mail take turns, so that a thousand of them cost no more than sixty."""


class _Look(NamedTuple):
    last_action: int
    again_at: float


class PageWatcher:
    """Every post comes from an operator's action, so a page is computed after each of those, and otherwise seldom."""

    def __init__(self, engine: Engine, pages: StatusPageApi, subscribers: SubscriptionRegistry) -> None:
        self._engine = engine
        self._pages = pages
        self._subscribers = subscribers
        self._looks: dict[str, _Look] = {}
        carry_over(self, "_looks", settings=engine.config.status_pages)

    def is_current(self, page: str) -> bool:
        """Return whether a page's queue reflects the latest action, which may have retracted an update."""
        return page in self._looks and self._looks[page].last_action == self._engine.evaluator.triage.applied

    async def run(self) -> None:
        """Watch until cancelled."""
        while True:
            for mailing_list in self._subscribers.lists.values():
                if self._is_due(mailing_list):
                    await self._look_at(mailing_list)
                    await asyncio.sleep(PAUSE_SECONDS)
            await asyncio.sleep(POLL_SECONDS)

    def _is_due(self, mailing_list: MailingList) -> bool:
        page = mailing_list.page
        if mailing_list.is_missing or not mailing_list.subscribers or not self._engine.config.takes_subscribers(page):
            return False
        if self._engine.is_replaying:  # an old snapshot lacks the latest updates, which would look retracted
            return False
        return not self.is_current(page.name) or time.monotonic() >= self._looks[page.name].again_at

    async def _look_at(self, mailing_list: MailingList) -> None:
        page = mailing_list.page
        follows_action = not self.is_current(page.name)
        last_action = self._engine.evaluator.triage.applied
        content = await self._pages.content(page)
        situation = await self._pages.situation()
        series = series_of(content.summary, situation.windows, self._engine.config.region)

        mailings = mailing_list.mailings
        now = self._engine.now()
        mailings.compare(topics_of(content, series), now)
        done_numbers = (each.done_number for each in mailing_list.subscribers.values())
        mailings.drop_finished(min(done_numbers, default=mailings.last_number), now)
        await self._subscribers.save_mailings(mailing_list)

        # An action counts as applied a moment before it is stored, and only then does the page show all of it.
        is_busy = follows_action or bool(mailings.queue) or mailings.awaits_recovery
        if is_busy:
            wait = BUSY_PAGE_SECONDS
        elif mailings.open_topics:
            wait = QUIET_PAGE_SECONDS
        else:
            wait = max(QUIET_PAGE_SECONDS, len(self._looks) / IDLE_PAGES_PER_SECOND)
        self._looks[page.name] = _Look(last_action, time.monotonic() + wait)
