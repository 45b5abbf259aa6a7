"""PagerDuty as people and its REST API show it. All of a world's destinations of that kind share one account."""

import asyncio
import json
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from urllib.parse import urlsplit

from tests.worlds.record import Act, Record, Request
from tests.worlds.rules.messages import NOBODY, read_messages
from tests.worlds.world import API_TROUBLES

ANSWER_SECONDS = {"": 0.05, "api_slow": 2.0, "api_hang": 3600.0, "api_500": 0.05, "api_429": 0.05}


@dataclass
class _Incident:
    """An incident in PagerDuty, with one alert. ``details`` are those of its first trigger."""

    destination: str
    key: str
    details: dict
    status: str = "triggered"
    acknowledgements: list[dict] = field(default_factory=list)

    def acknowledge(self, acknowledger_type: str) -> None:
        at = datetime.fromtimestamp(int(time.time()), UTC).isoformat()
        self.status = "acknowledged"
        self.acknowledgements.append({"at": at, "acknowledger": {"type": acknowledger_type, "summary": "Ann"}})


class PagerDutyAccount:
    """Keeps the incidents that events have opened, and answers questions about them."""

    def __init__(self, record: Record, now: Callable[[], float]) -> None:
        self._record, self._world, self._now = record, record.world, now
        self._pagers = {each.name: each for each in self._world.destinations if each.kind == "pagerduty"}
        self._incidents: list[_Incident] = []
        self._open: dict[tuple[str, str], _Incident] = {}

    def take(self, request: Request) -> None:
        """Apply a request that a destination has accepted, if it is an event for PagerDuty."""
        if request.destination not in self._pagers:
            return
        event = json.loads(request.body)
        action, address = event["event_action"], (request.destination, event["dedup_key"])
        is_open = address in self._open
        if action == "trigger" and not is_open:
            self._open[address] = _Incident(*address, event["payload"]["custom_details"])
            self._incidents.append(self._open[address])
        elif action == "acknowledge" and is_open:
            self._open[address].acknowledge("service_reference")
        elif action == "resolve" and is_open:
            self._open.pop(address).status = "resolved"

    def acknowledge(self, service: str) -> None:
        """Let a service's team acknowledge its open pages. Where fivenines can ask, that is an acknowledgement."""
        at = self._now()
        self._record.acts.append(Act(at, "acknowledge_in_pager", at, services=frozenset([service])))
        triggers = [each for each in read_messages(self._record) if each.text and not each.is_ticket]
        for (name, key), incident in self._open.items():
            pager = self._pagers[name]
            shown = [each for each in triggers if (each.destination, each.key) == (name, key)]
            if not (shown and service in shown[-1].failing and pager.serves(self._world.service(service))):
                continue
            incident.acknowledge("user_reference")
            if pager.has_api_key:
                named = NOBODY.union(*(each.failing | each.recovered for each in shown))
                own = frozenset(each for each in named if pager.serves(self._world.service(each)))
                failing = own & shown[-1].failing
                self._record.acts.append(
                    Act(at, "acknowledge", at, shown[-1].incident, failing, own - failing, pager=name)
                )

    async def answer(self, url: str, query: Mapping[str, str]) -> tuple[int, dict[str, str], bytes]:
        """Return the status, the headers and the body of the response to a question."""
        address = urlsplit(url)
        troubles = self._world.happenings(API_TROUBLES, address.hostname.removesuffix(".example"))
        trouble = next((each.kind for each in troubles if each.at <= self._now() < each.end), "")
        await asyncio.sleep(ANSWER_SECONDS[trouble])
        if trouble == "api_500":
            return 500, {}, b""
        if trouble == "api_429":
            return 429, {"ratelimit-reset": "1"}, b""
        return 200, {}, json.dumps(self._reply(address.path, query)).encode()

    def _reply(self, path: str, query: Mapping[str, str]) -> dict:
        if path.endswith("/alerts"):
            number = int(path.split("/")[-2])
            return {"alerts": [{"body": {"details": self._incidents[number].details}}]}
        incidents = [
            {"id": str(number), "status": each.status, "acknowledgements": each.acknowledgements}
            for number, each in enumerate(self._incidents)
            if each.key == query["incident_key"]
        ]
        return {"incidents": incidents, "more": False}
