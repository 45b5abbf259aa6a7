"""Keep the cookies of one attempt in the standard library's jar, which reads the clock (shell).

There is no list of public suffixes here: a cookie for a top-level domain is refused, but one for ``co.uk`` is not.
"""

import re
from collections.abc import Sequence
from datetime import UTC
from email.message import Message
from email.utils import formatdate, parsedate_to_datetime
from http import cookiejar
from types import SimpleNamespace
from typing import Any, override
from urllib.request import Request

from fivenines_core.model.http_urls import UrlTarget
from fivenines_core.model.listening import is_loopback

MAX_COOKIES = 150
MAX_COOKIE_CHARS = 4096

_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_VALID_ATTRIBUTE = re.compile(r"(?i)\s*(secure|path\s*=\s*/.*|domain\s*=\s*\S.*|max-age\s*=\s*-?[0-9]{1,20})\s*")
"""Browsers skip any other, such as an empty ``Domain=`` or ``Max-Age=0.5``, where the jar would drop the cookie."""


class _Policy(cookiejar.DefaultCookiePolicy):
    @override
    def return_ok_domain(self, cookie: cookiejar.Cookie, request: Request) -> bool:
        # The jar stores a cookie whose domain has no dot, such as Domain=localhost, but would never send it.
        return cookie.domain == f".{request.host}" or super().return_ok_domain(cookie, request)


class CookieJar:
    """The cookies that responses have set. They are parsed only when needed, as most probes make just one request."""

    def __init__(self) -> None:
        # As in browsers, subdomains get only the cookies that have a Domain attribute.
        self._jar = cookiejar.CookieJar(_Policy(strict_ns_domain=_Policy.DomainStrictNonDomain))
        self._unparsed: list[tuple[str, UrlTarget]] = []

    def store(self, lines: Sequence[str], target: UrlTarget) -> None:
        """Take the ``Set-Cookie`` lines of the response from ``target``. Invalid ones are ignored."""
        self._unparsed += [(line, target) for line in lines[-MAX_COOKIES:]]

    def for_request(self, target: UrlTarget) -> list[str]:
        """Return the cookies to send, each as ``name=value``."""
        request = _request_to(target)
        self._filled_jar().add_cookie_header(request)
        header = request.get_header("Cookie")
        return header.split("; ") if header else []

    def pairs(self) -> list[tuple[str, str]]:
        """Return the name and value of every cookie."""
        return [(cookie.name, cookie.value or "") for cookie in self._filled_jar()]

    def _filled_jar(self) -> cookiejar.CookieJar:
        # The lines go in one at a time, or the jar would not let a line delete what an earlier one has set.
        for line, target in self._unparsed:
            pair, *attributes = line.split(";")
            if "=" in pair and len(pair) <= MAX_COOKIE_CHARS and not _CONTROL.search(pair):
                valid_line = ";".join([pair, *filter(None, map(_for_jar, attributes))])
                self._jar.extract_cookies(_response_with(valid_line), _request_to(target))
        self._unparsed.clear()
        for cookie in list(self._jar)[:-MAX_COOKIES]:
            self._jar.clear(cookie.domain, cookie.path, cookie.name)
        return self._jar


def _for_jar(attribute: str) -> str | None:
    """Return an attribute in a form that the jar reads as browsers do, or None if they would skip it."""
    name, _, value = attribute.partition("=")
    if name.strip().lower() != "expires":
        return attribute if _VALID_ATTRIBUTE.fullmatch(attribute) else None
    # The jar misreads many of the dates with which sites delete a cookie, such as any before 1970.
    try:
        date = parsedate_to_datetime(value)
        expires_at = date.replace(tzinfo=date.tzinfo or UTC).timestamp()
        return f"Expires={formatdate(max(expires_at, 1), usegmt=True)}"
    except ValueError, OverflowError:
        return None


def _request_to(target: UrlTarget) -> Request:
    host = target.host.rstrip(".")
    # Browsers and curl treat this machine as secure even without TLS.
    is_secure = target.tls or is_loopback(host) or host.endswith(".localhost")
    scheme = "https" if is_secure else "http"
    authority = f"[{host}]" if ":" in host else host
    return Request(f"{scheme}://{authority}{target.path}")  # noqa: S310 -- it is never opened


def _response_with(line: str) -> Any:
    """Return as much of a response of urllib as the jar looks at."""
    headers = Message()
    headers["Set-Cookie"] = line
    return SimpleNamespace(info=lambda: headers)
