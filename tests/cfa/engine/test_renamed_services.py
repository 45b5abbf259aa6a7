"""The alarm engine's state follows a service to its new name."""

import msgspec
import pytest

from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.silence import Mute
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.state.database import Commit, EngineDatabase
from cfa.state.renamed_rows import rename_stored_services
from cfa.uptime.record import FailingTime
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START

CHECKS = {"checks": [{"url": "http://example.org/", "name": "front"}]}
JOB = {"heartbeat": {"every": "1h", "token": "t" * 16}}


def rows(story):
    evaluator = story.evaluator
    catalogue = ServiceCatalogue(story.config.cfa.listed_services)
    board = build_board(evaluator, catalogue, evaluator.incidents(), evaluator.at)
    return {row["name"]: row for row in msgspec.to_builtins([board.row(number) for number in board.order])}


def count_requests(story, table):
    series = Series(source=Source.SERVER, host="web", zone="", operation=OperationClass.CHECK, resource=table)
    at = START + story.second
    reading = Reading(series=series, at=int(at), counts={Outcome.SUCCESS: 9, Outcome.SERVER_FAULT: 1})
    story.evaluator.step(
        FeedEntry(cursor=0, received_at=at, host="web", zone="", source=Source.SERVER, readings=(reading,))
    )


def places_of(name, stored, path=()):
    """Yield the path of each key or value that is this name, or a route of it."""
    if isinstance(stored, str):
        is_sentence = " " in stored  # sentences stay as they were written
        if stored.partition("/")[0] == name and not is_sentence:
            yield path
    elif isinstance(stored, dict | list):
        for key, value in stored.items() if isinstance(stored, dict) else enumerate(stored):
            yield from places_of(name, key, (*path, "key"))
            yield from places_of(name, value, (*path, key))


@pytest.mark.slow
def test_an_acknowledged_outage_continues_under_the_new_name():
    story = Story({"shop": CHECKS})
    story.run(10)
    story.run(20, down("shop"))
    (incident,) = story.evaluator.incidents()
    story.act("acknowledge", incident.id)
    sent, spooled = story.kinds(), story.readings(story.second, "az1", down("shop"))
    story.restart({"market": CHECKS | {"was": "shop"}})
    story.deliver("az1", spooled)
    story.second += 1
    story.run(70, down("market"))
    (same,) = story.evaluator.incidents()
    assert (same.id, same.state, same.acknowledged_by) == (incident.id, "open", "ada")
    assert (same.scope, story.kinds()) == ({"service": "market"}, sent)
    assert {name: (row["good"], row["bad"]) for name, row in rows(story).items()} == {"market": (10, 91)}
    story.run(120)
    assert story.kinds() == [*sent, "resolve"]


@pytest.mark.slow
def test_no_part_of_a_snapshot_keeps_the_former_name():
    story = Story({"shop": CHECKS | JOB | {"slow": "500ms"}, "blog": {"needs": "shop"}})
    story.maintain("shop", 5)
    for rule in (down("shop"), down(), down(), down("shop", "blog")):
        count_requests(story, "shop/cart")
        story.run(40, rule)
    count_requests(story, "shop/cart")
    assert len({path[0] for path in places_of("shop", msgspec.msgpack.decode(story.evaluator.snapshot()))}) >= 6
    story.restart({"market": CHECKS | JOB | {"was": "shop", "slow": "500ms"}, "blog": {"needs": "market"}})
    assert list(places_of("shop", msgspec.msgpack.decode(story.evaluator.snapshot()))) == []


@pytest.mark.slow
@pytest.mark.parametrize("name", ["open", "check", "az1", "page", "service"])
def test_a_former_name_that_is_also_a_word_of_the_state_changes_nothing_else(name):
    story = Story({name: CHECKS})
    story.run(10, down(name))
    before = story.evaluator.snapshot()
    story.restart({"market": CHECKS | {"was": name}})
    story.restart({name: CHECKS | {"was": "market"}})
    assert story.evaluator.snapshot() == Evaluator.restore(story.config.cfa, before).snapshot()


def test_a_former_name_added_later_merges_the_counts_and_moves_the_window():
    story = Story({"shop": {}})
    story.maintain("shop", 600)
    story.run(7)
    story.restart({"market": {}})
    story.run(5)
    for _ in range(2):
        story.restart({"market": {"was": "shop"}})
        assert (rows(story)["market"]["good"], rows(story)["market"]["state"]) == (12, "maintenance")


def test_a_stored_failing_time_gets_the_new_name_and_keeps_its_tenants(tmp_path):
    parts = {"shop": (START, START + 60)}
    failing = FailingTime(id="1", service="shop", source="servers", started_at=START, ended_at=START + 60, parts=parts)
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.apply(Commit(failing_times=(failing,)), START)
        rename_stored_services(tmp_path / "cfa.sqlite", Renames({"shop": "market"}))
        (renamed,) = database.failing_times(0)
    assert (renamed.service, renamed.parts) == ("market", parts)


def test_stored_incidents_and_actions_get_the_new_name(tmp_path):
    story = Story({"shop": CHECKS})
    story.run(10, down("shop"))
    mute = Mute(id="s", kind="silence", scope={"service": "shop"}, starts_at=0, ends_at=1, author="shop")
    action = RecordedAction(
        number=1, after=0, at=0, action=OperatorAction(kind="mute", by="a", object_id="s", mute=mute)
    )
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.apply(Commit(incidents=((START, story.evaluator.incidents()[0]),), actions=(action,)), START)
        rename_stored_services(tmp_path / "cfa.sqlite", Renames({"shop": "market"}))
        (incident,), (recorded,) = database.incidents(), database.actions_after(0)
    assert (incident.services, incident.affected[0].service) == (("market",), "market")
    assert (recorded.action.mute.scope, recorded.action.mute.author) == ({"service": "market"}, "shop")
