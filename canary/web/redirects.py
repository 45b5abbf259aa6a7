"""Derive the request that a redirect asks for, as RFC 9110, section 15.4, and browsers do (pure)."""

import re
import string
from dataclasses import replace
from urllib.parse import quote, urljoin, urlsplit

from canary.web.message import Message
from fivenines_core.model.http_urls import UrlTarget, split_url

MAX_URL_CHARS = 16 * 1024

_HOST = re.compile(r"(?=.{1,254}\Z)(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?|[0-9a-f.]*:[0-9a-f:.]+", re.ASCII)
"""A host name or IPv4 address of at most 254 characters, with at most 63 between dots, or else an IPv6 address."""


def resolve_url(base: str, reference: str, encoding: str = "utf-8") -> tuple[str, UrlTarget]:
    """Return the URL that a response names, and its parts. Raises ``ValueError`` if it cannot be requested.

    ``reference`` may be relative to ``base``. ``encoding`` turns it back into the bytes that the server has sent.
    """
    if len(reference) > MAX_URL_CHARS:
        raise ValueError(f"the URL has more than {MAX_URL_CHARS} characters")
    try:
        url = urljoin(base, _escape(reference.strip().encode(encoding)))
        target = split_url(url)
    except ValueError as error:
        raise ValueError("it is not an http:// or https:// URL, or has a login in it") from error
    if not _HOST.fullmatch(target.host):
        raise ValueError("its host name is invalid")
    return url, target


def _escape(reference: bytes) -> str:
    """Read raw bytes as UTF-8, so that a host name can be converted, or else percent-encode them as they are."""
    try:
        return reference.decode()
    except UnicodeDecodeError:
        return quote(reference, safe=string.punctuation)


def redirected(message: Message, status: int, location: str) -> Message:
    """Return the next request. ``location`` is the header's bytes as Latin-1. Raises ``ValueError``."""
    url, target = resolve_url(message.url, location, "latin-1")
    parts = urlsplit(url)  # punctuation stays as the server wrote it, since a signature may cover the exact text
    path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    target = replace(target, path=quote(path, safe=string.punctuation))
    # 303 turns any other method than HEAD into a GET without a body, and 301 and 302 do so only with POST.
    if (status == 303 and message.method not in ("GET", "HEAD")) or (status < 303 and message.method == "POST"):
        headers = {name: value for name, value in message.headers.items() if not name.lower().startswith("content-")}
        return Message("GET", url, target, headers)
    return replace(message, url=url, target=target)


def is_upgrade(origin: UrlTarget, target: UrlTarget) -> bool:
    """Return True if ``target`` is the same site over HTTPS: the same host, from port 80 to port 443."""
    return origin.origin == (target.host, 80, False) and target.origin == (origin.host, 443, True)
