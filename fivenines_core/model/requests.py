"""Shorten the summary of a check's request for titles and lists (pure)."""

import re

_URL = re.compile(r"(.+?) https?://[^/]+(/.*)?")


def short_request(request: str) -> str:
    """Drop the host from an HTTP request: ``POST /orders``. Other requests stay as they are."""
    url = _URL.fullmatch(request)
    return f"{url[1]} {url[2] or '/'}" if url else request
