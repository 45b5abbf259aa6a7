"""A local server that stands in for the services behind Apprise, and enforces their documented limits."""

import html
import json
import re
from dataclasses import dataclass, field

from aiohttp import web

PAGER_FIELDS = {
    "alert.victorops.com": ("entity_id", "message_type", "RECOVERY"),
    "events.pagerduty.com": ("dedup_key", "event_action", "resolve"),
    "api.pagertree.com": ("id", "event_type", "resolve"),
    "connect.signl4.com": ("X-S4-ExternalID", "X-S4-Status", "resolved"),
    "api.ilert.com": ("alertKey", "eventType", "RESOLVE"),
    "api.incident.io": ("deduplication_key", "status", "resolved"),
    "goalert.example": ("dedup", "action", "close"),
}
"""For each pager's host: the field with an alert's key, and the field and value that close the alert."""


def _utf16(text):
    return len(text.encode("utf-16-le")) // 2


@dataclass
class Services:
    """``texts`` holds each accepted message. ``refusal`` is the answer to all but the next ``accepts`` requests."""

    texts: list = field(default_factory=list)
    requests: list = field(default_factory=list)
    alerts: list = field(default_factory=list)
    refusal: tuple | None = None
    accepts: int = 0

    def application(self):
        """Serve each service under its host name."""
        app = web.Application(middlewares=[self._record])
        app.router.add_post("/discord.com/api/webhooks/{id}/{token}", self._discord)
        app.router.add_post("/api.telegram.org/{bot}/sendMessage", self._telegram)
        app.router.add_post("/ntfy.sh/", self._ntfy)
        flows = "/{host}/powerautomate/automations/direct/workflows"
        app.router.add_post(flows + "/{id}/triggers/manual/paths/invoke", self._teams)
        for api in ("/api.opsgenie.com", "/api.eu.opsgenie.com", "/api.atlassian.com/jsm/ops/integration"):
            app.router.add_post(f"{api}/v2/alerts", self._create_alert)
            app.router.add_post(f"{api}/v2/alerts/{{identifier}}/{{action}}", self._change_alert)
        app.router.add_post("/json.example/", self._json)
        for host in PAGER_FIELDS:
            app.router.add_post(f"/{host}/{{path:.*}}", self._pager_event)
        return app

    @web.middleware
    async def _record(self, request, handler):
        if self.refusal and self.accepts <= 0:
            return web.Response(status=self.refusal[0], text=self.refusal[1])
        self.accepts -= 1
        self.requests.append((request.headers, await request.json()))
        return await handler(request)

    def _accept(self, text, is_valid, status=200):
        if not is_valid:
            raise web.HTTPBadRequest(text="the message is too long or malformed")
        self.texts.append(text)
        return web.json_response({}, status=status)

    async def _discord(self, request):
        content = (await request.json())["content"]
        return self._accept(content, 0 < _utf16(content) <= 2000)

    async def _telegram(self, request):
        body = await request.json()
        text = html.unescape(body["text"])
        has_markup = re.search(r"[<>]|&(?!(lt|gt|amp|quot|#\w+);)", body["text"])
        return self._accept(text, body["parse_mode"] == "HTML" and not has_markup and 0 < _utf16(text) <= 4096)

    async def _ntfy(self, request):
        body = await request.json()
        fits = len(body["message"].encode()) <= 4096 and len(await request.read()) <= 8192
        return self._accept(f"{body['title']}\n{body['message']}", fits and "X-Markdown" not in request.headers)

    async def _teams(self, request):
        card = (await request.json())["attachments"][0]["content"]
        text = "\n\n".join(block["text"] for block in card["body"])
        return self._accept(text, len(await request.read()) <= 28_000 and not card["msteams"].get("entities"), 202)

    async def _json(self, request):
        body = await request.json()
        return self._accept(f"{body['title']}\n{body['message']}", True)

    async def _create_alert(self, request):
        """Opsgenie counts a request with the alias of an open alert, and opens no second one."""
        body = await request.json()
        if len(body["message"]) > 130 or len(body["description"]) > 15_000 or len(body.get("alias", "")) > 512:
            raise web.HTTPUnprocessableEntity(text=json.dumps({"message": "Request body is not processable."}))
        if not self._open_alerts("alias", body.get("alias")):
            self.alerts.append(body | {"id": f"alert-{len(self.alerts)}", "status": "open", "notes": []})
        return web.json_response({"requestId": "request"}, status=202)

    async def _change_alert(self, request):
        """Opsgenie accepts the request whether or not the alert exists."""
        body, action = await request.json(), request.match_info["action"]
        for alert in self._open_alerts(request.query.get("identifierType", "id"), request.match_info["identifier"]):
            alert["notes"] += [body["note"]] if "note" in body else []
            alert.update({"close": {"status": "closed"}, "acknowledge": {"acknowledged": True}, "notes": {}}[action])
        return web.json_response({"requestId": "request"}, status=202)

    async def _pager_event(self, request):
        """An event closes the open alert with its key, joins it, or else opens one."""
        body = await request.json()
        key, action, close = PAGER_FIELDS[request.path.split("/")[1]]
        alerts = self._open_alerts(key, body.get(key))
        if body.get(action) == close:
            for alert in alerts:
                alert["status"] = "closed"
        elif not alerts:
            self.alerts.append(body | {"status": "open"})
        return web.json_response({})

    def _open_alerts(self, key, value):
        return [alert for alert in self.alerts if value and alert.get(key) == value and alert["status"] == "open"]
