"""A fire drill is delivered like a page, marked as a test and timed, and never delays a real page."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from pydantic import ValidationError

from cfa import process as server
from cfa.config import CfaConfig, Destination
from cfa.config.destinations import Route
from cfa.config.fire_drill import FireDrill
from cfa.delivery.committing.commit import Committer
from cfa.delivery.destinations.log import log_entry
from cfa.delivery.fire_drills.rules import (
    end_drill_if_due,
    in_time,
    is_due,
    next_scope,
    scheduled_times,
    start_drill,
    update_late_tickets,
)
from cfa.delivery.fire_drills.runner import FireDrillRunner
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.pacing import Pacer
from cfa.incidents.actions import OperatorAction, RecordedAction, apply_to_stored_incident
from cfa.incidents.incident import Incident
from cfa.incidents.notification import DrillDelivery, Notification, PendingNotification
from cfa.messages.labels import alert_labels
from cfa.messages.message import MessageContext
from cfa.state.database import Commit, EngineDatabase
from tests.cfa.process_support import config_for, get
from tests.cfa.shell_world import (
    EPOCH,
    FakeCollector,
    Receiver,
    ScriptedEvaluator,
    entry,
    eventually,
    incident,
    running,
    serving,
)

TUESDAY_TEN = 1_764_064_800.0 + 6 * 86_400  # 2025-12-01 was a Monday


def drill(at: float = EPOCH, **scope: str) -> Incident:
    """Return a drill that has just begun."""
    return start_drill(scope or {"region": "local"}, "schedule", at)[-1].incident


class FakeDestination:
    """A destination that accepts or rejects everything."""

    refresh_seconds = None

    def __init__(self, name: str) -> None:
        self.name = name
        self.got: list[Notification] = []

    async def send(self, notification: Notification, now: float) -> None:
        """Accept the notification."""
        self.got.append(notification)

    async def close(self) -> None:
        """Nothing to close."""


class World:
    """The runner over a real store, with a clock of our own and a destination that may be dead."""

    def __init__(self, database: EngineDatabase, config: FireDrill | None = None) -> None:
        self.now, self.database = scheduled_times(FireDrill(), EPOCH)[1] - 30.0, database
        self.routes = Routes.everywhere(("log", "oncall"))
        self.own = Committer(database, Planner(self.routes, "local"), lambda: self.now, lambda: self.now)
        self.drills = FireDrillRunner(config or FireDrill(), "local", database, self.own, clock=lambda: self.now)

    async def pass_time(self, seconds: float, *, taking: tuple[str, ...] = ("log", "oncall")) -> None:
        """Step once a second. Destinations in ``taking`` accept their notifications half a second later."""
        for _ in range(int(seconds)):
            await self.drills.poll()
            for name in taking:
                for one in self.database.waiting(name):
                    self.database.mark_delivered([one.number], self.now + 0.5)
            self.now += 1

    def real(self, event: str = "trigger") -> None:
        """A real page opens, or ends."""
        one = incident("real", self.now)
        one = one if event == "trigger" else replace(one, state="closed", closed_at=self.now)
        notification = Notification(
            incident=one, notify=event, n=1, destination="log", at=self.now, reason="", labels={}
        )  # type: ignore[arg-type]
        self.database.apply(
            Commit(cursor=0, received_at=0.0, incidents=((self.now, one),), notifications=(notification,)), self.now
        )

    @property
    def last(self) -> dict[str, Any]:
        """The newest drill as people see it."""
        found: dict[str, Any] = self.drills.view()["last"]
        return found


def test_a_drill_is_due_on_its_days_and_at_its_time() -> None:
    """Tuesdays at ten: due from then on for an hour, once."""
    config = FireDrill(at="10:00", days=("tue",))
    before, following = scheduled_times(config, EPOCH)
    assert following - before == 7 * 86_400
    assert following % 86_400 == 10 * 3600
    assert not is_due(config, None, following - 1)
    assert is_due(config, None, following)
    assert is_due(config, before, following + 3599)
    assert not is_due(config, None, following + 3601)
    assert not is_due(config, following + 5, following + 10)


def test_the_schedule_keeps_its_local_time_when_the_clocks_change() -> None:
    saturday = 1_774_699_200.0  # 28 March 2026, the day before summer time begins
    before, following = scheduled_times(FireDrill(at="10:00", days=("tue",), time_zone="Europe/Berlin"), saturday)
    assert (before % 86_400, following % 86_400) == (9 * 3600, 8 * 3600)


def test_drills_rotate_through_the_routes() -> None:
    """Each drill takes the scope after that of the last one."""
    config = FireDrill(scopes=({"zone": "az1"}, {"table": "orders"}))
    first = next_scope(config, "local", None)
    second = next_scope(config, "local", drill(**first))
    assert (first, second) == ({"zone": "az1"}, {"table": "orders"})
    assert next_scope(config, "local", drill(**second)) == first
    assert next_scope(FireDrill(), "local", None) == {"region": "local"}


def test_a_drill_takes_the_route_of_a_real_page() -> None:
    """A route for availability in az1 also gets a drill for az1."""
    places = (
        Destination(kind="webhook", name="oncall", url="http://127.0.0.1:1"),
        Destination(kind="webhook", name="chat", url="http://127.0.0.1:2"),
    )
    routes = Routes.from_config(
        places, (Route(scope={"zone": ("az1",)}, categories=("availability",), to=("oncall",)),)
    )
    assert routes.destinations_for(drill(zone="az1"), "page") == ("log", "oncall")


def test_a_drill_is_marked_as_a_test_everywhere() -> None:
    """Headline, summary, labels and id say that it is a test."""
    test = drill()
    labels = alert_labels(test, "local")
    text = log_entry(
        Notification(incident=test, notify="trigger", n=1, destination="log", at=EPOCH, reason="", labels=labels),
        MessageContext(""),
    )
    assert text.startswith("TEST PAGE region local")
    assert test.summary.startswith("TEST, nothing is wrong")
    assert (labels["alertname"], labels["test"], labels["severity"]) == ("FireDrill", "true", "page")
    assert test.id.startswith("t-")


def test_a_drill_shorter_than_its_objective_is_rejected() -> None:
    """It could never fail."""
    with pytest.raises(ValidationError, match="open_seconds"):
        FireDrill(objective_seconds=60, open_seconds=30)


@pytest.mark.slow
async def test_a_drill_runs_on_its_day_and_ends_by_itself(tmp_path: Path) -> None:
    """Each destination gets one page and one resolve. The drill is timed, and is not listed among real incidents."""
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        world = World(database)
        await world.pass_time(29)
        assert world.drills.view()["last"] is None
        await world.pass_time(300)
        assert (world.last["passed"], world.last["ended_because"]) == (True, "fire_drill_over")
        assert [(one["name"], one["seconds"]) for one in world.last["destinations"]] == [("log", 0.5), ("oncall", 0.5)]
        kinds = database._db.execute("SELECT destination, notify FROM outbox ORDER BY destination, number").fetchall()
        assert kinds == [(name, kind) for name in ("log", "oncall") for kind in ("trigger", "resolve")]
        assert (database.incidents(), database.open_incidents(), database.pages(0.0), database.pages_by_event()) == (
            [],
            [],
            [],
            {},
        )
        assert database.times_to_page(0.0) == []
        await world.pass_time(3600)
        assert len(database.fire_drills(10)) == 1


@pytest.mark.slow
async def test_a_late_drill_opens_a_ticket_until_a_drill_is_on_time(tmp_path: Path) -> None:
    """The ticket opens when the objective is missed. Undelivered messages are abandoned."""
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        world = World(database)
        await world.pass_time(59, taking=("log",))
        assert database.open_incidents() == []
        await world.pass_time(3, taking=("log",))
        (ticket,) = database.open_incidents()
        assert (ticket.severity, ticket.scope) == ("ticket", {"fire_drill": "oncall"})
        await world.pass_time(120, taking=("log",))
        assert world.last["passed"] is False
        assert "trigger" not in [one.notification.notify for one in database.waiting("oncall")]
        world.now += 7 * 86_400 - 300
        await world.pass_time(300)
        assert (world.last["passed"], database.open_incidents()) == (True, [])


@pytest.mark.slow
async def test_a_resolved_ticket_reopens_only_for_the_next_late_drill(tmp_path: Path) -> None:
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        world = World(database)
        await world.pass_time(62, taking=("log",))
        (ticket,) = database.open_incidents()
        done = RecordedAction(
            number=1, after=0, at=world.now, action=OperatorAction(kind="resolve", by="ann", object_id=ticket.id)
        )
        await world.own.commit([apply_to_stored_incident(ticket, done)])
        await world.pass_time(200, taking=("log",))
        assert database.open_incidents() == []
        world.now += 7 * 86_400 - 262
        await world.pass_time(62, taking=("log",))
        assert [one.scope for one in database.open_incidents()] == [ticket.scope]


async def test_a_real_page_takes_priority_over_a_drill(tmp_path: Path) -> None:
    """A drill waits for a real page to end, and a running drill ends when one opens."""
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        world = World(database)
        world.real()
        await world.pass_time(120)
        assert database.fire_drills() == []
        world.real("resolve")
        await world.pass_time(3)
        assert world.last["ended_at"] is None
        world.real()
        await world.pass_time(2)
        assert world.last["ended_because"] == "a_real_page_goes_first"


def test_an_acknowledgement_ends_a_drill() -> None:
    test = drill()
    assert end_drill_if_due(FireDrill(), test, (), EPOCH + 10) is None
    answered = end_drill_if_due(FireDrill(), replace(test, acknowledged_at=EPOCH + 9), (), EPOCH + 10)
    assert answered is not None
    assert answered.incident.closed_reason == "acknowledged"


def test_an_interrupted_drill_counts_as_neither_on_time_nor_late() -> None:
    test = replace(drill(), state="closed", closed_at=EPOCH + 5)
    waits = DrillDelivery(destination="oncall", delivered_at=None)
    assert in_time(FireDrill(), test, waits, EPOCH + 900) is None
    assert update_late_tickets(FireDrill(), test, [waits], [], EPOCH + 900) == []


def pending(number: int, one: Incident, at: float = EPOCH) -> PendingNotification:
    """A trigger that waits."""
    notification = Notification(incident=one, notify="trigger", n=1, destination="chat", at=at, reason="", labels={})
    return PendingNotification(number=number, created_at=at, attempts=0, next_at=0.0, notification=notification)


def test_a_drill_delays_no_real_page() -> None:
    """It uses up neither the grouping window nor the rate limit."""
    pace = Pacer(can_batch=True, group_seconds=30.0, most_per_minute=1)
    test, real = pending(1, drill()), pending(2, incident("real"))
    assert pace.choose([test, real], (), EPOCH)[0] == [(real,)]
    assert pace.choose([test], (), EPOCH)[0] == [(test,)]
    pace.record_sent((test,), EPOCH)
    assert pace.choose([test, real], {test.notification.incident.id}, EPOCH + 0.1)[0] == [(real,)]


async def ask(config: CfaConfig, path: str, **body: str) -> tuple[int, Any]:
    """One POST."""
    url = f"http://{config.host}:{config.port}/v1/{path}"
    async with aiohttp.ClientSession() as session, session.post(url, json=body) as answer:
        return answer.status, await answer.json()


@pytest.mark.slow
async def test_a_drill_can_be_started_over_http(tmp_path: Path) -> None:
    """A webhook gets it within a second. It is timed, and ends when it is acknowledged."""
    collector, receiver = FakeCollector(), Receiver()
    async with serving(collector.application()) as feed_url, serving(receiver.application()) as hook_url:
        config = config_for(tmp_path, feed_url, Destination(kind="webhook", name="oncall", url=f"{hook_url}/hook"))
        ready = asyncio.Event()
        async with running(server.run(config, ready)):
            await ready.wait()
            status, test = await ask(config, "fire-drills", by="alice")
            assert status == 201
            assert (await ask(config, "fire-drills", by="bob"))[1]["error"] == "exists"

            async def passed() -> bool:
                (found,) = (await get(config, "/v1/fire-drills"))[1]["drills"]
                return found["passed"] is True

            await eventually(passed)
            assert receiver.got[0]["commonLabels"]["test"] == "true"
            assert (await ask(config, f"incidents/{test['id']}/acknowledge", by="alice"))[0] == 200
            await eventually(lambda: [one["notify"] for one in receiver.got] == ["trigger", "update", "resolve"])
            (found,) = (await get(config, "/v1/fire-drills"))[1]["drills"]
            metrics = (await get(config, "/metrics"))[1]
    assert (found["acknowledged_by"], found["ended_because"]) == ("alice", "acknowledged")
    assert 'cfa_fire_drill_in_time{destination="oncall"} 1.0' in metrics


async def test_a_drill_is_refused_while_a_real_page_is_open(tmp_path: Path) -> None:
    """The error names the page."""
    collector = FakeCollector()
    async with serving(collector.application()) as feed_url:
        config = config_for(tmp_path, feed_url)
        ready = asyncio.Event()
        async with running(server.run(config, ready, server.Ports(evaluator_class=ScriptedEvaluator))):
            await ready.wait()
            collector.append(entry(1), entry(2, "trigger", "one"))
            await eventually((tmp_path / "pages.log").exists)
            status, refusal = await ask(config, "fire-drills", by="alice")
    assert (status, refusal["error"]) == (409, "real_page")
    assert "i-one" in refusal["detail"]
