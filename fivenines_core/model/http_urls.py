"""Validate and split the URLs of HTTP requests (pure)."""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Annotated
from urllib.parse import quote, urlsplit

from pydantic import AfterValidator

from fivenines_core.model.host_names import to_ascii_name
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import shorten

REDIRECTS = frozenset({301, 302, 303, 307, 308})
MAX_SUMMARY_CHARS = 256
"""A collector refuses a whole batch if the summary of one request is longer."""
_PATH_SAFE = "/%:@!$&'()*+,;=-._~"
_SECOND_URL = re.compile(r"(?:\s|^[^?=]*[,;])[a-z][a-z0-9+]*://")
"""Matches a scheme after a blank, comma or semicolon. Within a query, as in ``?to=a,https://b``, only a blank counts."""
_LOGIN_AS_HOST = re.compile(r"(?i)\w+://(?!localhost:)[\w-]+:\d*[/?#][^/@=]+@(?:[a-z][\w-]*\.[a-z]|\d+(?:\.\d+){3})")
"""In ``https://me:12/ss@shop.example/``, the slash in the password makes a host and port of ``me:12``."""


@dataclass(frozen=True, slots=True)
class UrlTarget:
    """The host, port, scheme and request path of a URL."""

    host: str
    port: int
    tls: bool
    path: str

    @property
    def origin(self) -> tuple[str, int, bool]:
        """The host, port and scheme, which bound where credentials may go (RFC 6454)."""
        return self.host, self.port, self.tls


def split_url(url: str) -> UrlTarget:
    """Split a URL into its parts. Raises ``ValueError`` unless it is an http:// or https:// URL without a login."""
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError(f"url must be http://HOST… or https://HOST…, not {url}")
    if parts.username or parts.password:
        raise ValueError("no user name in the url: use username and password_file")
    tls = parts.scheme == "https"
    query = f"?{quote(parts.query, safe=f'{_PATH_SAFE}?')}" if parts.query else ""
    path = quote(parts.path or "/", safe=_PATH_SAFE) + query
    return UrlTarget(to_ascii_name(parts.hostname), parts.port or (443 if tls else 80), tls, path)


parse_target = lru_cache(maxsize=1024)(split_url)
"""Split a configured URL. URLs from responses go to :func:`split_url`, since they may differ each time."""


def validate_url(url: str) -> str:
    """Return a configured URL. Raises ``ValueError`` with the remedy."""
    if _SECOND_URL.search(url.strip()):
        raise ValueError(
            "this is more than one URL; write a list, with a dash before each URL (in one URL, write a comma as %2C)"
        )
    if _LOGIN_AS_HOST.match(url):
        raise ValueError("no user name in the url: use username and password_file (in a path, write @ as %40)")
    parse_target(url)
    return url


HttpUrl = Annotated[Line, AfterValidator(validate_url)]


@lru_cache(maxsize=4096)
def summarize_request(method: str, url: str) -> str:
    """Return the method and URL, without the query string and tokens, which may be secret."""
    # The URL is cut well beyond the limit, so that a token that crosses the limit is still recognized and masked.
    start = urlsplit(url)._replace(query="", fragment="").geturl()[: MAX_SUMMARY_CHARS + 200]
    return shorten(f"{method} {without_secrets(start)}", MAX_SUMMARY_CHARS)
