"""Serve the demo's web shop, which keeps its sessions in the bundled store, and run its recurring job (shell).

The monitoring's checks log in directly at the shop's server. The shop's customers, its tenants, request their products
through a load balancer. To save a process, the balancer is only a handler that calls the server's handler, and
the query string says which of its machines is meant.
"""

import asyncio
import contextlib
import itertools
import json
import secrets
import time
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any
from urllib.parse import parse_qsl

import aiohttp
from aiohttp import web
from prometheus_client import Histogram, Info

from fivenines.practice.demo.shop.config import TABLE
from fivenines.practice.demo.shop.counter import RequestCounter
from fivenines.practice.demo.shop.faults import BROKEN_BALANCER, BROKEN_TENANT, SLOW_RESPONSE_SECONDS, ShopFault
from fivenines.practice.demo.shop.names import TENANTS

# Takes an operation's name and parameters, and returns the body of the store's response, or None if the call fails.
type StoreCall = Callable[[str, dict[str, Any]], Awaitable[bytes | None]]
CUSTOMER_PATHS = ("/login", "/account", "/products", "/find")
PRODUCTS = ("tea", "coffee", "cocoa")
CUSTOMER = {"user": "canary", "password": "demo"}
GOOD_VERSION = "2.13"
FIRST_BAD_MINOR_VERSION = 15
"""These go on from the deployments of the sample history."""
DURATION_BOUNDS_SECONDS = (0.001, 0.01, 0.1, 0.5, 1.0)
MAX_SESSIONS = 500
"""A new session overwrites the oldest, so the table does not grow."""
RETRY_PAUSES_SECONDS = (0.0, 0.5, 1.5)
"""The pause before each attempt. Together they last longer than the election of a new leader in the store."""
JOB_SECONDS, JOB_RETRY_SECONDS = 25.0, 5.0
LOGIN_FORM = """<!doctype html><html lang="en"><title>Demo shop</title><h1>Demo shop</h1>
<form method="post"><label>User <input name="user" value="canary"></label>
<label>Password <input name="password" type="password" value="demo"></label> <button>Log in</button></form></html>"""


class Shop:
    """The shop's pages, its faults and its job. ``visited`` is set by the first attempt to log in."""

    def __init__(self, call: StoreCall) -> None:
        self._call = call
        self._faults: set[ShopFault] = set()
        self._counter = RequestCounter("shop_requests_total", "code")
        registry = self._counter.registry
        self._durations = Histogram(
            "shop_request_seconds", "Durations", ("tenant", "code"), registry=registry, buckets=DURATION_BOUNDS_SECONDS
        )
        for tenant in TENANTS:
            self._counter.declare(tenant, "200")
            self._durations.labels(tenant, "200")
        self._build = Info("shop_build", "The version that runs", registry=registry)
        self._build.info({"version": GOOD_VERSION})
        self._bad_minor_versions = itertools.count(FIRST_BAD_MINOR_VERSION)
        self._logins = 0
        self.visited = asyncio.Event()

    def routes(self) -> list[web.RouteDef]:
        """Return the routes for customers, the server's metrics, and those that show, cause and end each fault."""
        routes = [
            web.get("/login", self._form),
            web.post("/login", self._log_in),
            web.get("/account", self._account),
            web.get("/products", self._balance),
            web.get("/find", self._search),
            web.get("/metrics", self._counter.metrics),
        ]
        for fault in ShopFault:
            switch = partial(self._switch, fault)
            routes += [web.route(method, fault.path, switch) for method in ("GET", "PUT", "DELETE")]
        return routes

    async def _switch(self, fault: ShopFault, request: web.Request) -> web.Response:
        if request.method == "PUT":
            self._faults.add(fault)
        elif request.method == "DELETE":
            self._faults.discard(fault)
        if fault is ShopFault.DEPLOYMENT and request.method != "GET":
            version = f"2.{next(self._bad_minor_versions)}" if fault in self._faults else GOOD_VERSION
            self._build.info({"version": version})
        return web.json_response({"bad": fault in self._faults})

    async def _balance(self, request: web.Request) -> web.Response:
        """Pass a request on to the server, or drop it, so that the server never counts it."""
        if ShopFault.BALANCER in self._faults and request.query.get("balancer") == BROKEN_BALANCER:
            return web.Response(status=502, text="The balancer has dropped this request.")
        return await self._products(request.query.get("tenant", ""))

    async def _products(self, tenant: str) -> web.Response:
        if tenant not in TENANTS:
            return web.Response(status=404, text=f"Add ?tenant= with one of {', '.join(TENANTS)}.")
        began = time.monotonic()
        if ShopFault.SLOW in self._faults:
            await asyncio.sleep(SLOW_RESPONSE_SECONDS)
        if ShopFault.TENANT in self._faults and tenant == BROKEN_TENANT:
            response = web.Response(status=500, text=f"The catalogue of {tenant} cannot be read.")
        else:
            response = web.json_response({"tenant": tenant, "products": PRODUCTS})
        self._counter.count(tenant, str(response.status))
        self._durations.labels(tenant, str(response.status)).observe(time.monotonic() - began)
        return response

    async def _search(self, _request: web.Request) -> web.Response:
        return web.json_response({"found": PRODUCTS})

    async def _form(self, _request: web.Request) -> web.Response:
        return web.Response(text=LOGIN_FORM, content_type="text/html")

    async def _log_in(self, request: web.Request) -> web.Response:
        self.visited.set()
        if ShopFault.DEPLOYMENT in self._faults:
            return web.Response(status=500, text="The new version's login handler crashed")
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
        # The cookie is "slot.secret". It comes from the client, so limit the length of what goes into the key.
        slot = cookie.partition(".")[0][:8]
        reply = await self._store("GetItem", Key=_key(f"login-{slot}"), ConsistentRead=True)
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
        """Save the number of logins regularly, and report each success to the monitoring at ``ping_url``."""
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
