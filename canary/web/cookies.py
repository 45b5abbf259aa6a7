"""Keep the cookies of one attempt by the rules of RFC 6265, sections 5.1 to 5.4 (pure).

The standard library's jar needs urllib's request objects and reads the clock. There is no list of public suffixes here:
a cookie for a top-level domain is refused, but one for ``co.uk`` is not.
"""

import ipaddress
import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC
from email.utils import parsedate_to_datetime

from fivenines_core.model.http_urls import UrlTarget

MAX_COOKIES = 150
MAX_COOKIE_CHARS = 4096

_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class _Cookie:
    name: str
    value: str
    domain: str
    path: str
    is_host_only: bool
    """True if it was set without a Domain attribute, so that subdomains do not get it."""
    is_secure: bool
    expires_at: float

    def applies_to(self, target: UrlTarget, now: float) -> bool:
        host, path = target.host.rstrip("."), target.path.partition("?")[0]
        return (
            now < self.expires_at
            and (host == self.domain if self.is_host_only else _is_in_domain(host, self.domain))
            and (path == self.path or path.startswith(self.path if self.path.endswith("/") else f"{self.path}/"))
            and (not self.is_secure or target.tls or _is_loopback(host))
        )


class CookieJar:
    """The cookies that responses have set. Times are UTC."""

    def __init__(self) -> None:
        self._cookies: dict[tuple[str, str, str], _Cookie] = {}

    def __len__(self) -> int:
        return len(self._cookies)

    def store(self, lines: Iterable[str], target: UrlTarget, now: float) -> None:
        """Apply the ``Set-Cookie`` lines of the response from ``target``. Invalid ones are ignored."""
        for cookie in filter(None, (_parse(line, target, now) for line in lines)):
            key = (cookie.name, cookie.domain, cookie.path)
            if cookie.expires_at <= now:
                self._cookies.pop(key, None)
                continue
            self._cookies[key] = cookie
            if len(self._cookies) > MAX_COOKIES:
                del self._cookies[next(iter(self._cookies))]

    def for_request(self, target: UrlTarget, now: float) -> list[tuple[str, str]]:
        """Return the names and values to send: those with longer paths first, then the older ones."""
        cookies = (cookie for cookie in self._cookies.values() if cookie.applies_to(target, now))
        return [(cookie.name, cookie.value) for cookie in sorted(cookies, key=lambda cookie: -len(cookie.path))]

    def pairs(self) -> list[tuple[str, str]]:
        """Return the name and value of every cookie, the oldest first."""
        return [(cookie.name, cookie.value) for cookie in self._cookies.values()]


def _parse(line: str, target: UrlTarget, now: float) -> _Cookie | None:
    pair, *rest = line.split(";")
    name, equals, value = (part.strip(" \t") for part in pair.partition("="))
    if not (name and equals) or len(pair) > MAX_COOKIE_CHARS or _CONTROL.search(pair):
        return None
    attributes = {key.strip().lower(): text.strip() for key, _, text in (part.partition("=") for part in rest)}
    host, domain = target.host.rstrip("."), attributes.get("domain", "").removeprefix(".").lower()
    # A host may set a cookie only for itself or for a domain above it, and not for a top-level domain such as "com".
    if domain and domain != host and not ("." in domain and _is_in_domain(host, domain)):
        return None
    path = attributes.get("path", "")
    if not path.startswith("/"):  # the default is the request's folder: /shop for /shop/cart?id=1
        path = target.path.partition("?")[0].rpartition("/")[0] or "/"
    return _Cookie(
        name=name,
        value=value,
        domain=domain or host,
        path=path,
        is_host_only=not domain,
        is_secure="secure" in attributes,
        expires_at=_expiry(attributes, now),
    )


def _expiry(attributes: dict[str, str], now: float) -> float:
    if re.fullmatch(r"-?[0-9]+", max_age := attributes.get("max-age", "")):
        return now + float(max_age)
    try:
        date = parsedate_to_datetime(attributes.get("expires", ""))
    except ValueError, OverflowError:
        return float("inf")
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()


def _address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _is_in_domain(host: str, domain: str) -> bool:
    return host == domain or (host.endswith(f".{domain}") and _address(host) is None)


def _is_loopback(host: str) -> bool:
    """Return True for this machine, which browsers and curl treat as secure even without TLS."""
    address = _address(host)
    return address.is_loopback if address else _is_in_domain(host, "localhost")
