"""Define what the program that starts a console can add to it: routes, a panel and a guest (shell)."""

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import NamedTuple

from aiohttp import web

from dashboards.console.engine_client import AlarmEngineClient
from fivenines_core.wire.people import User

type FindUser = Callable[[web.Request], Awaitable[User | None]]


class Guest(NamedTuple):
    """Somebody who needs no sign-in, and the file of the token with which the console acts for them."""

    user: User
    token_file: Path | None


class Extension:
    """Adds nothing. The demo has a subclass."""

    def __init__(self, engine: AlarmEngineClient) -> None:
        self._engine = engine

    def add_routes(self, router: web.UrlDispatcher, find_user: FindUser) -> None:
        """Register more routes. The console's login protects only those that read."""

    async def panel(self, _root: str, /) -> str:
        """Return HTML to show beside the home page and each incident, given the address of the home page."""
        return ""

    def guest(self, _request: web.Request, /) -> Guest | None:
        """Return whom a request without a sign-in comes from."""
        return None


type MakeExtension = Callable[[AlarmEngineClient], Extension]
