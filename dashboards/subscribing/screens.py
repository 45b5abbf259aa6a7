"""The words of each screen that a subscriber sees (pure). None says whether an address is subscribed."""

from dataclasses import dataclass
from typing import Literal

from fivenines_core.wire.api_subscriptions import CONFIRM_WITHIN_DAYS


@dataclass(frozen=True, slots=True, kw_only=True)
class Screen:
    """A heading and its paragraphs. With a ``button``, it is a form that posts to the screen's own URL."""

    heading: str
    paragraphs: tuple[str, ...]
    status: int = 200
    tone: Literal["neutral", "success", "problem"] = "neutral"
    button: str | None = None
    offers_new_subscription: bool = False


_WHAT_IS_SENT = "the updates, notices and planned maintenance that we publish on this status page"

SUBSCRIBE = Screen(
    heading="Get updates by email",
    paragraphs=(f"We will send you {_WHAT_IS_SENT}. You can unsubscribe at any time.",),
    button="Subscribe",
)
CHECK_INBOX = Screen(
    heading="Check your inbox",
    paragraphs=(
        f"To start your subscription, open the link in our email within {CONFIRM_WITHIN_DAYS} days.",
        "If nothing arrives, look in your spam folder. We send at most one link a day to an address.",
        "If you are already subscribed, you need not do anything.",
    ),
)
CONFIRM = Screen(
    heading="Confirm your subscription",
    paragraphs=(f"Confirm that you want to get {_WHAT_IS_SENT}.", "If you did not ask for this, just close this page."),
    button="Confirm",
)
SUBSCRIBED = Screen(
    heading="You are subscribed",
    paragraphs=(f"From now on you will get {_WHAT_IS_SENT}. Every email has a link to unsubscribe.",),
    tone="success",
)
UNSUBSCRIBE = Screen(
    heading="Stop these emails?",
    paragraphs=("If you unsubscribe, you will get no more emails from this status page.",),
    button="Unsubscribe",
)
UNSUBSCRIBED = Screen(
    heading="You are unsubscribed",
    paragraphs=("You will get no more emails from this status page.",),
    tone="success",
    offers_new_subscription=True,
)

BAD_ADDRESS = Screen(
    heading="Please check the address",
    paragraphs=("We cannot send email to this address. Enter one address, such as name@example.com.",),
    status=422,
    tone="problem",
    button="Subscribe",
)
EXPIRED_LINK = Screen(
    heading="This link no longer works",
    paragraphs=(
        f"A link expires after {CONFIRM_WITHIN_DAYS} days, or when you unsubscribe.",
        "If you copied it, check that you copied all of it.",
    ),
    status=404,
    tone="problem",
    offers_new_subscription=True,
)
INCOMPLETE_LINK = Screen(
    heading="This link is incomplete",
    paragraphs=("Nothing has changed. Open the link in the email again, or copy all of it into your browser.",),
    status=404,
    tone="problem",
)
TOO_MANY = Screen(
    heading="Please try again later",
    paragraphs=("We cannot take more subscriptions at the moment.",),
    status=429,
    tone="problem",
    button="Try again",
)
UNAVAILABLE = Screen(
    heading="That did not work",
    paragraphs=("There is a problem on our side. Please try again in a few minutes.",),
    status=503,
    tone="problem",
    button="Try again",
)
