"""Send each subscriber the mails that it is owed, in order, over connections of their own (shell).

Each result is stored before its connection takes the next mail, so a crash repeats at most one mail for each.
"""

import asyncio
import contextlib
import heapq
import logging
import math
from collections import Counter
from collections.abc import Callable
from functools import partial

from cfa.config import CfaConfig
from cfa.subscriptions.book import MailingList, SubscriptionBook
from cfa.subscriptions.connection import Failure, MailConnection
from cfa.subscriptions.letters import Letters
from cfa.subscriptions.subscription import Subscription
from fivenines_core.io.troubles import TROUBLES
from fivenines_core.wire.troubles import TroubleKind

logger = logging.getLogger("cfa.subscriptions")

CONNECTIONS = 2
"""Some providers allow an account only three, and one must stay free for the team's pages."""
MAILS_PER_TURN = 50
"""The pages share each turn, so that a long list holds up neither a short one nor a confirmation."""
PAUSE_SECONDS = 0.02
POLL_SECONDS = 0.5
IDLE_SESSION_SECONDS = 2.0
SERVER_RETRY_SECONDS = 15.0
TROUBLE_AFTER_SECONDS = 300.0
COMPONENT = "mail server"


class Sender:
    """``permit`` returns the seconds for which this engine stays the active one. ``is_current`` is the watcher's."""

    def __init__(
        self,
        config: CfaConfig,
        book: SubscriptionBook,
        *,
        clock: Callable[[], float],
        permit: Callable[[], float],
        is_current: Callable[[str], bool],
    ) -> None:
        assert config.mail_server is not None
        self._server = config.mail_server
        self._letters = {
            page.name: Letters(page.title, config.status_page_url(page), self._server.sender)
            for page in config.status_pages
        }
        self._book = book
        self._clock = clock
        self._permit = permit
        self._is_current = is_current
        self._under_way: set[str] = set()
        self._paused_until = 0.0
        self._failing_since: float | None = None
        self._problem = ""
        self.results = Counter(sent=0, deferred=0, refused=0)

    async def run(self) -> None:
        """Send until cancelled."""
        self._under_way.clear()
        ready: asyncio.Queue[Subscription] = asyncio.Queue(maxsize=1)
        async with asyncio.TaskGroup() as tasks:
            for _ in range(CONNECTIONS):
                tasks.create_task(self._serve_connection(ready))
            while True:
                self.report_trouble()
                due = self.due()
                for subscription in due:
                    self._under_way.add(subscription.token)
                    await ready.put(subscription)
                await asyncio.sleep(PAUSE_SECONDS if due else POLL_SECONDS)

    async def _serve_connection(self, ready: asyncio.Queue[Subscription]) -> None:
        with contextlib.closing(MailConnection(self._server)) as connection:
            while True:
                try:
                    async with asyncio.timeout(IDLE_SESSION_SECONDS):
                        subscription = await ready.get()
                except TimeoutError:
                    await connection.quit()
                    continue
                await self.send_next(subscription, connection)
                self._under_way.remove(subscription.token)

    def _may_send(self) -> bool:
        return self._permit() > 0 and self._clock() >= self._paused_until

    def due(self) -> list[Subscription]:
        """Return those whose turn it is: all who wait for a confirmation, and some subscribers of each page."""
        if not self._may_send():
            return []
        now = self._clock()
        due = [each for each in self._book.to_confirm.values() if self._is_ready(each, now)]
        lists = [each for name, each in self._book.lists.items() if each.mailings.queue and self._is_current(name)]
        for mailing_list in lists:
            due += self._furthest_behind(mailing_list, math.ceil(MAILS_PER_TURN / len(lists)), now)
        return due

    def _furthest_behind(self, mailing_list: MailingList, count: int, now: float) -> list[Subscription]:
        newest = mailing_list.mailings.queue[-1].number
        behind = [each for each in mailing_list.subscribers.values() if each.done_number < newest]
        ready = [each for each in behind if self._is_ready(each, now) and not each.is_confirmation_due]
        return heapq.nsmallest(count, ready, key=lambda each: (each.done_number, each.retry_at))

    def _is_ready(self, subscription: Subscription, now: float) -> bool:
        return subscription.retry_at <= now and subscription.token not in self._under_way

    async def send_next(self, subscription: Subscription, connection: MailConnection) -> None:
        """Send one mail. It is chosen only now, because the address may have left or an update been retracted."""
        if not self._may_send():
            return
        letters = self._letters[subscription.page]
        queue = self._book.lists[subscription.page].mailings.queue
        finish: Callable[[str], None]
        if subscription.is_confirmation_due:
            mail = letters.confirmation(subscription, self._clock())
            finish = subscription.finish_confirmation
        elif self._is_current(subscription.page) and (mailing := subscription.next_mailing(queue)):
            mail = letters.news(subscription, mailing, self._clock())
            finish = partial(subscription.finish_mailing, mailing)
        else:
            return

        failure = await connection.send(mail, subscription.address)
        if failure is None:
            self.results["sent"] += 1
            finish("")
        elif failure.is_permanent:
            self.results["refused"] += 1
            finish(failure.problem)
        else:
            self.results["deferred"] += 1
            subscription.defer(failure.problem, self._clock())
        self._track_server(failure)
        await self._book.save(subscription)
        await asyncio.sleep(PAUSE_SECONDS)  # a fast server must not let a mailing take the whole processor

    def _track_server(self, failure: Failure | None) -> None:
        if failure is None:
            self._failing_since = None
            TROUBLES.clear(TroubleKind.SUBSCRIBER_MAIL_FAILED, COMPONENT)
            return
        if failure.is_about_mailbox:
            return
        self._problem = failure.problem
        if self._failing_since is None:
            self._failing_since = self._clock()
            logger.warning("a mail to a subscriber failed: %s", failure.problem)
        if failure.stops_all:
            self._paused_until = self._clock() + SERVER_RETRY_SECONDS

    def report_trouble(self) -> None:
        """Open a ticket if the server has failed a while ago, and has accepted no mail since."""
        if self._failing_since is not None and self._clock() - self._failing_since >= TROUBLE_AFTER_SECONDS:
            TROUBLES.report(TroubleKind.SUBSCRIBER_MAIL_FAILED, COMPONENT, self._problem)
