"""Serve the demo's web shop, which keeps its sessions in the bundled store, and run its recurring job (shell)."""

import asyncio
import contextlib
import json
import secrets
from collections.abc import Awaitable, Callable
from typing import Any
from urllib.parse import parse_qsl

import aiohttp
from aiohttp import web

from fivenines.practice.demo.shop_config import TABLE

StoreCall = Callable[[str, dict[str, Any]], Awaitable[bytes | None]]
CUSTOMER_PATHS = ("/login", "/account")
CUSTOMER = {"user": "canary", "password": "demo"}
MAX_SESSIONS = 500
"""A new session overwrites the oldest, so the table does not grow."""
RETRY_PAUSES_SECONDS = (0.0, 0.5, 1.5)
"""These outlast the election of a new leader in the store."""
JOB_SECONDS, JOB_RETRY_SECONDS = 25.0, 5.0
LOGIN_FORM = """<!doctype html><html lang="en"><title>Demo shop</title><h1>Demo shop</h1>
<form method="post"><label>User <input name="user" value="canary"></label>
<label>Password <input name="password" type="password" value="demo"></label> <button>Log in</button></form></html>"""


class Shop:
    """The shop's pages, its deployed version and its job. ``visited`` is set by the first login."""

    def __init__(self, call: StoreCall) -> None:
        self._call = call
        self._is_bad = False
        self._logins = 0
        self.visited = asyncio.Event()

    def routes(self) -> list[web.RouteDef]:
        """Return the routes for customers, and those that show, deploy and roll back the bad version."""
        return [
            web.get("/login", self._form),
            web.post("/login", self._log_in),
            web.get("/account", self._account),
            *(web.route(method, "/shop/deployment", self._deployment) for method in ("GET", "PUT", "DELETE")),
        ]

    async def _deployment(self, request: web.Request) -> web.Response:
        if request.method != "GET":
            self._is_bad = request.method == "PUT"
        return web.json_response({"version": "v2" if self._is_bad else "v1", "bad": self._is_bad})

    async def _form(self, _request: web.Request) -> web.Response:
        return web.Response(text=LOGIN_FORM, content_type="text/html")

    async def _log_in(self, request: web.Request) -> web.Response:
        self.visited.set()
        if self._is_bad:
            return web.Response(status=500, text="shop v2: the login handler crashed")
        if dict(parse_qsl((await request.read()).decode(errors="replace"))) != CUSTOMER:
            return web.Response(status=403, text="Wrong user or password. Log in as canary, with the password demo.")
        self._logins += 1
        slot = self._logins % MAX_SESSIONS
        cookie = f"{slot}.{secrets.token_hex(16)}"
        item = {**_key(f"login-{slot}"), "cookie": {"S": cookie}, "user": {"S": CUSTOMER["user"]}}
        if await self._store("PutItem", Item=item) is None:
            return _unavailable()
        response = web.Response(text='Logged in. <a href="/account">Your account</a>', content_type="text/html")
        response.set_cookie("shop_session", cookie, httponly=True)
        return response

    async def _account(self, request: web.Request) -> web.Response:
        cookie = request.cookies.get("shop_session", "")
        reply = await self._store("GetItem", Key=_key(f"login-{cookie.partition('.')[0][:8]}"), ConsistentRead=True)
        if reply is None:
            return _unavailable()
        if reply.get("Item", {}).get("cookie") != {"S": cookie}:
            return web.Response(status=403, text="You are not logged in. Go to /login.")
        return web.Response(text=f"Hello {reply['Item']['user']['S']}")

    async def _store(self, api: str, **parameters: Any) -> dict[str, Any] | None:
        """Return the store's response, or None if it keeps failing."""
        for pause in RETRY_PAUSES_SECONDS:
            await asyncio.sleep(pause)
            if (reply := await self._call(api, {"TableName": TABLE, **parameters})) is not None:
                return dict(json.loads(reply))
        return None

    async def run_job(self, session: aiohttp.ClientSession, ping_url: str) -> None:
        """Save the number of logins regularly, and ping after each success."""
        while True:
            is_done = False
            if await self._store("PutItem", Item={**_key("logins"), "total": {"N": str(self._logins)}}) is not None:
                with contextlib.suppress(aiohttp.ClientError, OSError):
                    async with session.post(ping_url) as response:
                        is_done = response.ok
            await asyncio.sleep(JOB_SECONDS if is_done else JOB_RETRY_SECONDS)


def _key(name: str) -> dict[str, Any]:
    return {"pk": {"S": name}, "sk": {"S": "current"}}


def _unavailable() -> web.Response:
    return web.Response(status=503, text="The store does not respond. Try again later.")
