"""Decide whether a mail server's refusal is final and whom it is about, and remove what is private from it (pure)."""

import re
from base64 import b64encode
from collections.abc import Collection

from fivenines_core.model.masking import MASK

LOGIN_CODES = (530, 534, 535)
"""The login is missing, too weak or invalid (RFC 4954 §6). Once a token has expired, any command may get these."""
ECHO_CHARS = 12
"""A word is taken for an echo if it has so many consecutive characters of the token."""
_ADDRESS = re.compile(r"[^\s<]{1,64}@[^\s>]*[^\s>.,;:]")
_LINK = re.compile(r"https?://\S+")
_REFUSALS_OF_SENDER = (
    r"\bsender\b",  # Postfix, Exim, Exchange, SendGrid and many others
    r"\b[45]\.1\.[78]\b",  # a bad address or domain of the sender (RFC 3463)
    r"sendasdenied",  # Microsoft 365
    r"identities failed the check|not authorized to perform",  # Amazon SES
    r"\bfrom (address|header)|to send (as|from)\b|domain (is )?not verified",
    r"(client host|helo command) rejected",  # Postfix
    r"relay(ing)? (access|denied|disallowed|not)|unable to relay",
)


def is_final(code: int) -> bool:
    """Return whether a reply's code refuses the mail for good. A login can be repaired, and must cost nobody a mail."""
    return 500 <= code < 600 and code not in LOGIN_CODES


def is_about_sender(reply: str) -> bool:
    """Return whether the text of a refusal says that this account, machine or From address may not send.

    The command that is refused does not show it. Postfix and Exim refuse a sender at RCPT, and Microsoft 365 and
    Amazon SES after the mail's data. Many servers have no code for it, so the words decide.
    """
    words = words_of(reply)
    return any(re.search(pattern, words) for pattern in _REFUSALS_OF_SENDER)


def words_of(reply: str) -> str:
    """Return a reply on one line in lower case, without addresses and links, which may contain any word."""
    return " ".join(_LINK.sub("", _ADDRESS.sub("", reply)).lower().split())


def without_addresses(reply: str, *, apart_from: Collection[str | None]) -> str:
    """Mask the mail addresses in a reply."""
    return _ADDRESS.sub(lambda address: address[0] if address[0] in apart_from else MASK, reply)


def without_token(reply: str, username: str | None, token: str | None) -> str:
    """Mask each word that repeats the token, plainly or as XOAUTH2 encodes it.

    A token has thousands of characters and a line of a reply at most 512, so a server would echo only pieces of it.
    """
    if token is None:
        return reply
    encoded = b64encode(f"user={username}\x01auth=Bearer {token}\x01\x01".encode()).decode()
    pieces = _pieces_of(token) | _pieces_of(encoded)

    def masked(word: re.Match[str]) -> str:
        is_echo = token in word[0] or not pieces.isdisjoint(_pieces_of(word[0]))
        return MASK if is_echo else word[0]

    return re.sub(r"\S+", masked, reply)


def _pieces_of(text: str) -> set[str]:
    return {text[start : start + ECHO_CHARS] for start in range(len(text) - ECHO_CHARS + 1)}
