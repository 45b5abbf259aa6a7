"""Recognise a mail server's reply that says that the account has sent too much, or too fast (pure).

No code means just that, and many providers use a 5xx although the limit passes. So the words decide.
"""

import re

from cfa.delivery.destinations.mail_replies import words_of

_OWN_LIMIT = (
    r"\b5\.4\.5\b",  # Gmail
    r"submission\S*quota",  # Microsoft 365, also if the sender's own mailbox is full
    r"sender throttled",
    r"(sending|sender|relay) (quota|limit|rate)",
    r"(daily|hourly|monthly)( \w+){0,3} (quota|limit)",
    r"your( \w+)? quota",
)
_LIMIT_OF_ONE_MAIL = (
    r"\b[45]\.2\.[23]\b",  # a full mailbox, or a mail that is too long for it (RFC 3463)
    r"mailbox|inbox|storage|disk|over ?quota|quota exceeded",
    r"receiving (e-?)?mail|user you are trying to contact",  # Gmail, about one recipient's rate
    r"recipient's( \w+){0,4} (limit|rate)|recipient thread limit",  # the same from Microsoft 365
    r"(for|to) (this|that) (recipient|address)",
    r"\bsize\b",
)
_ANY_LIMIT = (
    r"throttl|\brate\b|ratelimit|quota",
    r"too (many|much) (e?-?mail|message|connection|login|request)",
    r"(connections?|thread|messages?|mails?) limit",
    r"(messages|mails|recipients) per (second|minute|hour|day)",
    r"credits exceeded",  # SendGrid
    r"4\.7\.1 error: too many recipients from",  # Postfix
)


def is_about_quota(reply: str) -> bool:
    """Return whether the text of a refusal names a quota or a rate of the sender. A recipient's full mailbox is neither."""
    words = words_of(reply)
    if _has_any(_OWN_LIMIT, words):
        return True
    return _has_any(_ANY_LIMIT, words) and not _has_any(_LIMIT_OF_ONE_MAIL, words)


def _has_any(patterns: tuple[str, ...], words: str) -> bool:
    return any(re.search(pattern, words) for pattern in patterns)
