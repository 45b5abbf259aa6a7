"""Serve ``subscribe``, ``confirm`` and ``unsubscribe`` below each open status page (shell).

Mail scanners open every link, so a GET only shows a button. A POST uses no cookie, and so needs no check of its origin:
its proof is the token in the link.
"""

from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from urllib.parse import parse_qsl

import msgspec
from aiohttp import web

from dashboards.status.rendering import templates
from dashboards.status.routes import SiteHandler, StatusRoutes
from dashboards.status.site import Site, not_found
from dashboards.status.source import EngineResponse
from dashboards.status.wording import printable
from dashboards.subscribing import screens
from dashboards.subscribing.screens import Screen
from fivenines_core.wire.api_subscriptions import (
    CONFIRM_PATH,
    MAX_ADDRESS_CHARACTERS,
    SUBSCRIBE_PATH,
    UNSUBSCRIBE_PATH,
    SubscribeBody,
    TokenBody,
)

HEADERS = {
    "Content-Security-Policy": "default-src 'none'; style-src 'self'; img-src 'self'; "
    "base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
    "Cache-Control": "no-store",
    "X-Robots-Tag": "noindex, nofollow",
}

type Post = Callable[[str, object], Awaitable[EngineResponse]]
"""A function that posts a body to a path of the alarm engine."""


class _Refusal(msgspec.Struct):
    error: str


class SubscriptionRoutes:
    """The subscribers' screens. The alarm engine checks and stores what they post."""

    def __init__(self, post: Post) -> None:
        self._post = post

    def add_routes(self, app: web.Application, status_routes: StatusRoutes) -> None:
        """Register the routes below every status page."""
        routes: list[tuple[str, str, SiteHandler]] = [
            ("GET", "/subscribe", _show_form),
            ("POST", "/subscribe", self._subscribe),
            ("GET", "/confirm", partial(_show_button, screens.CONFIRM)),
            ("POST", "/confirm", self._confirm),
            ("GET", "/unsubscribe", partial(_show_button, screens.UNSUBSCRIBE)),
            ("POST", "/unsubscribe", self._unsubscribe),
        ]
        for method, suffix, handler in routes:
            status_routes.add(app, method, suffix, partial(_only_if_offered, handler))

    async def _subscribe(self, site: Site, request: web.Request) -> web.Response:
        address = await _address_in(request)
        body = SubscribeBody(page=site.page.name, address=address)
        refusals = {"bad_address": screens.BAD_ADDRESS, "too_many": screens.TOO_MANY}
        screen = await self._send(SUBSCRIBE_PATH, body, screens.CHECK_INBOX, refusals)
        return _respond(site, screen, address_field=address)

    async def _confirm(self, site: Site, request: web.Request) -> web.Response:
        body = TokenBody(page=site.page.name, token=_token_in(request))
        refusals = {"unknown_token": screens.EXPIRED_LINK, "too_many": screens.TOO_MANY}
        return _respond(site, await self._send(CONFIRM_PATH, body, screens.SUBSCRIBED, refusals))

    async def _unsubscribe(self, site: Site, request: web.Request) -> web.Response:
        """Serve the button and a mail provider's one-click request (RFC 8058) alike, whatever the body's encoding."""
        body = TokenBody(page=site.page.name, token=_token_in(request))
        refusals = {"unknown_token": screens.INCOMPLETE_LINK}
        return _respond(site, await self._send(UNSUBSCRIBE_PATH, body, screens.UNSUBSCRIBED, refusals))

    async def _send(self, path: str, body: object, success: Screen, refusals: Mapping[str, Screen]) -> Screen:
        """Post to the alarm engine, and return the screen for its response. Its own words are not for visitors."""
        response = await self._post(path, body)
        if response.status == 200:
            return success
        try:
            refusal = msgspec.json.decode(response.body, type=_Refusal)
        except msgspec.DecodeError:  # also if there was no response
            return screens.UNAVAILABLE
        return refusals.get(refusal.error, screens.UNAVAILABLE)


async def _only_if_offered(handler: SiteHandler, site: Site, request: web.Request) -> web.StreamResponse:
    """Refuse a page that is not open. No login guards a POST, so even the page's title must not be shown."""
    if not site.has_subscriptions:
        raise not_found()
    return await handler(site, request)


async def _show_form(site: Site, _request: web.Request) -> web.Response:
    return _respond(site, screens.SUBSCRIBE, address_field="")


async def _show_button(screen: Screen, site: Site, request: web.Request) -> web.Response:
    return _respond(site, screen if _token_in(request) else screens.INCOMPLETE_LINK)


def _token_in(request: web.Request) -> str:
    return printable(request.query.get("token", ""))


async def _address_in(request: web.Request) -> str:
    """Return the form's address. ``request.post()`` would store uploads, and raise on bytes that are not UTF-8."""
    body = await request.read()
    fields = dict(parse_qsl(body.decode(errors="replace")))
    return fields.get("address", "").strip()


def _respond(site: Site, screen: Screen, address_field: str | None = None) -> web.Response:
    """Render a screen. If ``address_field`` is given, its form has a field for the address, which holds that text."""
    template = templates().get_template("subscription.html")
    html = template.render(
        title=site.page.title,
        has_logo=site.has_logo,
        screen=screen,
        address_field=address_field,
        max_length=MAX_ADDRESS_CHARACTERS,
    )
    return web.Response(text=printable(html), status=screen.status, content_type="text/html", headers=HEADERS)
