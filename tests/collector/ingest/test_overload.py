"""A canary that loses every probe of a check for lack of CPU is reported."""

import time

from cfa.feeds.collector_client import CollectorClient
from collector.ingest import overload
from collector.ingest.overload import OVER_SECONDS, REMOVED_SECONDS, Overloads
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.categories import Connection, OperationClass, Outcome
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.series import Reading, Unobserved
from tests.collector.samples import make_batch, make_health, make_series


def batch(lost=(), results=(), reason="host_lag", sequence=1, **changes):
    now = int(time.time())
    common = {"connection": Connection.FRESH, "operation": OperationClass.CHECK, "at": now, "count": 1}
    return make_batch(
        sequence,
        unobserved=tuple(Unobserved(check=name, reason=reason, **common) for name in lost),
        readings=tuple(
            Reading(series=make_series(check=name), at=now, counts={Outcome.SUCCESS: 1}) for name in results
        ),
        **changes,
    )


def test_a_check_without_results_is_an_overload_though_others_have_results():
    overloads = Overloads()
    assert [overloads.step(batch(["hung"], ["fine"]), at) for at in (0, 30, 60)] == [None, None, True]
    assert overloads.step(batch(results=["fine"]), 600)
    assert overloads.step(batch(results=["hung"]), 601) is None
    assert overloads.step(batch(), 600 + OVER_SECONDS) is False
    assert overloads.step(batch(), 601 + OVER_SECONDS) is None


def test_single_losses_one_long_pause_and_other_reasons_are_no_overload():
    overloads = Overloads()
    batches = [batch(["a"] * 60, reason="late"), batch(), batch(results=["a"]), batch(["a"]), batch(results=["a"])]
    batches += [batch(["a"], reason="key_missing")] * 2
    assert {overloads.step(one, number * 100.0) for number, one in enumerate(batches)} == {None}


def test_a_removed_check_does_not_keep_its_host_overloaded():
    overloads = Overloads()
    assert [overloads.step(batch(["a"]), at) for at in (0, 60)] == [None, True]
    assert overloads.step(batch(), 61 + REMOVED_SECONDS) is False


def test_a_rare_check_and_one_of_an_untrusted_host_are_overloads_too():
    overloads, health = Overloads(), make_health(0.0, untrusted=True)
    steps = [(batch(["daily"], health=health), 0), (batch(), 80_000), (batch(["daily"], health=health), 86_400)]
    assert [overloads.step(*step) for step in steps] == [None, None, True]


async def test_the_collector_reports_the_trouble_and_its_end(client, monkeypatch):
    monkeypatch.setattr(overload, "BLIND_SECONDS", 0.0)
    monkeypatch.setattr(overload, "OVER_SECONDS", 0.0)
    for number, (sent, is_over) in enumerate([({"lost": ["a"]}, False), ({"results": ["a"]}, True)], 1):
        await client.post(batch(sequence=number, **sent))
        reports = [
            (t.component, t.is_over) for t in INTERNAL_PROBLEMS.reports() if t.kind is InternalProblemKind.OVERLOADED
        ]
        assert reports == [("canary az1-canary-1", is_over)]


async def test_all_troubles_are_listed_unless_the_reader_names_some_kinds(client):
    INTERNAL_PROBLEMS.report(InternalProblemKind.OVERLOADED, "canary az1-canary-1", "no CPU")
    INTERNAL_PROBLEMS.report(InternalProblemKind.OUT_OF_FILES, "canary az1-canary-1", "no files")
    kinds = {trouble["kind"] for trouble in (await client.get("/v1/troubles"))[1]}
    assert kinds >= {"out_of_files", "overloaded"}
    assert [trouble["kind"] for trouble in (await client.get("/v1/troubles?kinds=overloaded"))[1]] == ["overloaded"]
    engine = CollectorClient(client.base)
    assert {trouble.kind for trouble in await engine.problems()} >= {"out_of_files", "overloaded"}
    await engine.close()
