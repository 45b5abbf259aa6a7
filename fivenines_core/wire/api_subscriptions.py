"""The requests and responses of subscriptions to status pages by mail (pure).

``page`` is always the name of a status page, which is ``/status`` for the main one. Addresses and tokens travel in
bodies, never in a path that might be logged.
"""

import msgspec

SUBSCRIBE_PATH = "/v1/subscriptions/request"
CONFIRM_PATH = "/v1/subscriptions/confirm"
UNSUBSCRIBE_PATH = "/v1/subscriptions/cancel"
VISITOR_PATHS = (SUBSCRIBE_PATH, CONFIRM_PATH, UNSUBSCRIBE_PATH)
"""The console posts to these for its visitors. They need only the permission to read."""
SUBSCRIBERS_PATH = "/v1/subscribers"
REMOVE_SUBSCRIBER_PATH = "/v1/subscribers/remove"

MAX_ADDRESS_CHARACTERS = 254
CONFIRM_WITHIN_DAYS = 3


class SubscribeBody(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A visitor's request for the mail that confirms a subscription."""

    page: str
    address: str


class TokenBody(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The token from a link in a mail, which confirms or cancels a subscription."""

    page: str
    token: str


class Accepted(msgspec.Struct, frozen=True):
    """The response to a visitor. It is empty, so that it reveals nothing about an address."""


class RemoveSubscriberBody(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """An operator's request to remove an address from one page, or from all without ``page``."""

    address: str
    page: str | None = None


class Subscriber(msgspec.Struct, frozen=True, kw_only=True):
    """A confirmed address. ``problem`` says why its latest mail failed, and is empty if it did not."""

    page: str
    address: str
    confirmed_at: float
    problem: str = ""


class SubscriberList(msgspec.Struct, frozen=True, kw_only=True):
    """Subscribers, sorted by page and address."""

    subscribers: tuple[Subscriber, ...] = ()
