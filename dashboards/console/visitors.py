"""Find out who sends a request to the console: by a token, a session's cookie, or a trusted proxy's headers (shell)."""

import contextlib
import ipaddress
import re
from pathlib import Path

from aiohttp import web
from yarl import URL

from dashboards.config import ConsoleConfig
from dashboards.console.engine_client import AlarmEngineClient
from dashboards.console.extension import Extension
from dashboards.status.routes import is_for_customer_page
from fivenines_core.io.access import AccessPolicy, presented_token
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.secret_file import read_token
from fivenines_core.wire.people import SESSION_SCHEME, User

OPEN_SECTIONS = ("ack", "signin", "ping")
"""Paths that begin with one of these need no sign-in, because the token in the link or ping URL authorizes them."""
COOKIE_SECONDS = 400 * 86_400
"""The longest that browsers allow. The alarm engine ends a session that is idle."""


class Visitors:
    """The console's rules for who may read and act. It remembers nobody, so a removal takes effect at once."""

    def __init__(
        self, config: ConsoleConfig, engine: AlarmEngineClient, access: AccessPolicy, extension: Extension
    ) -> None:
        self._config = config
        self._engine = engine
        self._access = access
        self._extension = extension
        # The consoles of several regions may differ only in their ports, which cookies ignore.
        self._cookie = "fivenines_session" + re.sub(r"[^A-Za-z0-9]", "_", f"_{config.region}" if config.region else "")

    def session_of(self, request: web.Request) -> str:
        """Return the ``Authorization`` that passes a browser's session on to the alarm engine; "" without one."""
        session = request.cookies.get(self._cookie, "")
        return f"{SESSION_SCHEME} {session}" if session.isascii() and session.isalnum() else ""

    def set_session(self, request: web.Request, response: web.Response, session: str) -> None:
        """Keep a session in the browser, or with "" remove it."""
        schemes = (request.scheme, request.headers.get("X-Forwarded-Proto", ""), request.headers.get("Origin", ""))
        is_https = any(each.startswith("https") for each in schemes)
        seconds = COOKIE_SECONDS if session else 0
        response.set_cookie(self._cookie, session, max_age=seconds, httponly=True, samesite="Lax", secure=is_https)

    def proxy_user(self, request: web.Request) -> User | None:
        """Return the user whom a trusted proxy names. Routes that bypass its login ignore its headers."""
        login = self._config.login
        if login is None or _section(request) in (*OPEN_SECTIONS, "status") or login.user_header not in request.headers:
            return None
        address = ipaddress.ip_address(request.remote or "::")
        if not any(address in network for network in login.trusted_proxies):
            detail = f"{login.user_header} came from {address}, which is not in console.login.trusted_proxies"
            raise RequestRejected(403, "untrusted_proxy", detail)
        # A browser may run at a trusted address, and another site's page in it can send the proxy's headers too.
        self._access.check_host(request)
        name, *others = request.headers.getall(login.user_header)
        if others or not name.isprintable():
            raise RequestRejected(403, "untrusted_proxy", f"the proxy must replace {login.user_header} with one name")
        if not name:
            return None
        headers = request.headers.getall(login.groups_header or "", ())
        groups = [group for header in headers for group in login.groups_in(header)]
        name_and_groups = {each.strip().lower() for each in (name, *groups)} - {""}
        is_operator = any(operator.lower() in name_and_groups for operator in login.operators)
        return User(name, "operator" if is_operator else "viewer")

    async def _ask(self, authorization: str) -> User | None:
        """Return whose session or token this is. Raises ``Unavailable``."""
        try:
            return await self._engine.call("GET", "/v1/session", None, authorization, User) if authorization else None
        except RequestRejected:
            return None

    async def user(self, request: web.Request) -> User | None:
        """Return the person who is signed in, or else a guest, such as the local visitor whom the demo admits."""
        guest = self._extension.guest(request)
        return await self.signed_in(request) or (guest.user if guest else None)

    async def signed_in(self, request: web.Request) -> User | None:
        """Return the person who is signed in."""
        return self.proxy_user(request) or await self._ask(self.session_of(request))

    async def may_read(self, request: web.Request) -> bool:
        """Return whether a request may see its page. Raises ``RequestRejected`` if signing in would not help."""
        config, section = self._config, _section(request)
        is_open_status_page = is_for_customer_page(request) or (section == "status" and bool(config.public_services))
        is_published = section in OPEN_SECTIONS or is_open_status_page
        if self.proxy_user(request) or is_published or request.path in self._access.public:
            return True
        needs_sign_in = config.private or config.read_token_file
        if not needs_sign_in and section != "status":
            self._access.check_host(request)
        # Without a read token the access policy admits everyone, which must not open a private console.
        if self._access.may_read(request) and (config.read_token_file or not config.private):
            return True
        # A private console also accepts a token that the alarm engine recognises.
        token = presented_token(request).decode(errors="replace")
        may_try_token = config.private and token and token.isprintable()
        return bool(await self.signed_in(request) or (may_try_token and await self._ask(f"Bearer {token}")))

    def check_origin(self, request: web.Request) -> None:
        """Reject a write from a page that is not this console's."""
        check_origin(request, self._config.proxy_url)

    async def operator(self, request: web.Request) -> tuple[str, str]:
        """Return the ``Authorization`` with which to forward an action to the alarm engine, and the actor's name.

        A bearer token is passed on for the engine to verify. The name is then "", and the caller uses the name in the
        request's body.

        Browsers may add cookies to requests from other sites, so a request without a token always has its origin
        checked. Another site cannot send a bearer token, because the console grants no CORS preflight. A request with a
        token is therefore checked only if a browser has stated where it comes from (``Sec-Fetch-Site``).

        A guest, and a user whom a proxy names, have no session. The console acts for them with the operator's token.
        """
        proxied = self.proxy_user(request)
        header = request.headers.get("Authorization", "")
        has_token = header.lower().startswith("bearer ") and header.isprintable() and not proxied
        if "Sec-Fetch-Site" in request.headers or not has_token:
            self.check_origin(request)
        if has_token:
            return header, ""
        if (user := await self.signed_in(request)) is None:
            if guest := self._extension.guest(request):
                return _bearer("cfa.operator_token_file", guest.token_file), guest.user.name
            detail = "sign in, or send the token of cfa.operator_token_file, in UTF-8, as Authorization: Bearer TOKEN"
            raise RequestRejected(401, "unauthorized", detail)
        if user.role != "operator":
            raise RequestRejected(403, "viewer", f"{user.name} is a viewer, and may only read")
        if proxied and self._config.login:
            return _bearer("console.login.token_file", self._config.login.token_file), user.name
        return self.session_of(request), user.name


def _bearer(setting: str, file: Path | None) -> str:
    with contextlib.suppress(OSError, ValueError):
        if file:
            return f"Bearer {read_token(file)}"
    raise RequestRejected(503, "token_unreadable", f"{setting} must hold the operator's token")


def check_origin(request: web.Request, proxy_url: str | None = None) -> None:
    """Reject a write from another site's page. Browsers send ``Sec-Fetch-Site`` only over HTTPS and on loopback."""
    site = request.headers.get("Sec-Fetch-Site")
    is_own_page = site == "same-origin" if site else _has_own_origin(request, proxy_url)
    if not is_own_page:
        detail = "other sites may not write; behind a proxy, set cfa.console_url to the address in the browser"
        raise RequestRejected(403, "not_from_here", detail)


def _has_own_origin(request: web.Request, proxy_url: str | None) -> bool:
    origin = request.headers.get("Origin")
    if origin is None or origin.partition("//")[2] in (request.host, request.headers.get("X-Forwarded-Host")):
        return True
    # Many proxies replace Host, or drop its port.
    try:
        return proxy_url is not None and origin == str(URL(proxy_url).origin())
    except ValueError:
        return False


def _section(request: web.Request) -> str:
    """Return the first segment of the path, such as ``ack``, or "" for the home page."""
    return "".join(request.rel_url.parts[1:2])
