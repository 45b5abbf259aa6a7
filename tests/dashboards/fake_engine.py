"""A fake alarm engine that serves scripted responses over real HTTP."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from typing import Any

import msgspec
from aiohttp import web

from tests.dashboards import sample_customers, sample_locations, sample_services, samples


@dataclass
class FakeEngine:
    """``answers`` is a state of :mod:`samples`; ``hang`` makes it accept and never answer. ``hang_on``: only at that path.

    A function in ``answers["history"]`` replaces the sample graphs.
    """

    answers: dict[str, Any]
    url: str = ""
    hang: bool = False
    hang_on: str = ""
    requests: Counter[str] = field(default_factory=Counter)
    posted: list[tuple[str, Any]] = field(default_factory=list)

    async def handle(self, request: web.Request) -> web.Response:
        """Any request."""
        self.requests[request.path] += 1
        if self.hang or request.path == self.hang_on:
            await asyncio.sleep(60)
        if request.path == "/ready":
            reason = self.answers["ready"]
            body = {"ready": reason is None, "reason": reason}
            return web.json_response(body, status=200 if reason is None else 503)
        if request.path == "/v1/status":
            return web.json_response(self.answers["status"])
        if request.path == "/v1/incidents":
            state = request.query.get("state", "open")
            kinds = ("open", "closed") if state == "all" else (state,)
            return web.json_response({"incidents": [i for kind in kinds for i in self.answers[kind]]})
        if request.path == "/v1/pages":
            return web.json_response({"pages": self.answers["pages"]})
        for incident in (*self.answers["open"], *self.answers["closed"]):
            if request.path == f"/v1/incidents/{incident['id']}":
                return web.json_response(incident)
        return self._of_services(request)

    async def record(self, request: web.Request) -> web.Response:
        """Accept any action."""
        self.posted.append((request.path, await request.json()))
        return web.json_response({})

    def _of_services(self, request: web.Request) -> web.Response:
        status, query = self.answers["status"], request.query
        mutes = status.get("mutes", []) + self.answers.get("planned", [])
        rows = {row["name"]: row for row in sample_services.rows_of(self.answers)}
        match request.rel_url.parts[2:]:
            case ["services"]:
                return web.json_response(sample_services.listing(self.answers, query.get("q", "")))
            case ["services", name] if name in rows:
                windows = {"5m": samples.window(60, 240), "1h": samples.window(3_360, 240), "1d": samples.window(0)}
                parts = [{"scope": {"zone": "az1"}, "windows": windows}]
                return web.json_response(status | {"windows": windows, "parts": parts} | rows[name])
            case ["services", _, "parts" | "part" as kind] if kind in self.answers:
                return web.json_response(self.answers[kind])
            case ["outages", *_]:
                part = self.answers["part"]
                outages = [each | {"id": f"o-{number}"} for number, each in enumerate(part["outages"])]
                period = {"since": samples.NOW - 86_400, "until": samples.NOW, "time_zone": "UTC"}
                return web.json_response(
                    {"scattered_seconds": 0} | part | period | {"outages": outages, "exclusions": []}
                )
            case ["locations"]:
                return web.json_response(msgspec.to_builtins(sample_locations.fleet_of(self.answers)))
            case ["by-location"]:
                return web.json_response(sample_locations.by_location(self.answers, query.get("service") or None))
            case ["history"]:
                return web.json_response(self.answers.get("history", sample_services.history)(query, status["at"]))
            case ["maintenance" | "silences" as kind]:
                return web.json_response({kind: [mute for mute in mutes if kind.startswith(mute["kind"])]})
            case ["status-pages", *_]:
                main = {"name": "/status", "title": "Service status", "path": "/status", "url": f"{self.url}/status"}
                return web.json_response({"pages": [main, *self.answers.get("status_pages", [])]})
            case ["incidents", _, "exclusions", "preview"]:
                return web.json_response(self.answers["preview"])
            case ["customers"]:
                listed = self.answers.get("customers") or sample_customers.customer_list()
                return web.json_response(listed, status=202 if "computing" in listed else 200)
            case ["recorded-times"]:
                return web.json_response({"recorded": self.answers.get("recorded", [])})
            case ["customers", "report"]:
                return web.json_response(self.answers.get("customer_report") or sample_customers.report())
            case ["reports"]:
                return web.json_response({"reports": self.answers.get("reports", [])})
            case ["reports", period, name]:
                return web.Response(text=f"{name} of {period}", content_type=f"text/{name.rpartition('.')[2]}")
        raise web.HTTPNotFound


@contextlib.asynccontextmanager
async def serving(answers: dict[str, Any]) -> AsyncIterator[FakeEngine]:
    """A fake on a free port."""
    fake = FakeEngine(answers)
    app = web.Application()
    app.router.add_get("/{path:.*}", fake.handle)
    app.router.add_post("/{path:.*}", fake.record)
    runner = web.AppRunner(app, shutdown_timeout=0.1)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    fake.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
    try:
        yield fake
    finally:
        await runner.cleanup()
