"""Parse the limit on mail to customers, such as ``14/s``, ``30 per minute`` or ``2000/day`` (pure)."""

import re
from contextlib import suppress
from dataclasses import dataclass

from fivenines_core.io.quantities import parse_seconds

_RATE = re.compile(
    r"""
    (?P<mails> [1-9]\d{0,8} | [1-9]\d{0,2} ([,.'\s]\d{3}){1,2} )
    \s* ((e-?)?mails? | messages?)?
    \s* (/ | (per|an?|every|in)\s) \s*
    (?P<period> .+ )
    """,
    re.VERBOSE | re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class MailRate:
    """At most this many ``mails`` within this many ``seconds``."""

    mails: int
    seconds: float


def parse_mail_rate(text: str) -> MailRate:
    """Return the rate. Raises ``ValueError`` with examples."""
    if match := _RATE.fullmatch(text.strip()):
        mails = int(re.sub(r"\D", "", match["mails"]))
        period = match["period"]
        if period.isalpha():
            period = f"1 {period}"
        with suppress(ValueError):
            if period[-1].isalpha() and (seconds := parse_seconds(period)):
                return MailRate(mails, seconds)
    raise ValueError(f"'{text}' is not a rate; write a number of mails and a time, such as 14/s, 30/min or 2000/day")
