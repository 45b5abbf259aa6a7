"""Hold all subscriptions and mailings in memory, and write each change to the database (shell).

A visitor's request that changes nothing never reaches the database's thread, so it cannot delay paging whoever is on
call. A *page* here is a status page.
"""

import secrets
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

import msgspec

from cfa.customers.subscriptions.mailings import PageMailings
from cfa.customers.subscriptions.subscription import TOKEN_BYTES, Subscription, token_of
from cfa.state.database import EngineDatabase
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.status_page import StatusPage
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.internal_problems import InternalProblemKind

MAX_SUBSCRIBERS = 20_000
MAX_CONFIRMATIONS_PER_HOUR = 200
POSTPONE_EVERY_SECONDS = 3600.0
KEEP_MISSING_SECONDS = 30 * DAY_SECONDS
"""A page may be missing by mistake, as when an export of the customers lacks a row. Its subscribers stay this long."""


@dataclass(slots=True)
class MailingList:
    """One page with its mailings, and its confirmed subscriptions by token.

    A page that ``is_missing`` from the settings has only its name. Its subscribers get no mail, but can still leave.
    """

    page: StatusPage
    mailings: PageMailings
    subscribers: dict[str, Subscription] = field(default_factory=dict)
    stored_mailings: bytes | None = None
    is_missing: bool = False

    def has_expired(self, now: float) -> bool:
        """Return whether the page has been missing for so long that its subscribers can be forgotten."""
        missing_since = self.mailings.missing_since
        return missing_since is not None and now - missing_since >= KEEP_MISSING_SECONDS


class SubscriptionRegistry:
    """The mailing ``lists`` by the name of their page, and the subscriptions that are ``to_confirm`` by token."""

    def __init__(self, database: EngineDatabase, pages: Sequence[StatusPage]) -> None:
        self._database = database
        self.lists = {page.name: MailingList(page, PageMailings(secret=secrets.token_hex())) for page in pages}
        self.to_confirm: dict[str, Subscription] = {}
        self.by_token: dict[str, Subscription] = {}
        self.by_confirm_token: dict[str, Subscription] = {}
        self._request_times: deque[float] = deque(maxlen=MAX_CONFIRMATIONS_PER_HOUR)
        carry_over(self, "_request_times")

    async def load(self) -> None:
        """Read what is stored. A damaged row is reported and left out, because the engine must start."""
        database = self._database
        restored_at = await database.run(database.meta, "restored_at")
        for page, body in (await database.run(database.mailings)).items():
            try:
                mailings = msgspec.json.decode(body, type=PageMailings)
            except msgspec.DecodeError, UnicodeDecodeError:
                _report_damage()
                continue
            # What was queued at the time of a backup has been sent since.
            mailings.queue = [mailing for mailing in mailings.queue if mailing.at >= int(restored_at)]
            self._list_of(page).mailings = mailings
        for body in await database.run(database.subscribers):
            try:
                subscription = msgspec.json.decode(body, type=Subscription)
            except msgspec.DecodeError, UnicodeDecodeError:
                _report_damage()
                continue
            mailings = self._list_of(subscription.page).mailings
            mailings.last_number = max(mailings.last_number, subscription.done_number)  # if its queue was lost
            self._index(subscription)
        self._request_times.extend(sorted(each.requested_at for each in self.by_token.values()))

    def _list_of(self, page: str) -> MailingList:
        """Return the list of a page that a stored row names, and add it if the settings lack that page."""
        if page not in self.lists:
            mailings = PageMailings(secret=secrets.token_hex())
            self.lists[page] = MailingList(StatusPage(name=page), mailings, is_missing=True)
        return self.lists[page]

    def subscribers(self) -> Iterator[Subscription]:
        """Yield the confirmed subscriptions of all pages."""
        for mailing_list in self.lists.values():
            yield from mailing_list.subscribers.values()

    @property
    def subscriber_count(self) -> int:
        """The number of confirmed subscriptions."""
        return sum(len(mailing_list.subscribers) for mailing_list in self.lists.values())

    @property
    def is_full(self) -> bool:
        """True if no further subscription can be confirmed."""
        return self.subscriber_count >= MAX_SUBSCRIBERS

    def takes_requests(self, now: float) -> bool:
        """Return whether the installation may send another confirmation."""
        is_hour_used_up = len(self._request_times) == MAX_CONFIRMATIONS_PER_HOUR and now - self._request_times[0] < 3600
        return not is_hour_used_up and not self.is_full

    async def request(self, mailing_list: MailingList, address: str, now: float) -> None:
        """Queue a mail that asks an address to confirm, at most once a day.

        An address that has subscribed already gets one too. Otherwise a stranger could tell from the hourly limit on
        these mails who is a subscriber.
        """
        token = token_of(address, mailing_list.mailings.secret)
        subscription = self.by_token.get(token)
        if subscription and not subscription.may_request_again(now):
            return
        if subscription and subscription.has_expired(now):
            self._unindex(subscription)
            subscription = None
        if subscription is None:
            subscription = Subscription(
                token=token,
                confirm_token=secrets.token_hex(TOKEN_BYTES),
                page=mailing_list.page.name,
                address=address,
                requested_at=now,
            )
        subscription.requested_at = now
        subscription.is_confirmation_due = True
        subscription.uses_daily_limit = True
        self._request_times.append(now)
        self._index(subscription)
        await self.save_mailings(mailing_list)  # this stores the secret from which the token was derived
        await self.save(subscription)

    async def confirm(self, subscription: Subscription, now: float) -> None:
        """Start a subscription at the end of its page's queue."""
        subscription.confirmed_at = now
        subscription.done_number = self.lists[subscription.page].mailings.last_number
        await self.save(subscription)

    async def cancel(self, subscription: Subscription) -> None:
        """End a subscription, with the mails that it is still owed."""
        subscription.cancel()
        await self.save(subscription)

    async def postpone_expiry(self, now: float) -> None:
        """Restart the expiry of all queued mail, because it only waits for the mail account's quota or rate limit."""
        for subscription in list(self.to_confirm.values()):
            if now - subscription.held_back_at >= POSTPONE_EVERY_SECONDS:
                subscription.held_back_at = now
                await self.save(subscription)
        for mailing_list in self.lists.values():
            mailings = mailing_list.mailings
            if mailings.queue and now - mailings.held_back_at >= POSTPONE_EVERY_SECONDS:
                mailings.held_back_at = now
                await self.save_mailings(mailing_list)

    async def forget_expired(self, now: float) -> None:
        """Delete the subscriptions that were cancelled or never confirmed, or whose page has long been missing."""
        await self._note_missing_pages(now)
        for token in list(self.by_token):
            subscription = self.by_token[token]
            if subscription.has_expired(now) or self.lists[subscription.page].has_expired(now):
                self._unindex(subscription)
                await self._database.run(self._database.delete_subscriber, token)

    async def _note_missing_pages(self, now: float) -> None:
        """Store which pages have gone missing, and which are back."""
        for mailing_list in self.lists.values():
            was_missing = mailing_list.mailings.missing_since is not None
            if mailing_list.is_missing != was_missing:
                mailing_list.mailings.missing_since = now if mailing_list.is_missing else None
                await self.save_mailings(mailing_list)

    async def save(self, subscription: Subscription) -> None:
        """Store a changed subscription, unless it was forgotten while its mail was under way."""
        if self.by_token.get(subscription.token) is not subscription:
            return
        self._unindex(subscription)
        self._index(subscription)
        row = (subscription.token, subscription.page, subscription.confirmed_at, msgspec.json.encode(subscription))
        await self._database.run(self._database.save_subscriber, *row)

    async def save_mailings(self, mailing_list: MailingList) -> None:
        """Store a page's mailings if they have changed."""
        body = msgspec.json.encode(mailing_list.mailings)
        if body != mailing_list.stored_mailings:
            await self._database.run(self._database.save_mailings, mailing_list.page.name, body)
            mailing_list.stored_mailings = body

    def _index(self, subscription: Subscription) -> None:
        self.by_token[subscription.token] = subscription
        self.by_confirm_token[subscription.confirm_token] = subscription
        if subscription.is_confirmation_due:
            self.to_confirm[subscription.token] = subscription
        if subscription.confirmed_at is not None:
            self.lists[subscription.page].subscribers[subscription.token] = subscription

    def _unindex(self, subscription: Subscription) -> None:
        del self.by_token[subscription.token]
        del self.by_confirm_token[subscription.confirm_token]
        self.to_confirm.pop(subscription.token, None)
        self.lists[subscription.page].subscribers.pop(subscription.token, None)


def _report_damage() -> None:
    INTERNAL_PROBLEMS.report(
        InternalProblemKind.DATA_DAMAGED, "subscriptions", "a stored subscriber or mailing cannot be read"
    )
