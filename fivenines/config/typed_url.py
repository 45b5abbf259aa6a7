"""Normalize an address typed for ``fivenines watch`` into URLs (shell).

The address may lack a scheme, or contain capitals, non-ASCII letters or surrounding spaces.
"""

import os
import re
from urllib.parse import urlsplit

from canary.kinds.registry import expand_shorthand
from fivenines.config.web_address import SCHEME, check_unquoted, web_urls


def candidate_urls(typed: str) -> tuple[str, ...]:
    """Return the URLs that the text may mean, most likely first; raise ``ValueError`` if there is none.

    Without a scheme these are https and http; http comes first for localhost and IP addresses.
    """
    text = typed.strip()
    check_unquoted(text)
    scheme_match = SCHEME.match(text)
    if "${" in text:  # it is written to the file as it is
        return (text if scheme_match or SCHEME.match(os.path.expandvars(text)) else f"https://{text}",)
    if scheme_match and (scheme := scheme_match[1].lower()) not in ("http", "https"):
        url_text = scheme + text[len(scheme) :]
        expand_shorthand({"url": url_text})  # raises if no kind of check accepts it
        return (url_text,)
    return web_urls(text)


def service_name_from_url(url: str) -> str:
    """Return the default service name for a URL: its host without ``www.``."""
    host = (urlsplit(os.path.expandvars(re.sub(r"//[^/]*@", "//", url, count=1))).hostname or "").removeprefix("www.")
    return re.sub(r"[^a-z0-9._-]+", "-", host).strip("-._")[:64] or "localhost"


def holds_password(url: str) -> bool:
    """Return True if the URL has a password that is not a variable."""
    return bool(re.match(r"\w+://[^:/]*:(?!\$\{)[^/]+@", url))
