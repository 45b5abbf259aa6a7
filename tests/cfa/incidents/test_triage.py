"""Silences, maintenance and acknowledgements: muting, deferred pages and replay."""

import asyncio
import random
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs
from prometheus_client import CollectorRegistry

from cfa.api.metrics import CfaMetrics
from cfa.api.routes import Api
from cfa.config import CfaConfig
from cfa.config.policy import KEEP_CLOSED_SECONDS, KINDS, NORMAL_THRESHOLDS, REDUCED_REDUNDANCY_THRESHOLDS
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.engine.operator_actions import ActionQueue
from cfa.incidents.actions import OperatorAction, RecordedAction, validate_action, validate_fields
from cfa.incidents.evidence import Evidence
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import append_event
from cfa.incidents.silence import Mute, expand_scope, validate_mute
from cfa.incidents.triage import Triage
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.incident import Episode
from fivenines_core.wire.incident_id import incident_id
from fivenines_core.wire.series import FeedEntry
from tests.cfa.incidents.empty_feed import EmptyFeed
from tests.cfa.on_call import OnCall, older_message
from tests.cfa.shell_world import EPOCH, incident
from tests.cfa.world import START, World, path_errors, router_errors

ZONES_OF = {"az1-router-1": "az1", "az2-node-1": "az2", "az1-canary-1": "az1"}


def place(scope: Any) -> dict[str, str]:
    return expand_scope(scope, "local", ZONES_OF)


def mute(scope: dict[str, str], **changes: Any) -> Mute:
    known: dict[str, Any] = {
        "id": "s-1",
        "kind": "silence",
        "starts_at": EPOCH,
        "ends_at": EPOCH + 100,
        "author": "ann",
    }
    return Mute(scope=scope, **{**known, **changes})


@pytest.mark.parametrize(
    ("muted", "scope", "explained"),
    [
        ({"zone": "az1"}, {"zone": "az1"}, True),
        ({"zone": "az1"}, {"zone": "az1", "endpoint": "fips"}, True),
        ({"zone": "az1"}, {"router": "az1-router-1"}, True),
        ({"zone": "az1"}, {"observer": "az1-canary-1"}, True),
        ({"zone": "az1"}, {"observer_zone": "az1"}, True),
        ({"zone": "az1"}, {"region": "local"}, False),
        ({"zone": "az1"}, {"endpoint": "fips"}, False),
        ({"zone": "az1"}, {"node": "az2-node-1"}, False),
        ({"zone": "az1"}, {"node": "unheard-of"}, False),
        ({"zone": "az1", "endpoint": "fips"}, {"zone": "az1"}, False),
        ({"table": "orders-*"}, {"table": "orders-eu", "partition": "p1"}, True),
        ({"table": "orders", "partition": "p1"}, {"table": "orders"}, False),
        ({"region": "local"}, {"router": "az1-router-1"}, True),
    ],
)
def test_a_mute_covers_only_scopes_wholly_inside_it(
    muted: dict[str, str], scope: dict[str, str], explained: bool
) -> None:
    """zone=az1 explains the zone, an endpoint in it and its router, never the region or an endpoint everywhere."""
    assert mute(muted).applies_to("page", ("read", "write"), place(scope)) is explained


def test_a_mute_of_writes_or_of_tickets_covers_nothing_more() -> None:
    one = incident(operations=("write",), severity="ticket")
    narrow = mute({"zone": "az1"}, operations=("write",), severity="ticket")
    assert narrow.applies_to(one.severity, one.operations, place(one.scope))
    assert not narrow.applies_to(one.severity, ("read", "write"), place(one.scope))
    assert not narrow.applies_to("page", one.operations, place(one.scope))


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"scope": {"zones": "az1"}}, "no scope has this key"),
        ({"scope": {"partition": "p1"}}, "with its table"),
        ({"scope": {"table": "t"}, "kind": "maintenance"}, "maintenance is of a service, zone, router or node"),
        ({"ends_at": EPOCH}, "over already"),
        ({"ends_at": EPOCH + 31 * 86_400}, "at most 30 days"),
        ({"starts_at": EPOCH + 91 * 86_400, "ends_at": EPOCH + 92 * 86_400}, "90 days ahead"),
        ({"operations": ("scan",)}, "operations are read and write"),
    ],
)
def test_an_invalid_mute_is_rejected_with_the_reason(changes: dict[str, Any], problem: str) -> None:
    """The cases are unknown keys, no end, and too long a duration."""
    assert problem in str(validate_mute(replace(mute({"zone": "az1"}), **changes), EPOCH))


EARLIER = (
    Episode(opened_at=EPOCH, first_failure_at=EPOCH, paged_at=EPOCH, closed_at=EPOCH + 3, closed_reason="recovered"),
)


def event(name: str, at: float, **changes: Any) -> IncidentEvent:
    one = incident(at=EPOCH, **({"closed_at": EPOCH + at} if name == "closed" else {}), **changes)
    if name == "paged":
        return append_event(one, "paged", EPOCH + at, "r")
    return IncidentEvent(incident=one, event=name, at=EPOCH + at, reason="r")  # type: ignore[arg-type]


class TriageRig:
    """Triage, and a destination behind it. ``latest`` has the events of the latest step."""

    def __init__(self, *mutes: Mute) -> None:
        self.triage, self._on_call = Triage(Evidence(place)), OnCall()
        self.triage.mutes = {one.id: one for one in mutes}

    def step(self, at: float, *events: IncidentEvent) -> list[tuple[str, str | None]]:
        """Return the events that leave triage at this second, each with the kind of its message."""
        return self.deliver(self.triage.process_events(events) + self.triage.review_all(EPOCH + at))

    def deliver(self, events: Iterable[IncidentEvent]) -> list[tuple[str, str | None]]:
        """Pass events to the destination, and return each with the kind of its message."""
        self.latest = list(events)
        return [(one.event, self._on_call.kind(one)) for one in self.latest]


def test_a_muted_page_is_sent_when_the_silence_ends() -> None:
    """Its resolution is sent too."""
    one = TriageRig(mute({"zone": "az1"}))
    assert one.step(2, event("paged", 1), event("updated", 2)) == [
        ("muted", None),
        ("updated", None),
    ]
    assert one.triage.view(incident()).paged_at is None
    assert one.step(99) == []
    owed = one.step(100)
    assert owed == [("paged", "trigger")]
    assert (one.latest[0].reason, one.latest[0].incident.paged_at) == ("silence_ended", EPOCH + 100)
    assert one.step(101, event("closed", 101, state="closed")) == [("closed", "resolve")]


def test_an_incident_that_ends_within_its_silence_sends_nothing() -> None:
    one = TriageRig(mute({"zone": "az1"}))
    one.step(1, event("paged", 1))
    assert one.step(9, event("closed", 9, state="closed")) == [("closed", None)]
    assert one.step(200) == []


def test_an_incident_that_outgrows_its_silence_pages_at_once() -> None:
    """The change that makes it broader sends the page, once."""
    one = TriageRig(mute({"zone": "az1"}))
    one.step(1, event("paged", 1))
    grown = one.step(5, event("updated", 5, scope={"region": "local"}))
    assert grown == [("updated", "trigger"), ("paged", None)]
    assert one.latest[-1].reason == "broader_than_silence"


def test_whoever_was_paged_gets_the_resolution_despite_a_later_silence() -> None:
    """A silence made after the page mutes updates, not the resolve."""
    one = TriageRig()
    one.step(1, event("paged", 1))
    assert one.step(2, event("updated", 2)) == [("updated", "update")]
    one.triage.mutes["s-1"] = mute({"zone": "az1"})
    assert one.step(2) == [("muted", None)]
    assert one.step(3, event("updated", 3)) == [("updated", None)]
    assert one.step(9, event("closed", 9, state="closed")) == [("closed", "resolve")]


def test_an_acknowledgement_stays_until_the_next_page() -> None:
    """A reopened incident must be acknowledged again."""
    one = TriageRig()
    one.step(1, event("paged", 1))
    took = one.triage.apply_action(
        OperatorAction(kind="acknowledge", by="bob", object_id="i-one", text="mine"), EPOCH + 2
    )
    assert one.deliver(took) == [("acknowledged", "update")]
    assert took[0].incident.acknowledged_by == "bob"
    assert took[0].incident.timeline[-1].note == "mine"
    one.step(4, event("closed", 3, state="closed"), event("reopened", 4, paged_at=None, earlier=EARLIER))
    again = one.step(4, event("paged", 4, earlier=EARLIER))
    assert (again, one.latest[0].incident.acknowledged_by) == ([("paged", "trigger")], None)


def test_maintenance_of_a_zone_makes_only_other_zones_page_faster() -> None:
    """The same evidence is still required."""
    one = TriageRig(mute({"zone": "az1"}, kind="maintenance"))
    assert one.triage.is_redundancy_reduced({"zone": "az2"}, EPOCH + 1)
    assert not one.triage.is_redundancy_reduced({"router": "az1-router-1"}, EPOCH + 1)
    assert not one.triage.is_redundancy_reduced({"zone": "az2"}, EPOCH + 100)
    for kind in KINDS.values():
        assert REDUCED_REDUNDANCY_THRESHOLDS.sustained(kind, 1e-4) <= NORMAL_THRESHOLDS.sustained(kind, 1e-4)
    assert REDUCED_REDUNDANCY_THRESHOLDS.share < NORMAL_THRESHOLDS.share
    assert not hasattr(REDUCED_REDUNDANCY_THRESHOLDS, "log_threshold")


def test_rejected_actions_have_an_error_code_and_a_remedy() -> None:
    known = {"i-one": incident(), "i-old": incident("old", state="closed", closed_reason="recovered")}
    mutes = {"s-1": mute({"zone": "az1"})}

    def reason(**action: Any) -> str | None:
        found = validate_action(
            OperatorAction(**{"by": "bob", "object_id": "i-one", **action}), EPOCH + 1, known, mutes
        )
        return found and found.reason

    assert reason(kind="acknowledge") is None
    assert reason(kind="acknowledge", object_id="i-none") == "unknown_incident"
    assert reason(kind="resolve", object_id="i-old") == "not_open"
    assert reason(kind="note", object_id="i-old", text="root cause: x") is None
    assert reason(kind="note") == "bad_value"
    assert reason(kind="note", text="a\x00b") is None
    assert reason(kind="note", by="a\x00b", text="x") == "bad_value"
    assert reason(kind="acknowledge", by=" ") == "bad_value"
    assert reason(kind="expire", object_id="s-9") == "unknown_silence"
    assert reason(kind="mute", object_id="s-1", mute=mute({"zone": "az1"})) == "exists"
    assert validate_fields(OperatorAction(kind="note", by="bob", object_id="i", text="x" * 3000), EPOCH) is not None


# --- replay ----------------------------------------------------------------------------------------------------------------


@cache
def feed() -> tuple[FeedEntry, ...]:
    """A router fails, is well, fails again within a minute; then an endpoint in one zone."""
    world = World()
    router_errors(world, 8, 8, "az1-router-1")
    router_errors(world, 32, 6, "az1-router-1")
    path_errors(world, 45, 8, "az2", "fips")
    return tuple(world.run(68))


def script(seed: int) -> list[tuple[int, OperatorAction]]:
    """Actions, each after the entry at an index."""
    rng, entries = random.Random(seed), feed()
    first = incident_id(START + 10, {"router": "az1-router-1"})
    actions = [
        OperatorAction(kind="mute", by="ann", object_id="s-1", mute=mute({"zone": "az1"}, starts_at=START, ends_at=START + rng.uniform(9, 40))),
        OperatorAction(kind="mute", by="ann", object_id="m-1", mute=mute({"zone": "az1"}, id="m-1", kind="maintenance", starts_at=START, ends_at=START + 60)),
        OperatorAction(kind="expire", by="ann", object_id="s-1"),
        OperatorAction(kind="acknowledge", by="bob", object_id=first),
        OperatorAction(kind="note", by="bob", object_id=first, text="hm"),
        OperatorAction(kind="resolve", by="bob", object_id=first),
    ]  # fmt: skip
    places = sorted(rng.randrange(len(entries)) for _ in actions)
    return list(zip(places, actions, strict=True))


def run_with_kills(kills: list[tuple[int, int]], seed: int) -> list[Any]:
    """All events of the feed with the script's actions; killed at (entry, how many snapshots to go back)."""
    entries, todo = feed(), script(seed)
    journal: list[RecordedAction] = []
    evaluator, events, index = Evaluator(CfaConfig()), {}, 0
    snapshots = [(0, evaluator.snapshot())]
    kills = sorted(kills)
    reached = 0
    while index < len(entries):
        if kills and index >= kills[0][0]:
            _, back = kills.pop(0)
            index, data = snapshots[max(0, len(snapshots) - 1 - back)]
            evaluator = Evaluator.restore(CfaConfig(), data)
        acting = ActionQueue(evaluator)
        acting.load_for_replay([one for one in journal if one.number > evaluator.triage.applied])
        stop = min(kills[0][0] if kills else len(entries), len(entries))
        while index < stop or (not kills and index < len(entries)):
            entry = entries[index]
            acting.replay(entry.cursor)
            while todo and todo[0][0] <= index and index >= reached:
                at = evaluator.at
                _, action = todo.pop(0)
                if evaluator.check_action(action, at) is None:
                    recorded, more = acting.perform(action, after=entry.cursor - 1, at=at)
                    journal.append(recorded)
                    events[index, 0, recorded.number] = more
            found = evaluator.step(entry)
            assert events.setdefault((index, 1, 0), found) == found
            index += 1
            reached = max(reached, index)
            if index % 97 == 0:
                snapshots.append((index, evaluator.snapshot()))
        snapshots = [one for one in snapshots if one[0] <= index]
        if kills and index >= len(entries):
            break
    return [one for key in sorted(events) for one in events[key]]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_entries_and_actions_replayed_from_any_snapshot_give_the_same_events(seed: int) -> None:
    """The engine is killed twice at any point, and restored from any older snapshot."""
    rng = random.Random(seed)
    baseline = run_with_kills([], seed)
    torn = run_with_kills([(rng.randrange(100, len(feed())), rng.randrange(3)) for _ in range(2)], seed)
    assert torn == baseline
    assert {"opened", "closed"} <= {one.event for one in baseline}


async def test_an_action_is_durable_once_it_is_confirmed(tmp_path: Path) -> None:
    """The engine is killed directly after its response.

    After the restart it has the silence, and rejects a duplicate.
    """
    wanted = OperatorAction(
        kind="mute", by="ann", object_id="s-1", mute=mute({"zone": "az1"}, starts_at=0.0, ends_at=4e9)
    )
    wanted = structs.replace(wanted, mute=replace(wanted.mute, starts_at=4e9 - 60))  # type: ignore[type-var]
    with EngineDatabase(tmp_path / "s") as database:
        engine = await Engine.open(CfaConfig(), database, EmptyFeed(), Evaluator, ("log",), clock=lambda: 4e9 - 100)
        engine.saver.is_snapshot_due = lambda: False  # type: ignore[method-assign]
        task = asyncio.ensure_future(engine.run())
        assert isinstance(await engine.act(wanted), RecordedAction)
        engine.saver.has_unsaved_events = True  # no farewell: it is killed
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
    with EngineDatabase(tmp_path / "s") as database:
        engine = await Engine.open(CfaConfig(), database, EmptyFeed(), Evaluator, ("log",), clock=lambda: 4e9 - 100)
        task = asyncio.ensure_future(engine.run())
        again = await engine.act(wanted)
        assert getattr(again, "reason", None) == "exists"
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task


async def test_incidents_from_outside_the_evaluator_accept_actions_too(tmp_path: Path) -> None:
    """One about a broken destination is changed in the store. One about a table is journaled for the bulk runner."""
    path = incident("pager", category="monitoring", scope={"destination": "oncall"}, side="server")
    table, over = incident("table", scope={"table": "orders"}), incident("over", state="closed", closed_at=EPOCH + 9)
    with EngineDatabase(tmp_path / "s") as database:
        kept = tuple((EPOCH, one) for one in (path, table, over, incident("nobodys")))
        database.apply(
            Commit(cursor=0, received_at=0.0, incidents=kept, notifications=(older_message(path, "log"),)), EPOCH
        )
        engine = await Engine.open(
            CfaConfig(), database, EmptyFeed(), Evaluator, ("log", "oncall"), clock=lambda: 4e9 - 100
        )
        woken: list[int] = []

        async def acted() -> None:
            woken.append(len(database.actions_after(0)))

        engine.counter_pipeline = SimpleNamespace(
            open_incidents=lambda: [table], apply_actions=acted, is_quiet=lambda _: False
        )
        task = asyncio.ensure_future(engine.run())

        async def act(kind: Any, subject: str, text: str = "") -> str | None:
            found = await engine.act(OperatorAction(kind=kind, by="ann", object_id=subject, text=text))
            return getattr(found, "reason", None)

        assert await act("acknowledge", "i-table") is None
        assert database.incident("i-table") == table
        assert [await act(kind, "i-pager", "x") for kind in ("acknowledge", "note", "resolve", "resolve")] == [
            None,
            None,
            None,
            "not_open",
        ]
        found = database.incident("i-pager")
        assert found is not None
        assert (found.state, found.closed_reason, found.acknowledged_by) == ("closed", "resolved_by_hand", "ann")
        assert [(e.event, e.by) for e in found.timeline[1:]] == [
            ("acknowledged", "ann"),
            ("noted", "ann"),
            ("closed", "ann"),
        ]
        assert [(one["event"], one["destination"]) for one in database.pages(0.0)] == [
            ("resolve", "log"),
            ("update", "log"),
            ("trigger", "log"),
        ]
        assert await act("acknowledge", "i-over") == "not_open"
        assert await act("resolve", "i-nobodys") == "catching_up"
        assert woken == [1, 2, 3, 4]
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task


async def test_the_status_counts_open_incidents_of_tables(tmp_path: Path) -> None:
    with EngineDatabase(tmp_path / "s") as database:
        engine = await Engine.open(CfaConfig(), database, EmptyFeed(), Evaluator, ("log",), clock=lambda: 4e9 - 100)
        engine.counter_pipeline = SimpleNamespace(open_incidents=lambda: [incident("table", scope={"table": "orders"})])
        registry = CollectorRegistry()
        outbox = Outbox(database, ())
        api = Api(engine, database, CfaMetrics(engine, outbox), registry)
        assert api.current_status().incidents_open == 1


@pytest.mark.slow
@given(st.text(max_size=20), st.text(max_size=20))
def test_any_text_is_either_rejected_or_stored_unchanged(by: str, text: str) -> None:
    """A note has a text, and an author whose name can be printed."""
    action = OperatorAction(kind="note", by=by, object_id="i-one", text=text)
    if validate_fields(action, EPOCH) is None:
        assert by.strip()
        assert text.strip()
        assert by.replace("\n", " ").isprintable()


@pytest.mark.slow
@pytest.mark.parametrize("share", ["1", "0.3"])
def test_a_failure_elsewhere_pages_faster_during_maintenance(share: str) -> None:
    """A router of az2 fails wholly, or three times in ten, while az1 is under maintenance."""
    after = {}
    for window in (True, False):
        world = World()
        router_errors(world, 10, 40, "az2-router-1", share)
        evaluator = Evaluator(CfaConfig())
        if window:
            evaluator.triage.mutes["m-1"] = mute(
                {"zone": "az1"}, kind="maintenance", starts_at=START, ends_at=START + 90
            )
        events = (one for entry in world.run(30) for one in evaluator.step(entry))
        after[window] = next(one.at for one in events if one.event == "paged")
    assert after[True] < after[False]


def test_a_forgotten_incident_no_longer_counts_as_a_failure_of_a_needed_service() -> None:
    """A restarted engine would not know it either."""
    rig = TriageRig()
    rig.step(0, event("opened", 0, scope={"service": "backup"}))
    rig.step(10, event("closed", 10, scope={"service": "backup"}))
    assert rig.triage.needs.results_of("backup").failures
    rig.step(10 + KEEP_CLOSED_SECONDS)
    assert not rig.triage.needs.results_of("backup").failures
