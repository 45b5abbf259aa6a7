"""A PagerDuty account on loopback, and an alarm engine that asks it on virtual clocks."""

import asyncio
from dataclasses import dataclass, field
from datetime import UTC, datetime

from aiohttp import web

from tests.cfa.delivery.site import Site
from tests.cfa.shell_world import serving

API_KEY = "u+secret-of-the-rest-api"


@dataclass
class AccountIncident:
    """An incident in PagerDuty. ``alerts`` has the details of each alert, by destination and key."""

    id: str
    alerts: dict = field(default_factory=dict)
    status: str = "triggered"
    acknowledgements: list = field(default_factory=list)


class Account:
    """Lists one incident to a reply, so that every client has to follow ``more``.

    ``refusal`` has the arguments of a response that replaces the real one. Answers wait until ``answers`` is set.
    """

    def __init__(self, clock):
        self.clock = clock
        self.incidents = []
        self.asked_at = []
        self.groups_alerts = False
        self.refusal = None
        self.answers = asyncio.Event()
        self.answers.set()
        self.app = web.Application()
        self.app.router.add_get("/incidents", self._list_incidents)
        self.app.router.add_get("/incidents/{id}/alerts", self._list_alerts)

    def receive(self, destination, event):
        """Apply an event of the Events API."""
        alert = (destination, event["dedup_key"])
        incident = next((each for each in self.incidents if alert in each.alerts), None)
        if incident is None:
            if not (self.groups_alerts and self.incidents):
                self.incidents.append(AccountIncident(f"P{len(self.incidents)}"))
            self.incidents[-1].alerts[alert] = event["payload"]["custom_details"]
        elif event["event_action"] == "acknowledge":
            self.acknowledge(incident, "Shop", "service_reference")
        elif event["event_action"] == "resolve":
            incident.status = "resolved"

    def acknowledge(self, incident, name="Ann", kind="user_reference"):
        """Acknowledge an incident now."""
        at = datetime.fromtimestamp(self.clock(), UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        incident.status = "acknowledged"
        incident.acknowledgements.append({"at": at, "acknowledger": {"id": "PWHO", "type": kind, "summary": name}})

    async def _list_incidents(self, request):
        self.asked_at.append(self.clock())
        await self.answers.wait()
        if request.headers["Authorization"] != f"Token token={API_KEY}":
            return web.json_response({"error": {"message": request.headers["Authorization"]}}, status=401)
        if self.refusal:
            return web.Response(**self.refusal)
        found = [
            {"id": each.id, "type": "incident", "status": each.status, "acknowledgements": each.acknowledgements}
            for each in self.incidents
            if any(key == request.query["incident_key"] for _, key in each.alerts)
        ]
        offset = int(request.query["offset"])
        rest = found[offset:]
        return web.json_response({"incidents": rest[:1], "offset": offset, "limit": 1, "more": len(rest) > 1})

    async def _list_alerts(self, request):
        incident = next(each for each in self.incidents if each.id == request.match_info["id"])
        alerts = [
            {"type": "alert", "alert_key": key, "body": {"type": "alert_body", "details": details}}
            for (_, key), details in incident.alerts.items()
            if key == request.query["alert_key"]
        ]
        return web.json_response({"alerts": alerts, "more": False})


class AskingSite(Site):
    """A site whose questions are answered within their second, unless the account holds its answers back."""

    async def open_account(self):
        """Start the account. ``pager`` then has the settings of a destination in it."""
        self.account = Account(self._now)
        self._questions = []
        url = await self.stack.enter_async_context(serving(self.account.app))
        self.pager = {"kind": "pagerduty", "api_key": API_KEY, "api_url": url}

    async def _receive(self, request):
        response = await super()._receive(request)
        body = await request.json()
        if response.status == 200 and "dedup_key" in body:
            self.account.receive(request.match_info["name"], body)
        return response

    def create_task(self, question):
        """Start a question, in place of the reader's task group."""
        self._questions.append(asyncio.create_task(question))

    async def report(self, second, *failing):
        """Feed the results of one second, and ask the questions that are due."""
        await super().report(second, *failing)
        for name, job in self.alarm.jobs.items():
            if name.startswith("acknowledgements-"):
                job.__self__.start_due(self)
        if self.account.answers.is_set():
            await self.answer()

    async def answer(self):
        """Let the account answer, and wait until its answers have been applied."""
        self.account.answers.set()
        while self._questions:
            await self._questions.pop()
        await self._deliver()

    def taken(self):
        """Return who has acknowledged each service."""
        alerts = [alert for incident in self.alarm.engine.evaluator.incidents() for alert in incident.alerts]
        return {alert.service: alert.acknowledged_by for alert in alerts if alert.is_acknowledged}
