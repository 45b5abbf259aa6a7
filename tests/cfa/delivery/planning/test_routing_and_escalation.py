"""Fallbacks, escalation, alerts about broken destinations, routes, grouping, rate limits and the heartbeat."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cfa.config import CfaConfig
from cfa.config.destinations import Heartbeat, Route
from cfa.delivery.committing.commit import Committer
from cfa.delivery.committing.dispatch import DeliveryMonitor
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.heartbeat import HeartbeatSender as Sender
from cfa.delivery.sending.outbox import Outbox
from cfa.delivery.sending.pacing import Pacer
from cfa.delivery.sending.time_to_page import TimeToPage, summary
from cfa.detectors.rules import failing_destinations
from cfa.incidents.actions import OperatorAction, RecordedAction, apply_to_stored_incident
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Notification, PendingNotification
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.api_monitoring import TimeToPageSummary
from fivenines_core.wire.incident import BlastRadius
from tests.cfa.delivery.outbox_support import FakeDestination, ManualClock, closed, plan, put
from tests.cfa.shell_world import EPOCH, Receiver, eventually, incident, running, serving, updated


class UnavailableDestination(FakeDestination):
    """A destination that rejects everything until the test opens it."""

    def __init__(self, name: str, *, for_good: bool = False) -> None:
        super().__init__(name)
        self.open, self.for_good = False, for_good

    async def send(self, notification: Notification, now: float) -> None:
        """Reject the notification while the destination is shut."""
        if not self.open:
            raise DeliveryFailed("HTTP 503", permanent=self.for_good)
        await super().send(notification, now)


def config(*destinations: dict[str, Any], **changes: Any) -> CfaConfig:
    known = [{"kind": "webhook", "url": f"https://{one['name']}.test", **one} for one in destinations]
    return CfaConfig.model_validate({"destinations": known, **changes})


class DeliveryRig:
    """Outbox and dispatch over one store, on a clock set by hand."""

    def __init__(self, database: EngineDatabase, settings: CfaConfig, *places: FakeDestination) -> None:
        self.clock, self.database = ManualClock(), database
        self.outbox = Outbox(database, places, clock=self.clock, monotonic=self.clock, jitter=lambda: 0.0)
        self.planner = Planner(
            Routes.from_config(settings.destinations, settings.routes, settings.escalations), "local"
        )
        self.committer = Committer(database, self.planner, self.clock, self.clock)
        self.dispatch = DeliveryMonitor(settings, database, self.outbox, self.committer, clock=self.clock)

    async def pass_time(self, seconds: float, step: float = 1.0) -> None:
        """Time passes; at each step everything due is done."""
        end = self.clock.at + seconds
        while self.clock.at < end:
            self.clock.at += step
            await self.dispatch.poll()
            self.outbox.wake()
            for _ in range(6):
                await asyncio.sleep(0.001)


def received(place: FakeDestination, name: str = "i-a") -> list[str]:
    return [key.split("/")[1] for key in place.taken if key.startswith(f"{name}/")]


@pytest.mark.slow
async def test_an_undelivered_page_goes_to_the_fallback_after_the_delay(tmp_path: Path) -> None:
    """The fallback also gets the resolution, and the first destination gets both when it is back."""
    settings = config(
        {"name": "oncall", "fallback": "chat", "fallback_after_seconds": 20}, {"name": "chat", "severities": ["ticket"]}
    )
    log, oncall, chat = FakeDestination("log"), UnavailableDestination("oncall"), FakeDestination("chat")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, settings, log, oncall, chat)
        put(database, rig.planner, ("a", "trigger"))
        async with running(rig.outbox.run()):
            await rig.pass_time(18)
            assert received(chat) == []
            await rig.pass_time(4)
            assert received(chat) == ["trigger"]
            put(database, rig.planner, ("a", "resolve"))
            await rig.pass_time(2)
            assert received(chat) == ["trigger", "resolve"]
            oncall.open = True
            await rig.pass_time(120, 5)
    assert received(oncall) == received(log) == ["trigger", "resolve"]
    assert received(chat) == ["trigger", "resolve"]
    assert rig.committer.added["fallback"] == 1


async def test_a_permanent_rejection_goes_to_the_fallback_at_once(tmp_path: Path) -> None:
    """An example is a revoked key."""
    settings = config({"name": "oncall", "fallback": "chat"}, {"name": "chat", "severities": ["ticket"]})
    chat = FakeDestination("chat")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(
            database, settings, FakeDestination("log"), UnavailableDestination("oncall", for_good=True), chat
        )
        put(database, rig.planner, ("a", "trigger"))
        async with running(rig.outbox.run()):
            await rig.pass_time(3)
    assert received(chat) == ["trigger"]


async def test_a_fallback_gets_a_summary_of_a_page_that_is_already_over(tmp_path: Path) -> None:
    """The incident is over before the fallback is used: the fallback gets one summary."""
    settings = config(
        {"name": "oncall", "fallback": "chat", "fallback_after_seconds": 10}, {"name": "chat", "severities": ["ticket"]}
    )
    chat = FakeDestination("chat")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, settings, FakeDestination("log"), UnavailableDestination("oncall"), chat)
        put(database, rig.planner, ("a", "trigger"), ("a", "resolve"))
        async with running(rig.outbox.run()):
            await rig.pass_time(14)
    assert received(chat) == ["ticket"]


async def test_a_page_that_nobody_acknowledges_is_escalated_once(tmp_path: Path) -> None:
    """An acknowledged page is not escalated, and checking again adds nothing."""
    settings = config(
        {"name": "oncall"},
        {"name": "boss", "severities": ["ticket"]},
        escalations=[{"after_seconds": 300, "to": ["boss", "oncall"]}],
    )
    oncall, boss = FakeDestination("oncall"), FakeDestination("boss")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, settings, FakeDestination("log"), oncall, boss)
        put(database, rig.planner, ("a", "trigger"), ("b", "trigger"))
        taken = replace(incident("b"), acknowledged_at=EPOCH + 60)
        await rig.committer.commit([IncidentEvent(incident=taken, event="acknowledged", at=EPOCH + 60, reason="")])
        async with running(rig.outbox.run()):
            await rig.pass_time(290, 10)
            assert boss.taken == []
            await rig.pass_time(60, 10)
            assert boss.taken == ["i-a/trigger/1"]
            put(database, rig.planner, ("a", "update"), ("a", "resolve"), ("b", "resolve"))
            await rig.pass_time(5)
    assert received(boss) == ["trigger", "update", "resolve"]
    assert received(boss, "i-b") == []
    assert received(oncall) == ["trigger", "update", "resolve"]


@pytest.mark.slow
async def test_the_heartbeat_is_withheld_while_the_only_destination_is_broken(tmp_path: Path) -> None:
    oncall = UnavailableDestination("oncall")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(
            database, config({"name": "oncall", "broken_after_seconds": 30}), FakeDestination("log"), oncall
        )
        put(database, rig.planner, ("a", "trigger"))
        async with running(rig.outbox.run()):
            await rig.pass_time(36)
            assert rig.dispatch.can_reach_nobody()
            oncall.open = True
            await rig.pass_time(70)
            assert not rig.dispatch.can_reach_nobody()


@pytest.mark.slow
async def test_a_broken_destination_opens_an_incident_that_is_sent_to_the_others(tmp_path: Path) -> None:
    """It opens when a page has been undelivered for too long, and closes when the destination works."""
    settings = config({"name": "oncall", "broken_after_seconds": 30}, {"name": "chat"})
    log, oncall, chat = FakeDestination("log"), UnavailableDestination("oncall"), FakeDestination("chat")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, settings, log, oncall, chat)
        put(database, rig.planner, ("a", "trigger"))
        async with running(rig.outbox.run()):
            await rig.pass_time(28)
            assert [one.category for one in database.open_incidents()] == ["availability"]
            await rig.pass_time(8)
            (broken,) = [one for one in database.open_incidents() if one.category == "monitoring"]
            assert broken.scope == {"destination": "oncall"}
            assert "HTTP 503" in broken.summary
            assert received(chat, broken.id) == received(log, broken.id) == ["trigger"]
            row = next(one for one in rig.dispatch.view.destinations if one.name == "oncall")
            assert row.broken
            assert not rig.dispatch.can_reach_nobody()
            assert row.page_waits_seconds > 30
            oncall.open = True
            await rig.pass_time(70)
    assert received(chat, broken.id) == received(log, broken.id) == ["trigger", "resolve"]
    assert received(oncall, broken.id) == []
    assert received(oncall) == ["trigger"]


@pytest.mark.slow
async def test_a_broken_destination_resolved_by_hand_reopens_only_for_new_pages(tmp_path: Path) -> None:
    """The operator knows about the waiting page, but not about one that is rejected later."""
    settings = config({"name": "oncall", "broken_after_seconds": 30}, {"name": "chat"})
    oncall, chat = UnavailableDestination("oncall"), FakeDestination("chat")
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, settings, FakeDestination("log"), oncall, chat)
        put(database, rig.planner, ("a", "trigger"))
        async with running(rig.outbox.run()):
            await rig.pass_time(36)
            (broken,) = [one for one in database.open_incidents() if one.category == "monitoring"]
            action = RecordedAction(
                number=1,
                after=0,
                at=0.0,
                action=OperatorAction(kind="resolve", by="ann", object_id=broken.id, text="known"),
            )
            event = replace(apply_to_stored_incident(broken, action), at=rig.clock.at)
            over = replace(event.incident, closed_at=rig.clock.at)
            sent = rig.planner.plan(replace(event, incident=over))
            database.apply(
                Commit(cursor=0, received_at=0.0, incidents=((event.at, over),), notifications=sent), rig.clock.at
            )
            await rig.pass_time(60)
            assert [one for one in database.open_incidents() if one.category == "monitoring"] == []
            oncall.open = True
            await rig.pass_time(70)
            oncall.open = False
            put(database, rig.planner, ("b", "trigger"))
            database._db.execute("UPDATE outbox SET created_at = ? WHERE incident = 'i-b'", (rig.clock.at,))
            await rig.pass_time(40)
            (again,) = [one for one in database.open_incidents() if one.category == "monitoring"]
    assert again.id != broken.id
    assert received(chat, broken.id) == ["trigger", "resolve"]
    assert received(oncall, broken.id) == []


@pytest.mark.slow
async def test_fallbacks_and_escalations_are_not_duplicated_by_a_restart(tmp_path: Path) -> None:
    settings = config(
        {"name": "oncall", "fallback": "chat", "fallback_after_seconds": 5, "broken_after_seconds": 8},
        {"name": "chat", "severities": ["ticket"]},
        {"name": "boss", "severities": ["ticket"]},
        escalations=[{"after_seconds": 12, "to": ["boss"]}],
    )
    clock, chat, boss = ManualClock(), FakeDestination("chat"), FakeDestination("boss")
    for restart in range(12):
        with EngineDatabase(tmp_path / "s") as database:
            rig = DeliveryRig(database, settings, FakeDestination("log"), UnavailableDestination("oncall"), chat, boss)
            rig.clock.at = clock.at
            if restart == 0:
                put(database, rig.planner, ("a", "trigger"))
            async with running(rig.outbox.run()):
                await rig.pass_time(2)
            clock.at = rig.clock.at
    with EngineDatabase(tmp_path / "s") as database:
        assert sum(one.category == "monitoring" for one in database.incidents()) == 1
    assert received(chat) == ["trigger"]
    assert received(boss) == ["trigger"]


def routed(settings: CfaConfig, severity: Any, about: Incident) -> tuple[str, ...]:
    return Routes.from_config(settings.destinations, settings.routes).destinations_for(about, severity)


def test_routes_choose_by_severity_scope_and_table() -> None:
    """A page that matches no route goes to every destination, and the log gets everything."""
    settings = config(
        {"name": "oncall"}, {"name": "storage"}, {"name": "board", "severities": ["ticket"]},
        routes=[
            {"scope": {"zone": ["az1"]}, "to": ["oncall"]},
            {"tables": ["orders"], "to": ["storage", "board"]},
            {"severities": ["ticket"], "categories": ["durability"], "to": ["board"]},
        ],
    )  # fmt: skip
    orders = incident(scope={"region": "local"}, blast_radius=BlastRadius(resources=("orders",)))
    assert routed(settings, "page", incident()) == ("log", "oncall")
    assert routed(settings, "page", orders) == ("log", "storage")
    assert routed(settings, "ticket", orders) == ("log", "board")
    assert routed(settings, "page", incident(scope={"zone": "az9"})) == ("log", "oncall", "storage")
    assert routed(settings, "ticket", incident(scope={"zone": "az9"})) == ("log",)
    assert routed(settings, "ticket", incident(category="durability")) == ("log", "board")


@pytest.mark.parametrize(
    ("to", "paged", "ticketed"),
    [
        (["board"], ("log", "oncall"), ("log", "board")),
        (["log"], ("log",), ("log",)),  # the log accepts pages, so this is what was asked for
    ],
)
def test_a_route_to_destinations_for_tickets_does_not_swallow_pages(to, paged, ticketed) -> None:
    settings = config(
        {"name": "oncall"}, {"name": "board", "severities": ["ticket"]}, routes=[{"tables": ["shop"], "to": to}]
    )
    shop = incident(scope={"service": "shop"})
    assert routed(settings, "page", shop) == paged
    assert routed(settings, "ticket", shop) == ticketed


def test_a_loss_of_monitoring_is_sent_to_every_destination() -> None:
    """Severities and routes do not apply, because no page could be sent in that state."""
    settings = config({"name": "oncall"}, {"name": "board"}, routes=[{"scope": {"zone": ["az1"]}, "to": ["board"]}])
    blind = incident(severity="ticket", category="monitoring", finding="monitoring_blind", scope={"region": "local"})
    assert routed(settings, "ticket", blind) == ("log", "oncall", "board")


def test_every_destination_that_was_paged_gets_the_resolution() -> None:
    """When the scope grows into another route, that route is paged too."""
    routes = Routes.from_config(
        config({"name": "a"}, {"name": "b"}).destinations,
        (Route(scope={"zone": ("az1",)}, to=("a",)), Route(scope={"region": ("*",)}, to=("b",))),
    )
    planner = Planner(routes, "local")

    def planned(version: Incident) -> list[tuple[str, str]]:
        return sorted((one.destination, one.notify) for one in plan(planner, version))

    wider = updated(incident("x", scope={"region": "local"}))
    assert planned(incident("x")) == [("a", "trigger"), ("log", "trigger")]
    assert planned(wider) == [("a", "update"), ("b", "trigger"), ("log", "update")]
    assert planned(updated(wider)) == [("a", "update"), ("b", "update"), ("log", "update")]
    over = closed(replace(updated(wider), scope={"zone": "az7"}))
    assert planned(over) == [("a", "resolve"), ("b", "resolve"), ("log", "resolve")]


def waits(number: int, name: str, word: Any = "trigger", next_at: float = 0.0) -> PendingNotification:
    about = Notification(incident=incident(name), notify=word, n=1, destination="d", at=EPOCH, reason="r", labels={})
    return PendingNotification(number=number, created_at=0.0, attempts=0, next_at=next_at, notification=about)


def test_the_first_page_is_sent_at_once_and_later_ones_are_grouped() -> None:
    """A page after a quiet time is not delayed, even directly after an update."""
    pace = Pacer(can_batch=True, group_seconds=30)
    update = pace.choose([waits(1, "z", "update")], (), 95.0)[0]
    pace.record_sent(update[0], 95.0)
    first, _ = pace.choose([waits(2, "a")], (), 100.0)
    assert [[one.number for one in batch] for batch in first] == [[2]]
    pace.record_sent(first[0], 100.0)
    held, wait = pace.choose([waits(3, "b"), waits(4, "c"), waits(5, "a", "update")], (), 101.0)
    assert (held, wait) == ([], 5.0)
    together, _ = pace.choose([waits(3, "b"), waits(4, "c"), waits(5, "a", "update")], (), 130.0)
    assert [[one.number for one in batch] for batch in together] == [[3, 4, 5]]


def test_messages_over_the_rate_limit_are_sent_together_later() -> None:
    """The limit is two a minute. The rest arrives in one message, with pages first."""
    pace, sent, now = Pacer(can_batch=True, most_per_minute=2), [], 0.0
    queue = [waits(number, f"n{number}", "update" if number % 2 else "trigger") for number in range(20)]
    while queue and now < 300:
        batches, wait = pace.choose(queue, (), now)
        for batch in batches:
            pace.record_sent(batch, now)
            sent.append((now, [one.number for one in batch]))
            queue = [one for one in queue if one not in batch]
        now += max(0.1, wait)
    assert len(sent) <= 3
    assert sorted(number for _, numbers in sent for number in numbers) == list(range(20))


@pytest.mark.slow
@given(
    st.lists(
        st.tuples(st.integers(0, 5), st.sampled_from(["trigger", "update", "resolve"]), st.floats(0, 100)), max_size=30
    ),
    st.booleans(),
    st.integers(0, 20),
    st.one_of(st.none(), st.integers(1, 5)),
)
def test_pacing_loses_nothing_and_keeps_the_order_of_an_incident(
    rows: list[tuple[int, Any, float]], gathers: bool, group: int, most: int | None
) -> None:
    """For any arrival times, everything is sent once, in order, and within the rate limit."""
    pace = Pacer(can_batch=gathers, group_seconds=group if gathers else 0, most_per_minute=most)
    coming = sorted(
        ((at, waits(number, f"n{name}", word)) for number, (name, word, at) in enumerate(rows)),
        key=lambda row: row[1].number,
    )
    clock, queue, sent, messages = 0.0, [one for _, one in coming], [], []
    for _ in range(2000):
        if not queue:
            break
        heads = {}
        for one in queue:
            heads.setdefault(one.notification.incident.id, one)
        batches, wait = pace.choose(queue if pace.is_batching else list(heads.values()), (), clock)
        for batch in batches:
            pace.record_sent(batch, clock)
            messages.append(clock)
            sent += [one.number for one in batch]
            queue = [one for one in queue if one not in batch]
        clock += max(0.5, wait) if not batches else 0.0
    assert sorted(sent) == list(range(len(rows)))
    for name in {name for name, _, _ in rows}:
        mine = [number for number in sent if rows[number][0] == name]
        assert mine == sorted(mine)
    if most is not None:
        assert all(sum(at <= other < at + 60 for other in messages) <= most for at in messages)


async def test_the_heartbeat_is_withheld_while_the_engine_is_not_evaluating(tmp_path: Path) -> None:
    """A rejected heartbeat counts as failed. Alertmanager gets it as a watchdog alert."""
    receiver, alive = Receiver(), [True]
    pings: list[bytes] = []

    class Ping(Receiver):
        async def take(self, request: Any) -> Any:
            pings.append(await request.read())
            from aiohttp import web

            return web.Response(status=self.status)

    switch = Ping()
    async with serving(switch.application()) as url, serving(receiver.application()) as manager:
        (tmp_path / "url").write_text(f"{url}/ping/SECRET")
        sender = Sender(Heartbeat(url_file=tmp_path / "url"), lambda: alive[0], {"region": "local"})
        assert await sender.beat() == "sent"
        alive[0] = False
        assert await sender.beat() == "withheld"
        alive[0], switch.status = True, 500
        assert await sender.beat() == "failed"
        await sender.close()
        watchdog = Sender(
            Heartbeat(url=manager, kind="alertmanager"), lambda: True, {"region": "local"}, clock=lambda: EPOCH
        )
        assert await watchdog.beat() == "sent"
        await watchdog.close()
    assert pings == [b"", b""]
    assert sender.view().sent == 1
    (alerts,) = receiver.got
    assert alerts[0]["labels"] == {"alertname": "Watchdog", "severity": "none", "region": "local"}
    assert alerts[0]["endsAt"] > alerts[0]["startsAt"]


async def test_time_to_page_is_measured_from_the_first_failure(tmp_path: Path) -> None:
    """It is measured for each destination, and once for the first one other than the log."""
    with EngineDatabase(tmp_path / "s") as database:
        rig = DeliveryRig(database, config({"name": "hook"}), FakeDestination("log"), FakeDestination("hook"))
        put(database, rig.planner, ("a", "trigger"))
        rig.clock.at = EPOCH + 0.5  # the first failure was 1.5 s before the opening
        async with running(rig.outbox.run()):
            await eventually(lambda: not database.pending_counts())
        histograms = rig.outbox.time_to_page.histograms()
        assert set(histograms) == {"log", "hook", "first"}
        assert dict(histograms["first"][0])["2"] == 1.0
        assert histograms["first"][1] == 2.0
        assert summary(database.times_to_page(0.0)) == TimeToPageSummary(
            pages=1, p50_seconds=2.0, p95_seconds=2.0, most_seconds=2.0
        )


def test_percentiles_of_the_time_to_page_use_the_nearest_rank() -> None:
    """Without samples there are none."""
    found = summary(float(n) for n in range(1, 101))
    assert (found.p50_seconds, found.p95_seconds, found.most_seconds) == (50.0, 95.0, 100.0)
    assert summary(()).p50_seconds is None
    times = TimeToPage()
    times.observe("hook", "i", 10_000.0, first=False)
    assert times.histograms()["hook"][0][-1] == ("+Inf", 1.0)


def test_the_delivery_watchdog_ignores_the_incident_about_silent_canaries() -> None:
    """That incident belongs to the evaluator, so the watchdog neither reads nor closes it."""
    blind = Incident(
        id="i-1-region-local-monitoring",
        severity="ticket",
        scope={"region": "local"},
        category="monitoring",
        operations=(),
        side="client",
        opened_at=1.0,
        first_failure_at=1.0,
        reason="no_canary_heard",
        summary="monitoring down",
    )
    assert failing_destinations.evaluate({}, ("log",), {}, (blind,), 5.0) == []
    closed = replace(blind, closed_reason=failing_destinations.RESOLVED, closed_at=2.0)
    assert failing_destinations.resolved_by_hand((closed,)) == {}
