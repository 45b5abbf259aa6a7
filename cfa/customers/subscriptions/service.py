"""Assemble the parts of subscriptions, run their tasks and export their metrics (shell)."""

import asyncio
from collections.abc import Iterator

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cfa.api.status_page import StatusPageApi
from cfa.customers.subscriptions.registry import SubscriptionRegistry
from cfa.customers.subscriptions.routes import SubscriptionsApi
from cfa.customers.subscriptions.sender import SubscriptionSender
from cfa.customers.subscriptions.watcher import PageWatcher
from cfa.delivery.customer_mail.account import MailAccount
from cfa.engine.engine import Engine
from cfa.state.database import EngineDatabase
from cfa.statistics.metric_families import counter, gauge

FORGET_EVERY_SECONDS = 600.0


class Subscriptions(Collector):
    """The whole feature. While it is not configured, it sends nothing, and only looks after the stored addresses."""

    def __init__(
        self, engine: Engine, database: EngineDatabase, pages: StatusPageApi, account: MailAccount | None
    ) -> None:
        config = engine.config
        self._clock = engine.real_time
        self._account = account
        self.subscribers = SubscriptionRegistry(database, config.status_pages)
        self.api = SubscriptionsApi(config, self.subscribers, engine.real_time)
        self._watcher = PageWatcher(engine, pages, self.subscribers)
        self._sender: SubscriptionSender | None = None
        if config.has_subscriptions and account is not None:
            is_current = self._watcher.is_current
            self._sender = SubscriptionSender(
                config, self.subscribers, account, clock=engine.now, is_current=is_current
            )

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            if self._sender is not None:
                tasks.create_task(self._watcher.run())
                tasks.create_task(self._sender.run())
            while True:
                if self._sender and self._account and self._account.is_at_limit():
                    await self.subscribers.postpone_expiry(self._clock())
                await self.subscribers.forget_expired(self._clock())
                await asyncio.sleep(FORGET_EVERY_SECONDS)

    def collect(self) -> Iterator[Metric]:
        """Yield the totals. They name no page, because a page's name is its only protection."""
        yield gauge("cfa_subscribers", "Confirmed subscriptions to status pages", self.subscribers.subscriber_count)
        queued = sum(len(each.mailings.queue) for each in self.subscribers.lists.values() if each.subscribers)
        yield gauge("cfa_subscriber_mailings_pending", "Mailings that have not reached all subscribers", queued)
        if self._sender is not None:
            yield counter("cfa_subscriber_mails", "Attempts to mail a subscriber", self._sender.results, "result")
