"""Parse the addresses at which customers reach the status pages (pure)."""

from collections.abc import Iterator
from typing import Annotated
from urllib.parse import urlsplit

from pydantic import AfterValidator

from cfa.config import CfaConfig
from fivenines.config.check_locations import node_at
from fivenines.config.web_address import check_unquoted, web_urls
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.settings import Holds, Url
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage

_EXAMPLE = "such as https://status.example.org"


def _complete(typed: str) -> str | None:
    """Return the address with its scheme, or None if it is empty, as after ``${STATUS_URL:-}``."""
    text = typed.strip()
    if not text:
        return None
    if any(sign in text for sign in "@?#, "):
        raise ValueError(f"write one address without a login, ? or #, {_EXAMPLE}")
    has_scheme = ":/" in text or "//" in text
    if has_scheme and not text.lower().startswith(("http://", "https://")):
        raise ValueError(f"write an http:// or https:// address, {_EXAMPLE}")
    try:
        check_unquoted(text)
        return web_urls(text)[0].rstrip("/")
    except ValueError as error:
        raise ValueError(f"write an address {_EXAMPLE}, not {text!r}") from error


def _check_shared(url: str | None) -> str | None:
    if url and "/status/for/" in f"{urlsplit(url).path}/":
        raise ValueError(f"write the address that all pages share, without /status/for/NAME, {_EXAMPLE}")
    return url


PageUrl = Annotated[Url, AfterValidator(_complete), Holds.PUBLIC]
StatusUrl = Annotated[PageUrl, AfterValidator(_check_shared)]


def status_url_warnings(cfa: CfaConfig, tree: Node) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message if the address is written, but nobody can subscribe."""
    misplaced = node_at(tree, ("cfa", "status_url"))
    if misplaced and not misplaced.is_null and not cfa.status_url:
        yield ("cfa", "status_url"), "it has no effect here; move it to the top level of the file"
    if cfa.status_url and not cfa.has_subscriptions:
        yield (
            ("status_url",),
            "nobody can subscribe, because there is no mail server; add customer_mail.server",
        )


def place_of_address(cfa: CfaConfig) -> KeyPath:
    """Return the place of a setting that gives status pages a public address."""
    places: list[KeyPath] = [place_of_url(page) for page in cfa.status_pages if page.url]
    return places[0] if places and not cfa.status_url else ("status_url",)


def place_of_url(page: StatusPage) -> KeyPath:
    """Return the place of the setting for a page's own address."""
    return ("status_page_url",) if page.name == MAIN_PAGE else ("status_pages", page.name, "url")
