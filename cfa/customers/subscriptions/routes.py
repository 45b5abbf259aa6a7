"""Serve the requests of visitors who subscribe or leave, and of operators who list or remove subscribers (shell)."""

from collections.abc import Callable, Iterable

from aiohttp import web

from cfa.api.operators import parse_body
from cfa.config import CfaConfig
from cfa.customers.subscriptions.registry import MailingList, SubscriptionRegistry
from cfa.customers.subscriptions.subscription import Subscription, is_address, is_token
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.wire.api_subscriptions import (
    Accepted,
    RemoveSubscriberBody,
    SubscribeBody,
    Subscriber,
    SubscriberList,
    TokenBody,
)


class SubscriptionsApi:
    """The handlers. Stored addresses can leave, and be listed and removed, even while subscriptions are off."""

    def __init__(self, config: CfaConfig, subscribers: SubscriptionRegistry, clock: Callable[[], float]) -> None:
        self._config = config
        self._subscribers = subscribers
        self._clock = clock

    async def subscribe(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/subscriptions/request``. The response never depends on what is known of the address."""
        body = await parse_body(request, SubscribeBody)
        mailing_list = self._open_list(body.page)
        address = body.address.strip()
        if not is_address(address):
            raise RequestRejected(422, "bad_address", "write one mail address, like name@example.org")
        if not self._subscribers.takes_requests(self._clock()):
            raise RequestRejected(429, "too_many", "too many people have subscribed; try again later")
        await self._subscribers.request(mailing_list, address, self._clock())
        return json_response(Accepted())

    async def confirm(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/subscriptions/confirm``."""
        body = await parse_body(request, TokenBody)
        page = self._open_list(body.page).page
        subscription = self._subscribers.by_confirm_token.get(body.token)
        if subscription is None or subscription.page != page.name or not subscription.may_confirm(self._clock()):
            raise RequestRejected(404, "unknown_token", "this link is not valid, or has expired; subscribe again")
        if subscription.confirmed_at is None:
            if self._subscribers.is_full:
                raise RequestRejected(429, "too_many", "there is no room for more subscribers")
            await self._subscribers.confirm(subscription, self._clock())
        return json_response(Accepted())

    async def unsubscribe(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/subscriptions/cancel``. It also succeeds if the address has already left."""
        body = await parse_body(request, TokenBody)
        if not is_token(body.token):
            raise RequestRejected(404, "unknown_token", "this link is not complete; open it from the mail again")
        subscription = self._subscribers.by_token.get(body.token)
        if subscription is not None and not subscription.is_cancelled:
            await self._subscribers.cancel(subscription)
        return json_response(Accepted())

    async def list_subscribers(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/subscribers?page=NAME``."""
        return json_response(_listed(self._subscribers_of(request.query.get("page"))))

    async def remove_subscriber(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/subscribers/remove``."""
        body = await parse_body(request, RemoveSubscriberBody)
        address = body.address.strip().lower()
        found = [each for each in self._subscribers_of(body.page) if each.address.lower() == address]
        if not found:
            raise RequestRejected(404, "unknown_subscriber", "there is no such subscriber; see: fivenines subscribers")
        removed = _listed(found)
        for subscription in found:
            await self._subscribers.cancel(subscription)
        return json_response(removed)

    def _open_list(self, page: str) -> MailingList:
        mailing_list = self._subscribers.lists.get(page)
        if mailing_list is None or mailing_list.is_missing or not self._config.takes_subscribers(mailing_list.page):
            raise RequestRejected(404, "unknown_page", "no status page of that name takes subscribers")
        if mailing_list.page.has_ended_by(self._clock()):
            raise RequestRejected(404, "unknown_page", "the contract has ended, so its page takes no subscribers")
        return mailing_list

    def _subscribers_of(self, page: str | None) -> Iterable[Subscription]:
        if page is None:
            return self._subscribers.subscribers()
        if page not in self._subscribers.lists:
            raise RequestRejected(404, "unknown_page", f"there is no status page {page!r}")
        return self._subscribers.lists[page].subscribers.values()


def _listed(subscriptions: Iterable[Subscription]) -> SubscriberList:
    subscribers = [
        Subscriber(page=each.page, address=each.address, confirmed_at=each.confirmed_at, problem=each.problem)
        for each in subscriptions
        if each.confirmed_at is not None
    ]
    subscribers.sort(key=lambda each: (each.page, each.address))
    return SubscriberList(subscribers=tuple(subscribers))
