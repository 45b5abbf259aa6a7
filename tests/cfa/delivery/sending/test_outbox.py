"""The outbox: order per incident and destination, retries, and isolation from hanging destinations."""

import asyncio
import sqlite3
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cfa.config import Destination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending import worker
from cfa.delivery.sending.outbox import Outbox
from cfa.delivery.sending.pacing import MAX_BACKOFF_SECONDS, Pacer, retry_at
from cfa.delivery.sending.worker import RESEND_RESOLVED_SECONDS
from cfa.detectors.rules.failing_destinations import backlog_of
from cfa.incidents.incident import Incident
from cfa.incidents.notification import ABANDON_AFTER_SECONDS, Notification
from cfa.state.database import Commit, EngineDatabase
from tests.cfa.delivery.outbox_support import FakeDestination, ManualClock, closed, plan, put
from tests.cfa.shell_world import EPOCH, eventually, incident, running, updated

WEBHOOK = Destination(kind="webhook", url="https://chat.test")
MAIL = Destination(kind="smtp", smtp={"sender": "fivenines@example.org", "recipients": ["ann@example.org"]})
STORY = [("a", "trigger"), ("b", "trigger"), ("a", "update"), ("a", "resolve"), ("b", "resolve")]


async def test_each_incidents_messages_arrive_in_order_although_attempts_fail(tmp_path: Path) -> None:
    place, clock = FakeDestination("hook", refuses=4), ManualClock()
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("hook",), "local"), *STORY)
        outbox = Outbox(database, [place], clock=clock, monotonic=clock, jitter=lambda: 0.0)
        async with running(outbox.run()):
            for _ in range(5_000):
                clock.at += 1.0
                outbox.wake()
                await asyncio.sleep(0.002)
                if all(page["delivered_at"] for page in database.pages(0.0)):
                    break
        pages = database.pages(0.0)
    for name in ("a", "b"):
        received = [key.split("/")[1] for key in place.taken if key.startswith(f"i-{name}/")]
        assert received == [word for one, word in STORY if one == name]
    assert sum(page["attempts"] for page in pages) == place.attempts == 9
    assert all(page["delivered_at"] and page["last_error"] is None for page in pages)


@pytest.mark.slow
async def test_a_hanging_destination_delays_no_other(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its attempts end at their deadline."""
    monkeypatch.setattr(worker, "UNANSWERED_SECONDS", 0.05)
    hole, place = FakeDestination("hole", hangs=True), FakeDestination("log")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("log", "hole"), "local"), *STORY)
        async with running(Outbox(database, [hole, place], clock=ManualClock(), monotonic=ManualClock()).run()):
            await eventually(lambda: len(place.taken) == 5, 2)
            await eventually(lambda: any("no answer" in (page["last_error"] or "") for page in database.pages(0.0)), 5)
            assert database.pending_counts() == {"hole": 5}
    assert hole.most_at_once <= worker.MAX_IN_FLIGHT


async def test_an_exception_in_a_destination_is_a_failed_delivery(tmp_path: Path) -> None:
    """It is recorded as the attempt's error, and the outbox continues."""

    class Broken(FakeDestination):
        async def send(self, notification: Notification, now: float) -> None:
            """Fails in its own way."""
            raise ZeroDivisionError("oh")

    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("log",), "local"), ("a", "trigger"))
        async with running(Outbox(database, [Broken("log")]).run()) as task:
            await eventually(lambda: database.pages(0.0)[0]["last_error"] == "ZeroDivisionError: oh")
            assert not task.done()


async def test_open_incidents_are_refreshed_until_they_end(tmp_path: Path) -> None:
    """A destination whose alerts expire also gets the resolution repeatedly, for a quarter of an hour."""
    place, clock = FakeDestination("am", refresh_seconds=60.0), ManualClock()
    planner = Planner(("am",), "local")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, planner, ("a", "trigger"))
        outbox = Outbox(database, [place], clock=clock, monotonic=clock)
        async with running(outbox.run()):
            await eventually(lambda: outbox.outcomes.get(("am", "delivered")) == 1)
            for _ in range(3):
                before = len(place.taken)
                clock.at += 61.0
                outbox.wake()
                await eventually(_more_than(place, before))
            await database.run(put, database, planner, ("a", "resolve"))
            outbox.wake()
            await eventually(lambda: outbox.outcomes["am", "delivered"] == 2)
            clock.at += 300.0
            outbox.wake()
            await eventually(lambda: place.taken[-2] == "i-a/resolve/1")
            clock.at += RESEND_RESOLVED_SECONDS
            await database.run(put, database, planner, ("b", "trigger"))
            outbox.wake()
            await eventually(lambda: place.taken[-1] == "i-b/trigger/1")
    assert place.taken == ["i-a/trigger/1"] * 4 + ["i-a/resolve/1"] * 2 + ["i-b/trigger/1"]


async def test_a_slow_receiver_gets_a_page_once_and_delays_no_other_page(tmp_path: Path, monkeypatch: Any) -> None:
    """Until it responds, the page is neither sent again nor counted as delivered."""
    monkeypatch.setattr(worker, "UNANSWERED_SECONDS", 0.02)

    class Slow(FakeDestination):
        answers = asyncio.Event()

        async def send(self, notification: Notification, now: float) -> None:
            """Has it at once, and says so late."""
            self.taken.append(notification.key)
            if notification.incident.id == "i-a":
                await self.answers.wait()

        async def send_together(self, notifications: Sequence[Notification], now: float) -> None:
            """Never needed here."""

    place, planner = Slow("chat"), Planner(("chat",), "local")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, planner, ("a", "trigger"), ("b", "trigger"))
        paces = {"chat": Pacer(can_batch=True, most_per_minute=9)}
        async with running(Outbox(database, [place], paces=paces, clock=ManualClock(), monotonic=ManualClock()).run()):
            await eventually(lambda: place.taken == ["i-a/trigger/1", "i-b/trigger/1"])
            assert backlog_of(WEBHOOK, database.waiting("chat"), 0.0).error == "no answer yet"
            place.answers.set()
            await eventually(lambda: not database.pending_counts())
        assert [page["attempts"] for page in database.pages(0.0)] == [1, 1]
    assert len(place.taken) == 2


async def test_the_part_of_a_batch_that_arrived_is_not_sent_again(tmp_path: Path) -> None:
    class Halfway(FakeDestination):
        async def send_together(self, notifications: Sequence[Notification], now: float) -> None:
            self.taken.append(notifications[0].key)
            failure = DeliveryFailed("HTTP 429")
            failure.accepted = frozenset(self.taken)
            raise failure

    place, clock = Halfway("chat"), ManualClock()
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("chat",), "local"), ("a", "trigger"), ("b", "trigger"))
        outbox = Outbox(
            database, [place], paces={"chat": Pacer(can_batch=True, group_seconds=5)}, clock=clock, monotonic=clock
        )
        async with running(outbox.run()):
            await eventually(lambda: outbox.outcomes["chat", "failed"])
            assert database.pending_counts() == {"chat": 1}
            clock.at += 10
            outbox.wake()
            await eventually(lambda: not database.pending_counts())
    assert place.taken == ["i-a/trigger/1", "i-b/trigger/1"]


async def test_losing_the_lease_cancels_deliveries_in_flight(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The other engine sends from then on, so a hanging attempt must end before its timeout."""
    monkeypatch.setattr(worker, "UNANSWERED_SECONDS", 0.02)
    place, left = FakeDestination("hook", hangs=True), [9.0]
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("hook",), "local"), ("a", "trigger"))
        async with running(Outbox(database, [place], permit=lambda: left[0]).run()):
            await eventually(lambda: place.at_once == 1)
            left[0] = 0.0
            await eventually(lambda: place.at_once == 0)


async def test_retry_after_delays_all_pages_to_that_destination(tmp_path: Path) -> None:
    """One page gets a delay of 90 s, and another incident's page waits as long."""

    class Busy(FakeDestination):
        async def send(self, notification: Notification, now: float) -> None:
            """Wants to be left alone, once."""
            self.attempts += 1
            if self.attempts == 1:
                raise DeliveryFailed("HTTP 429", wait_seconds=90.0)
            self.taken.append(notification.key)

    place, clock, planner = Busy("hook"), ManualClock(), Planner(("hook", "log"), "local")
    log = FakeDestination("log")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, planner, ("a", "trigger"))
        outbox = Outbox(database, [place, log], clock=clock, monotonic=clock)
        async with running(outbox.run()):
            await eventually(lambda: "HTTP 429" in {page["last_error"] for page in database.pages(0.0)})
            clock.at += 80.0
            await database.run(put, database, planner, ("b", "trigger"))
            outbox.wake()
            await eventually(lambda: len(log.taken) == 2)
            assert place.attempts == 1
            clock.at += 11.0
            outbox.wake()
            await eventually(lambda: sorted(place.taken) == ["i-a/trigger/1", "i-b/trigger/1"])


async def test_after_a_partial_delivery_only_the_remaining_recipients_are_retried(tmp_path: Path) -> None:
    """This also holds after a restart, and the destination does not count as broken."""

    class PartlyFailing(FakeDestination):
        async def send(self, notification: Notification, now: float) -> None:
            """Reaches ann at first, then whoever is left."""
            self.taken.append(",".join(notification.only))
            if not notification.only:
                raise DeliveryFailed("450 for ben", only=("ben",))

    place, clock = PartlyFailing("mail"), ManualClock()
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("mail",), "local"), ("a", "trigger"))
        outbox = Outbox(database, [place], clock=clock, monotonic=clock)
        async with running(outbox.run()):
            await eventually(lambda: outbox.remarks == {"mail": "450 for ben"})
            await eventually(lambda: database.waiting("mail")[0].attempts == 1)
        assert backlog_of(MAIL, database.waiting("mail"), 0.0) is None
    clock.at += 60.0
    with EngineDatabase(tmp_path / "s") as database:
        async with running(Outbox(database, [place], clock=clock, monotonic=clock).run()):
            await eventually(lambda: not database.pending_counts())
    assert place.taken == ["", "ben"]


@pytest.mark.slow
async def test_a_full_disk_repeats_no_page(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A delivered page is marked as soon as there is room, and is not sent again meanwhile."""
    place, tries = FakeDestination("hook"), []
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("hook",), "local"), ("a", "trigger"))
        mark = database.mark_delivered

        def full_at_first(*given: Any) -> None:
            tries.append(given)
            if len(tries) == 1:
                raise sqlite3.OperationalError("database or disk is full")
            mark(*given)

        monkeypatch.setattr(database, "mark_delivered", full_at_first)
        async with running(Outbox(database, [place]).run()):
            await eventually(lambda: not database.pending_counts())
    assert (place.taken, len(tries)) == (["i-a/trigger/1"], 2)


async def test_notifications_of_older_releases_are_delivered(tmp_path: Path) -> None:
    """They do not list their remaining recipients, so they go to all."""
    place = FakeDestination("hook")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("hook",), "local"), ("a", "trigger"))
        database._db.execute("UPDATE outbox SET body = CAST(json_remove(CAST(body AS TEXT), '$.only') AS BLOB)")
        async with running(Outbox(database, [place]).run()):
            await eventually(lambda: place.taken == ["i-a/trigger/1"])


def _more_than(place: FakeDestination, number: int) -> Callable[[], bool]:
    return lambda: len(place.taken) > number


async def test_a_notification_is_abandoned_after_a_day_of_failures(tmp_path: Path) -> None:
    """This is reported, and the next one is sent."""
    place, clock = FakeDestination("hook", refuses=1), ManualClock()
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("hook",), "local"), ("a", "trigger"), ("a", "resolve"))
        clock.at += ABANDON_AFTER_SECONDS + 1
        async with running(Outbox(database, [place], clock=clock, monotonic=clock).run()):
            await eventually(lambda: place.taken == ["i-a/resolve/1"])
        assert [page["abandoned"] for page in database.pages(0.0)] == [False, True]


async def test_notifications_for_a_removed_destination_are_abandoned(tmp_path: Path) -> None:
    with EngineDatabase(tmp_path / "s") as database:
        put(database, Planner(("old",), "local"), ("a", "trigger"))
        async with running(Outbox(database, [FakeDestination("log")]).run()):
            await eventually(lambda: not database.pending_counts())
        assert database.pages(0.0)[0]["last_error"] == "no longer configured"


def restored_planner(database: EngineDatabase, routes: Routes | tuple[str, ...]) -> Planner:
    """A planner that knows of the incident ``a`` only what is stored."""
    planner = Planner(routes, "local")
    sent = database.latest_notifications("i-a", list(planner.routes.aliases))
    planner.recall(database.incident("i-a"), sent, database.notification_counts("i-a"), EPOCH)
    return planner


def accepting(**severities: str) -> Routes:
    """Routes to webhooks that each accept one severity."""
    return Routes(
        {
            name: Destination(kind="webhook", url=f"https://{name}.test", severities=(severity,))
            for name, severity in severities.items()
        }
    )


def ticket(**changes: Any) -> Incident:
    """The incident ``a`` as a ticket."""
    return incident("a", severity="ticket", paged_at=None, **changes)


def test_planning_the_same_change_again_gives_the_same_notification_ids(tmp_path: Path) -> None:
    planner = Planner(("log", "hook"), "local")
    with EngineDatabase(tmp_path / "s") as database:
        put(database, planner, ("a", "trigger"), ("a", "update"))
        again = updated(database.incident("i-a"))
        first = plan(planner, again)
        assert plan(restored_planner(database, ("log", "hook")), again) == first
    assert {(one.n, one.destination) for one in first} == {(2, "log"), (2, "hook")}


def test_labels_stay_as_in_the_first_message() -> None:
    """A scope that is refined after the trigger does not make another alert of the same incident."""
    planner = Planner(("am",), "local")
    (trigger,) = plan(planner, incident("a"))
    (resolve,) = plan(planner, closed(incident("a", scope={"zone": "az1", "endpoint": "fips"})))
    assert trigger.labels == resolve.labels
    assert set(trigger.labels) == {"alertname", "severity", "region", "zone", "operations", "side", "incident"}


def test_a_ticket_keeps_its_labels(tmp_path: Path) -> None:
    """Its scope and operations change, and the engine restarts: the end has the labels of the beginning."""
    routes = accepting(am="ticket")
    (begin,) = plan(Planner(routes, "local"), ticket())
    with EngineDatabase(tmp_path / "s") as database:
        database.apply(Commit(incidents=((EPOCH, ticket()),), notifications=(begin,)), EPOCH)
        (end,) = plan(
            restored_planner(database, routes), closed(ticket(scope={"region": "local"}, operations=("read",)))
        )
    assert (begin.labels, begin.is_end, end.is_end) == (end.labels, False, True)
    assert end.key == "i-a/ticket/2"


def test_a_ticket_that_became_a_muted_page_ends_only_where_the_ticket_was_sent() -> None:
    """Nobody was paged, so there is no resolve."""
    planner, muted = Planner(accepting(board="ticket", oncall="page"), "local"), incident("a", muted_by=("s-1",))
    plan(planner, ticket())
    assert plan(planner, muted) == ()
    (end,) = plan(planner, closed(muted))
    assert (end.destination, end.is_end) == ("board", True)


@pytest.mark.parametrize("version", [ticket(), incident("a")])
def test_a_destination_that_got_no_message_gets_no_resolution(version: Incident) -> None:
    assert plan(Planner(("log",), "local"), closed(version)) == ()


def test_only_pages_wake_people() -> None:
    """A ticket is written to the log when it opens and closes. A watch is not sent at all."""
    planner = Planner(("log", "hook"), "local")

    def planned(version: Incident) -> list[tuple[str, str]]:
        return [(one.destination, one.notify) for one in plan(planner, version)]

    assert planned(ticket()) == [("log", "ticket")]
    assert planned(updated(ticket())) == planned(incident("b", severity="watch", paged_at=None)) == []
    assert planned(closed(ticket())) == [("log", "ticket")]


def test_an_incident_that_comes_back_pages_again() -> None:
    """The trigger after a resolve has a new number, so the outbox does not treat it as a duplicate."""
    planner, page = Planner(("log",), "local"), incident("a")
    keys = [one.key for version in (page, closed(page), page) for one in plan(planner, version)]
    assert keys == ["i-a/trigger/1", "i-a/resolve/1", "i-a/trigger/2"]


def test_a_ticket_after_the_end_of_a_page_is_not_a_duplicate() -> None:
    """A destination for tickets only got the end as a ticket, so the next one needs another number."""
    planner = Planner(accepting(board="ticket"), "local")

    def planned_kinds(version: Incident) -> list[str]:
        return [notification.key for notification in plan(planner, version)]

    assert planned_kinds(ticket()) == ["i-a/ticket/1"]
    assert planned_kinds(incident("a")) == []
    assert planned_kinds(closed(incident("a"))) == ["i-a/ticket/2"]
    assert planned_kinds(ticket()) == ["i-a/ticket/3"]


@pytest.mark.slow
@given(st.integers(1, 10_000), st.floats(0, 1, exclude_max=True))
def test_retries_back_off_within_their_bounds(attempts: int, jitter: float) -> None:
    """Every wait is between a quarter of a second and a minute, and jitter never more than halves it."""
    wait = retry_at(attempts=attempts, now=0.0, jitter=jitter)
    assert 0.25 <= wait <= MAX_BACKOFF_SECONDS
    earliest: Callable[[int], float] = lambda n: retry_at(attempts=n, now=0.0, jitter=0.0)  # noqa: E731
    assert earliest(attempts) / 2 <= wait <= earliest(attempts) <= earliest(attempts + 1)
