"""Complete an HTTP address that may lack a scheme, or contain capitals or non-ASCII letters (pure)."""

import re

from yarl import URL

from canary.config.names import is_address
from canary.web.conditions import TYPOGRAPHIC_QUOTES
from fivenines_core.model.http_urls import validate_url

SCHEME = re.compile(r"([a-z][a-z0-9+.-]*)://", re.IGNORECASE)


def check_unquoted(text: str) -> None:
    """Raise ``ValueError`` if an address begins or ends with a quote mark."""
    if text.startswith((*TYPOGRAPHIC_QUOTES, '"', "'")) or text.endswith((*TYPOGRAPHIC_QUOTES, '"')):
        raise ValueError("the quote marks became part of the address; remove them, or type straight quotes")


def web_urls(text: str) -> tuple[str, ...]:
    """Return the HTTP URLs that the text may mean, most likely first; raise ``ValueError`` if there is none."""
    scheme_match = SCHEME.match(text)
    rest = text[scheme_match.end() :] if scheme_match else text
    try:
        url = URL(f"https://{rest}")
        if not url.raw_host:
            raise ValueError("it names no host")  # noqa: TRY301 - reported like the library's errors
    except ValueError as error:
        raise ValueError(f"{text}: not an address ({error}); write it like https://shop.example/health") from error
    if url.user is not None or url.password is not None:
        raise ValueError(f"{url.host}: no user name in the address: give the check a username and a password_file")
    validate_url(f"https://{rest}")
    if scheme_match:
        schemes: tuple[str, ...] = (scheme_match[1].lower(),)
    else:
        schemes = ("http", "https") if _is_localhost_or_ip(url.raw_host or "") else ("https", "http")
    return tuple(str(URL(f"{scheme}://{rest}").with_fragment(None)) for scheme in schemes)


def _is_localhost_or_ip(host: str) -> bool:
    return is_address(host) or host == "localhost" or host.endswith(".localhost")
