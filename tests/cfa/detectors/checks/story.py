"""Checks in virtual time, second by second: a configuration, the real evaluator and planner, and results made by a rule."""

import json
import math
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass

import msgspec

from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.build import pagers_behind_apprise
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.incident import with_figures
from cfa.incidents.notification import Notification
from cfa.incidents.silence import Mute
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from fivenines.config import parse
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Health, Reading, Series
from tests.cfa.engine.stored_snapshots import migrated_messages
from tests.cfa.world import START


@dataclass(frozen=True)
class Probe:
    """One planned probe. ``second`` counts from the start of the story."""

    second: int
    service: str
    check: str
    location: str


Rule = Callable[[Probe], bool | None]
"""True if a probe fails, False if it succeeds, and None if it gives no result."""


class Story:
    """Every location probes every check at its interval, by default once a second.

    The only retry is the one that confirms a recovery, ten seconds after the first success.
    """

    def __init__(self, services, *, locations=("az1",), **sections) -> None:
        self.locations, self.second, self._cursor = locations, 0, 0
        self.sent: list[Notification] = []
        self.address_of: Callable[[Probe], str | None] = lambda _: None
        self.failure_of: Callable[[Probe], dict] = lambda _: {}
        """The fields in which a failure differs from an HTTP 500."""
        self.phases: dict[str, int] = {}
        """The second of its interval in which a service is probed, if it is not the first."""
        self._retry_at: dict[tuple[str, str], float] = {}
        self.config = self._parse(services, sections)
        self.evaluator = Evaluator(self.config.cfa)
        self._start_planner()

    def _start_planner(self) -> None:
        """Start a planner for the current configuration. As after a restart, it knows only the messages in ``sent``."""
        cfa = self.config.cfa
        self._planner = Planner(
            Routes.from_config(cfa.destinations, cfa.routes, cfa.escalations), "local", cfa.inventory
        )
        self._planner.routes.taking_acknowledgements |= pagers_behind_apprise(cfa)
        self._planner.is_failing = lambda incident, service: self.evaluator.is_failing(incident, service)  # noqa: PLW0108
        self._planner.refresh = lambda stored: with_figures(stored, {i.id: i for i in self.evaluator.incidents()})
        for incident in self.evaluator.incidents():
            latest, counts = {}, defaultdict(Counter)
            for sent in (sent for sent in self.sent if sent.incident.id == incident.id):
                latest[sent.destination], counts[sent.destination][sent.notify] = sent, sent.n
            self._planner.recall(incident, latest.values(), counts, self._planning_time)

    @property
    def _planning_time(self) -> float:
        """The evaluator's clock moves only with results, which a story of jobs does not have."""
        return max(self.evaluator.at, START + self.second)

    def upgrade(self, second: int, sent: list) -> None:
        """Go on at this second, after an earlier release has sent these messages."""
        self.second = second
        stored = msgspec.json.decode(msgspec.json.encode(sent))
        self.sent = migrated_messages(self.config.cfa, self.evaluator.incidents(), stored)
        self._start_planner()
        self.sent = []

    def _parse(self, services, sections):
        services = {
            name: {"url": f"http://{name}.example/"} | own if "checks" not in own else own
            for name, own in services.items()
        }
        return parse(
            json.dumps({"services": services, "canary": {"zones": self.locations, "cadence_seconds": 1}, **sections}),
            "story.yaml",
        )

    def restart(self, services=None, **sections) -> None:
        """Restart from the snapshot and the sent messages, with another configuration if one is given."""
        self.config = self.config if services is None else self._parse(services, sections)
        stored = self.evaluator.recorder
        self.evaluator = Evaluator.restore(self.config.cfa, self.evaluator.snapshot())
        self.evaluator.recorder.outages = stored.outages
        self.evaluator.recorder.failing_times = stored.failing_times
        self._start_planner()

    def run(self, seconds: int, rule: Rule = lambda _: False, *, step: int = 1) -> None:
        """Let time pass. With ``step``, only one second in so many is reported."""
        for _ in range(0, seconds, step):
            for location in self.locations:
                self.deliver(location, self.readings(self.second, location, rule))
            self.second += step

    def readings(self, second: int, location: str, rule: Rule, phase: int = 0) -> list[Reading]:
        """Return one location's results of one second."""
        readings = []
        for service in self.config.cfa.inventory.services.values():
            for check in service.checks.values():
                probe, key = Probe(second, service.name, check.id, location), (check.id, location)
                is_planned = (second - phase - self.phases.get(service.name, 0)) % check.interval_seconds == 0
                is_retry_due = self._retry_at.get(key, math.inf) <= second and not check.has_limited_retries
                if (is_planned or is_retry_due) and (fails := rule(probe)) is not None:
                    readings.append(self._reading(probe, fails, Level.ATTEMPT if is_planned else Level.CONFIRM))
                    if fails:
                        self._retry_at[key] = math.inf
                    elif is_retry_due:
                        del self._retry_at[key]
                    elif self._retry_at.get(key) == math.inf:
                        self._retry_at[key] = second + 10
        return readings

    def _reading(self, probe: Probe, fails: bool, level: Level = Level.ATTEMPT) -> Reading:
        at, router = int(START) + probe.second, self.address_of(probe)
        columns = {
            "operation": OperationClass.CHECK,
            "resource": probe.service,
            "check": probe.check,
            "connection": Connection.FRESH,
            "address": router,
        }
        series = Series(
            source=Source.CANARY, host=f"{probe.location}-canary-1", zone=probe.location, level=level, **columns
        )
        if not fails:
            return Reading(series=series, at=at, counts={Outcome.SUCCESS: 1})
        fields = {"reason": "unexpected_status", "status": 500, "asked": f"GET http://{probe.service}.example/"}
        fields["peer"] = f"{router or probe.service}:80"
        failure = Observation(at=at + 0.25, outcome=Outcome.SERVER_FAULT, **fields | self.failure_of(probe), **columns)
        return Reading(series=series, at=at, counts={Outcome.SERVER_FAULT: 1}, failures=(failure,))

    def deliver(self, location: str, readings: list[Reading]) -> None:
        """Pass one batch to the evaluator at the current second."""
        self._cursor += 1
        host, at = f"{location}-canary-1", START + self.second + 0.5
        health = (Health(host=host, zone=location, at=at, untrusted=False),)
        entry = FeedEntry(
            cursor=self._cursor,
            received_at=at,
            host=host,
            zone=location,
            source=Source.CANARY,
            readings=tuple(readings),
            health=health,
        )
        self._plan(self.evaluator.step(entry))

    def act(self, kind: str, subject: str, mute: Mute | None = None, services: tuple[str, ...] = (), **fields) -> None:
        """Apply an operator's action."""
        action = OperatorAction(kind=kind, by="ada", object_id=subject, mute=mute, services=services, **fields)
        number = self.evaluator.triage.applied + 1
        self._plan(
            self.evaluator.act(RecordedAction(number=number, after=self._cursor, at=START + self.second, action=action))
        )

    def maintain(self, pattern: str, seconds: int, key: str = "service") -> None:
        """Start a maintenance window for what matches."""
        now = START + self.second
        window = Mute(
            id=f"m-{self.second}",
            kind="maintenance",
            scope={key: pattern},
            starts_at=now,
            ends_at=now + seconds,
            author="ada",
        )
        self.act("mute", window.id, window)

    def _plan(self, events) -> None:
        self.sent += [notification for event in events for notification in self._planner.plan(event)]
        self.sent += self._planner.plan_due(self._planning_time, self._planning_time)

    def messages(self, destination: str = "log") -> list[tuple[str, int]]:
        """Return the kind and the second of each message to a destination."""
        return [(sent.notify, int(sent.at - START)) for sent in self.sent if sent.destination == destination]

    def kinds(self, destination: str = "log") -> list[str]:
        """Return the kind of each message to a destination."""
        return [kind for kind, _ in self.messages(destination)]

    def to(self, destination: str = "log") -> list[Notification]:
        """Return the messages to a destination."""
        return [sent for sent in self.sent if sent.destination == destination]

    def news(self, destination: str = "log") -> list[tuple[str, str, int]]:
        """Return the kind, the reason and the second of each message to a destination."""
        return [(sent.notify, sent.reason, int(sent.at - START)) for sent in self.to(destination)]

    def pager_events(self, destination: str) -> list[tuple[str, int]]:
        """Return each action in a pager, with its second."""
        return [(event.action, int(sent.at - START)) for sent in self.to(destination) for event in sent.events]

    def text(self, sent: Notification) -> str:
        """Return a message as people read it."""
        message = compose(sent, MessageContext("https://mon.example", self.config.cfa.inventory))
        return f"{message.first_line}\n{message.body}"


class AddressStory(Story):
    """Each address of a service is probed every second. ``failing`` has the numbers of those that fail."""

    def __init__(self, count, notify=(), **others):
        self.addresses = [f"10.0.0.{number + 1}:80" for number in range(count)]
        self.failing = set()
        super().__init__(
            {"db": {"checks": [{"url": "http://db.example/", "addresses": self.addresses}]}, **others}, notify=notify
        )

    def readings(self, second, location, rule, phase=0):
        """Return the results of the other services, and one for each address of db."""
        readings = super().readings(second, location, lambda probe: None if probe.service == "db" else rule(probe))
        for number, address in enumerate(self.addresses):
            self.address_of = lambda _, address=address: address
            fails = number in self.failing
            readings += super().readings(
                second, location, lambda probe, fails=fails: fails if probe.service == "db" else None
            )
        self.address_of = lambda _: None
        return readings

    def fail(self, seconds, addresses, rule=lambda _: False):
        """Let time pass while the addresses with these numbers fail."""
        self.failing = set(addresses)
        self.run(seconds, rule)


def down(*services: str) -> Rule:
    """Return the rule that these services fail."""
    return lambda probe: probe.service in services


def team(name: str) -> dict:
    """Return the settings of a service that notifies only this team's webhook."""
    return {"notify": {"webhook": f"http://{name}.test/"}}
