"""Send each subscriber the mails that it is owed, in order (shell).

Each result is stored before its connection takes the next mail, so a crash repeats at most one mail per connection.
"""

import asyncio
import heapq
import math
from collections import Counter
from collections.abc import Callable
from functools import partial

from cfa.config import CfaConfig
from cfa.customers.subscriptions.letters import Letters
from cfa.customers.subscriptions.registry import MailingList, SubscriptionRegistry
from cfa.customers.subscriptions.subscription import Subscription
from cfa.delivery.customer_mail.account import CONNECTIONS, MailAccount
from cfa.delivery.customer_mail.connection import MailConnection
from fivenines_core.io.handover import delaying_reloads

MAILS_PER_TURN = 50
"""The mails of one round, divided among the status pages, so that a long list holds up no other mail for long."""
PAUSE_SECONDS = 0.02
POLL_SECONDS = 0.5


class SubscriptionSender:
    """The background task that sends the mails.

    ``is_current`` says whether a status page's queue reflects the operators' latest action. Until it does, that queue
    waits, because the action may have retracted an update.
    """

    def __init__(
        self,
        config: CfaConfig,
        subscribers: SubscriptionRegistry,
        account: MailAccount,
        *,
        clock: Callable[[], float],
        is_current: Callable[[str], bool],
    ) -> None:
        self._account = account
        self._letters = {
            page.name: Letters(page.title, config.status_page_url(page), account.server.sender)
            for page in config.status_pages
            if config.takes_subscribers(page)
        }
        self._subscribers = subscribers
        self._clock = clock
        self._is_current = is_current
        self._under_way: set[str] = set()
        self.results = Counter(sent=0, deferred=0, refused=0)

    async def run(self) -> None:
        """Send until cancelled."""
        self._under_way.clear()
        ready: asyncio.Queue[Subscription] = asyncio.Queue(maxsize=1)
        async with asyncio.TaskGroup() as tasks:
            for _ in range(CONNECTIONS):
                tasks.create_task(self._serve(ready))
            while True:
                due = self.due()
                for subscription in due:
                    self._under_way.add(subscription.token)
                    await ready.put(subscription)
                await asyncio.sleep(PAUSE_SECONDS if due else POLL_SECONDS)

    async def _serve(self, ready: asyncio.Queue[Subscription]) -> None:
        while True:
            subscription = await ready.get()
            async with self._account.connection() as connection:
                await self.send_next(subscription, connection)
            self._under_way.remove(subscription.token)

    def due(self) -> list[Subscription]:
        """Return those whose turn it is: all who wait for a confirmation, and some subscribers of each page."""
        if not self._account.may_send():
            return []
        now = self._clock()
        due = [each for each in self._subscribers.to_confirm.values() if self._is_ready(each, now)]
        lists = [
            each for name, each in self._subscribers.lists.items() if each.mailings.queue and self._is_current(name)
        ]
        for mailing_list in lists:
            due += self._furthest_behind(mailing_list, math.ceil(MAILS_PER_TURN / len(lists)), now)
        return due

    def _furthest_behind(self, mailing_list: MailingList, count: int, now: float) -> list[Subscription]:
        newest = mailing_list.mailings.queue[-1].number
        behind = [each for each in mailing_list.subscribers.values() if each.done_number < newest]
        ready = [each for each in behind if self._is_ready(each, now) and not each.is_confirmation_due]
        return heapq.nsmallest(count, ready, key=lambda each: (each.done_number, each.retry_at))

    def _is_ready(self, subscription: Subscription, now: float) -> bool:
        if subscription.page not in self._letters:  # its page is missing or has no public address for its links
            return False
        return subscription.retry_at <= now and subscription.token not in self._under_way

    async def send_next(self, subscription: Subscription, connection: MailConnection) -> None:
        """Send one mail. It is chosen only now, in case of a cancellation or a retraction while it waited."""
        if not self._account.may_send():
            return
        letters = self._letters[subscription.page]
        queue = self._subscribers.lists[subscription.page].mailings.queue
        finish: Callable[[str], None]
        if subscription.is_confirmation_due:
            mail = letters.confirmation(subscription, self._clock())
            finish = subscription.finish_confirmation
        elif self._is_current(subscription.page) and (mailing := subscription.next_mailing(queue)):
            mail = letters.news(subscription, mailing, self._clock())
            finish = partial(subscription.finish_mailing, mailing)
        else:
            return

        with delaying_reloads():
            failure = await self._account.send(connection, mail, subscription.address)
            if failure is None:
                self.results["sent"] += 1
                finish("")  # there is no problem to record
            elif failure.is_permanent:
                self.results["refused"] += 1
                finish(failure.problem)
            else:
                self.results["deferred"] += 1
                subscription.defer(failure.problem, self._clock())
            await self._subscribers.save(subscription)
        await asyncio.sleep(PAUSE_SECONDS)  # a fast server must not let a mailing take the whole processor
