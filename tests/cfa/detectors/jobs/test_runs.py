"""Runs that overlap, hang, or span a restart. The job's grace is an hour, and each story begins at hour 10."""

import msgspec
import pytest

from cfa.migrations.database.evaluator import upgrade_jobs
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.ping import MAX_RUNS
from tests.cfa.detectors.jobs.story import DAILY, DAY, FIRST, HOUR, NIGHTLY, SECOND, after_first_run
from tests.cfa.engine.stored_snapshots import restore_old

RELEASED_STATE = b"""
{"counted_from":1764036000.0, "pings":3, "last_ping_at":1764039600.0, "last_success_at":1764036000.0,
"last_run_seconds":null, "started_at":1764039600.0, "run_id":"11111111-1111-4111-8111-111111111111",
"output":"copying orders", "failure":null, "is_confirmed":true, "off_seconds":0.0, "off_until":null,
"listened_periods":0.0, "healthy":[[1764036000.0, 1764036000.0]]}
"""
"""What release 7a433890 stores at hour 11, after a start and a log."""


def run(story, run_id, seconds=0):
    story.ping("start", run_id=run_id)
    story.wait(seconds)
    story.ping(run_id=run_id)


def with_hung_run(run_id=FIRST):
    """Return a story at hour 11, when a run has just timed out."""
    story = after_first_run()
    story.ping("start", run_id=run_id)
    story.wait(HOUR)
    assert story.pages() == [11]
    return story


def test_the_success_of_an_earlier_run_does_not_resolve_a_failure():
    story = after_first_run()
    story.ping("start", run_id=FIRST)
    story.wait(60)
    story.ping("start", run_id=SECOND)
    story.ping("fail", run_id=SECOND)
    story.ping(run_id=FIRST)
    assert story.kinds() == ["trigger"]
    run(story, None)
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.parametrize(("hangs", "ends"), [(FIRST, SECOND), (SECOND, FIRST), (None, FIRST), (FIRST, None)])
def test_a_hung_run_pages_with_its_own_output_although_another_succeeds(hangs, ends):
    story = after_first_run()
    for run_id in (FIRST, SECOND, None):
        if run_id in (hangs, ends):
            story.ping("start", run_id=run_id)
    story.ping("log", run_id=hangs, output="waiting for a lock")
    story.ping("log", run_id=ends, output="all done")
    story.ping(run_id=ends)
    story.wait(5 * HOUR)
    assert story.messages("log") == [("trigger", 11 * HOUR)]
    assert "waiting for a lock" in story.text(story.sent[0])


@pytest.mark.parametrize("starts", [True, False])
@pytest.mark.parametrize(("fails", "quote"), [(FIRST, "first"), (SECOND, "second"), ("third", None), (None, None)])
def test_a_failure_quotes_only_its_own_run(starts, fails, quote):
    story = after_first_run()
    for run_id, output in ((FIRST, "first"), (SECOND, "second")):
        if starts:
            story.ping("start", run_id=run_id)
        story.ping("log", run_id=run_id, output=output)
    story.ping("fail", run_id=fails)
    assert story.sent[0].incident.examples[0].body == quote


@pytest.mark.parametrize(("run_id", "end_id"), [(FIRST, FIRST), (None, None), (FIRST, None)])
def test_the_success_of_a_hung_run_resolves_at_once(run_id, end_id):
    story = with_hung_run(run_id)
    story.wait(5)
    story.ping(run_id=end_id)
    assert (story.kinds(), story.job().state, story.job().last_run_seconds) == (["trigger", "resolve"], "healthy", 3605)


@pytest.mark.slow
def test_other_runs_resolve_a_hang_after_ten_minutes_and_only_once():
    story = with_hung_run()
    for number in range(60):
        run(story, f"run {number}")
        story.switch_off(1)
        story.wait(59)
    assert (story.messages("log"), story.job().state) == ([("trigger", 39600), ("resolve", 40200)], "healthy")


def test_time_alone_does_not_resolve_a_hang_and_the_next_run_does():
    story = with_hung_run()
    story.wait(DAY - HOUR)
    run(story, SECOND, 300)
    assert story.messages("log") == [("trigger", 11 * HOUR), ("resolve", 34 * HOUR + 300)]


def test_resolving_by_hand_forgets_a_hung_run():
    story = with_hung_run()
    run(story, SECOND)
    story.act("resolve", story.incident_id)
    story.wait(HOUR)
    assert story.kinds() == ["trigger", "resolve"]


def test_a_late_start_opens_no_run_but_an_id_may_be_used_again():
    story = after_first_run()
    story.ping(run_id=FIRST)
    story.switch_off(5)
    story.ping("start", run_id=FIRST)
    story.wait(2 * HOUR - 5)
    story.ping("start", run_id=FIRST)
    story.wait(600)
    story.ping("start", run_id=FIRST)
    story.wait(2 * HOUR)
    assert story.pages() == [13]


def test_any_number_of_later_runs_leaves_a_hung_one_open():
    story = after_first_run()
    story.ping("start", run_id=FIRST)
    for number in range(2 * MAX_RUNS):
        story.ping("log", run_id=f"stray {number}", output="no start")
        run(story, f"run {number}")
    runs = story.evaluator.jobs.jobs["backup"].state.runs
    assert (len(runs.open), len(runs.logged), len(runs.ended_at)) == (1, MAX_RUNS, MAX_RUNS)
    story.wait(2 * HOUR)
    assert story.pages() == [11]


def test_one_open_run_too_many_pages_for_the_oldest():
    story = after_first_run()
    for number in range(MAX_RUNS):
        story.ping("start", run_id=f"run {number}")
    assert story.sent == []
    story.ping("start", run_id=FIRST)
    assert "more than 100 runs" in story.text(story.sent[0])
    story.ping(run_id="run 0")
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.slow
@pytest.mark.parametrize("heartbeat", [DAILY, NIGHTLY], ids=["every", "cron"])
@pytest.mark.parametrize("off", [1, 15, 60, 2999, 3 * DAY])
@pytest.mark.parametrize("ends", [True, False])
def test_a_run_outlasts_any_downtime(heartbeat, off, ends):
    story = after_first_run(heartbeat)
    story.wait(DAY)
    story.ping("start")
    story.wait(600)
    story.switch_off(off)
    story.wait(4)
    if ends:
        story.ping()
    story.wait(1)
    story.wait(max(0, 35 * HOUR - story.second))
    assert story.messages("log") == ([] if ends else [("trigger", max(35 * HOUR, 34 * HOUR + 600 + off + 5))])
    assert all(("may have been lost" in story.text(sent)) == (off > 15) for sent in story.sent)


def test_a_run_follows_its_job_to_a_new_name():
    story = after_first_run()
    story.ping("start", run_id=FIRST)
    story.switch_off(0, {"dump": {"heartbeat": NIGHTLY, "was": "backup"}})
    story.wait(HOUR)
    assert (story.pages(), story.sent[0].incident.services) == ([11], ("dump",))


def test_a_run_times_out_after_the_clock_was_corrected():
    story = after_first_run()
    story.ping("start", run_id=FIRST)
    story.second -= 5 * HOUR
    story.wait(HOUR)
    assert story.job().state == "failing"


@pytest.mark.parametrize("source", ["snapshot", "row"])
def test_the_open_run_of_a_release_is_kept(source, tmp_path):
    story = after_first_run()
    story.wait(HOUR)
    if source == "snapshot":
        snapshot = msgspec.msgpack.decode(story.evaluator.snapshot())
        snapshot |= snapshot.pop("rules") | {"open": [], "closed": [], "candidates": []}  # the layout of version 12
        snapshot["scalars"]["failed_at"] = None
        snapshot["jobs"]["jobs"]["backup"] = msgspec.json.decode(RELEASED_STATE)
        story.evaluator = restore_old(story.config.cfa, msgspec.msgpack.encode(snapshot | {"version": 12}))
    else:
        with EngineDatabase(tmp_path / "cfa.sqlite") as database:
            database.apply(Commit(jobs={"backup": msgspec.Raw(RELEASED_STATE)}), story.now)
            database.migrate(upgrade_jobs)
            story.evaluator.jobs.load_newer(database.job_states(["backup"]))
    run(story, SECOND)
    story.wait(2 * HOUR)
    assert (story.pages(), "copying orders" in story.text(story.sent[0])) == ([12], True)


@pytest.mark.parametrize("meanwhile", ["it succeeds", "it times out", "an even older run fails"])
def test_nothing_lets_an_earlier_run_resolve_a_failure(meanwhile):
    story, oldest = after_first_run(), FIRST.replace("1", "3")
    for run_id in (oldest, FIRST, SECOND):
        story.ping("start", run_id=run_id)
        story.wait(60)
    story.ping("fail", run_id=SECOND)
    story.ping("fail" if meanwhile == "an even older run fails" else "success", run_id=oldest)
    if meanwhile == "it succeeds":
        story.ping(run_id=FIRST)
    story.wait(HOUR if meanwhile == "it times out" else 1)
    story.ping(run_id=FIRST)
    assert "resolve" not in story.kinds()
    run(story, None)
    assert story.kinds()[-1] == "resolve"


@pytest.mark.parametrize(("off_seconds", "kinds"), [(60, []), (HOUR, ["trigger", "resolve"])])
def test_the_next_success_ends_a_run_that_was_open_in_a_backup(off_seconds, kinds):
    story = after_first_run()
    story.ping("start", run_id=FIRST)
    story.evaluator.jobs.jobs["backup"].state.runs.record_restore()
    story.switch_off(off_seconds)
    story.wait(10)
    run(story, SECOND)
    assert story.kinds() == kinds
    story.wait(2 * HOUR)
    assert story.kinds() == kinds


@pytest.mark.parametrize(("older", "newer", "state"), [("fail", "success", "healthy"), ("success", "fail", "failing")])
def test_a_repeated_end_of_an_older_run_changes_nothing(older, newer, state):
    story = after_first_run(DAILY)
    story.ping(older, run_id=FIRST)
    story.wait(5)
    story.ping(newer, run_id=SECOND)
    story.wait(5)
    sent = story.kinds()
    story.ping(older, run_id=FIRST)
    assert story.job().state == state
    assert story.kinds() == sent


def test_another_outcome_of_an_older_run_is_no_repeat():
    story = after_first_run(DAILY)
    story.ping(run_id=FIRST)
    story.ping(run_id=SECOND)
    story.ping("fail", run_id=FIRST)
    assert story.kinds() == ["trigger"]
