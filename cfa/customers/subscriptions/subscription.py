"""One address's subscription to one page, and the mails that it is owed (pure)."""

import hmac
import re
from collections.abc import Sequence

import msgspec

from cfa.customers.subscriptions.mailings import Mailing
from cfa.delivery.customer_mail.pace import FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_subscriptions import CONFIRM_WITHIN_DAYS, MAX_ADDRESS_CHARACTERS

TOKEN_BYTES = 16
# RFC 5321 allows more, but "%" and "!" can route a mail to somebody else, and "=?" begins an encoded word.
_ATOM = r"[A-Za-z0-9#$&'*+/=^_~-]+"
_LABEL = r"[A-Za-z0-9][A-Za-z0-9-]{0,62}"
_ADDRESS = re.compile(rf"{_ATOM}(\.{_ATOM})*@{_LABEL}(\.{_LABEL})+")


def is_address(text: str) -> bool:
    """Return whether a visitor's text is one plain mail address."""
    return len(text) <= MAX_ADDRESS_CHARACTERS and _ADDRESS.fullmatch(text) is not None


def is_token(text: str) -> bool:
    """Return whether a text has the form of a token."""
    return len(text) == 2 * TOKEN_BYTES and re.fullmatch("[0-9a-f]+", text) is not None


def token_of(address: str, secret: str) -> str:
    """Return the token that unsubscribes an address. The links in old mails still work if it leaves and returns."""
    return hmac.digest(secret.encode(), address.lower().encode(), "sha256")[:TOKEN_BYTES].hex()


class Subscription(msgspec.Struct, kw_only=True, gc=False):
    """A subscription that is requested, confirmed or cancelled.

    ``token`` identifies and cancels it. Mails get forwarded, so it takes another one to confirm it.
    """

    token: str
    confirm_token: str
    page: str
    address: str
    requested_at: float
    is_confirmation_due: bool = False
    confirmed_at: float | None = None
    is_cancelled: bool = False
    uses_daily_limit: bool = True
    """False if the latest confirmation cannot have bothered a stranger: it was refused, or a subscriber has left."""
    held_back_at: float = 0.0
    """When its confirmation last waited for a quota or the rate."""

    done_number: int = 0
    """Its place in the page's queue: the last mailing that was sent, refused or not meant for it."""
    open_topics: frozenset[str] = frozenset()
    """The topics about which it was mailed, until it gets their ending."""
    retry_at: float = 0.0
    retry_seconds: float = FIRST_RETRY_SECONDS
    problem: str = ""

    def may_request_again(self, now: float) -> bool:
        """Return whether the address may get another mail that asks for its confirmation."""
        return not self.uses_daily_limit or now - self.requested_at >= DAY_SECONDS

    def may_confirm(self, now: float) -> bool:
        """Return whether the link in that mail works."""
        return not self.is_cancelled and not self.has_expired(now)

    def has_expired(self, now: float) -> bool:
        """Return whether it can be forgotten."""
        if self.is_cancelled:
            return self.may_request_again(now)
        waited_seconds = now - max(self.requested_at, self.held_back_at)
        return self.confirmed_at is None and waited_seconds >= CONFIRM_WITHIN_DAYS * DAY_SECONDS

    def cancel(self) -> None:
        """Forget the address. If it was never confirmed, the token stays for a day, to limit the confirmations."""
        if self.confirmed_at is not None:
            self.uses_daily_limit = False
        self.is_cancelled = True
        self.address = ""
        self.confirmed_at = None
        self.is_confirmation_due = False

    def next_mailing(self, queue: Sequence[Mailing]) -> Mailing | None:
        """Move past the mailings that are not meant for it, and return the first that is."""
        for mailing in queue:
            if mailing.number > self.done_number:
                if self._is_owed(mailing):
                    return mailing
                self.done_number = mailing.number
        return None

    def _is_owed(self, mailing: Mailing) -> bool:
        if self.confirmed_at is None:
            return False
        if mailing.is_ending:
            return mailing.topic in self.open_topics
        return mailing.at >= int(self.confirmed_at)  # a page gives its times in whole seconds

    def finish_confirmation(self, problem: str = "") -> None:
        """Record that the request to confirm was sent, or was refused for good with this ``problem``."""
        self.is_confirmation_due = False
        if problem:
            self.uses_daily_limit = False
        self._stop_retrying(problem)

    def finish_mailing(self, mailing: Mailing, problem: str = "") -> None:
        """Record that a mailing was sent, or was refused for good with this ``problem``."""
        self.done_number = mailing.number
        if mailing.is_ending:
            self.open_topics -= {mailing.topic}
        elif mailing.awaits_ending and not problem:
            self.open_topics |= {mailing.topic}
        self._stop_retrying(problem)

    def defer(self, problem: str, now: float) -> None:
        """Record a temporary failure. Its later mails wait too, so that they arrive in order."""
        self.problem = problem
        self.retry_at = now + self.retry_seconds
        self.retry_seconds = min(2 * self.retry_seconds, MAX_RETRY_SECONDS)

    def _stop_retrying(self, problem: str) -> None:
        self.problem = problem
        self.retry_seconds = FIRST_RETRY_SECONDS
