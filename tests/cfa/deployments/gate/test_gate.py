"""The gate's decisions on seeded random deployments, polled as a pipeline would."""

from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.config.slow import SlowObjective
from cfa.deployments.gate.decision import GateInputs, GateQuery, GateResponse, decide
from cfa.engine.evaluator import Evaluator
from cfa.statistics.versions import FAILED, SAVED_SERVICES, VersionHistory
from fivenines.config import parse
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Health, Reading, Series
from tests.cfa.api.running_engine import engine
from tests.cfa.process_support import config_for, get
from tests.ports import free_port

DEPLOYED = 1_800_000_000
FAST, SLOW = 3, 9
SHOP = Series(source=Source.CANARY, host="a", zone="z", operation=OperationClass.CHECK, resource="shop")


def entry(at: int, version: str, counts: dict[Outcome, int], bucket: int = FAST, series: Series = SHOP) -> FeedEntry:
    latency = tuple(counts.get(Outcome.SUCCESS, 0) * (one == bucket) for one in range(13))
    reading = Reading(
        series=structs.replace(series, software_version=version or None), at=at, counts=counts, latency=latency
    )
    return FeedEntry(cursor=at, received_at=at, host=series.host, zone="z", source=series.source, readings=(reading,))


def pipeline(
    seed: int = 0,
    *,
    new: float = 0.0,
    old: float = 0.0,
    part: float = 1.0,
    outage: tuple[int, int, float] = (0, 0, 0),
    hangs: bool = False,
    bucket: int = FAST,
    names: tuple[str, str] = ("1", "2"),
    rate: int = 1,
    watched: tuple[int, int] = (-300, 601),
    slow: SlowObjective | None = None,
) -> GateResponse:
    """The first answer that is not hold, or that after ten minutes. ``new``, ``old``: failure shares; ``part``: new traffic."""
    draw, history = np.random.default_rng(seed), VersionHistory()
    for second in range(watched[0], 601, 2):
        at, ours = DEPLOYED + second, draw.binomial(rate, part * (second > 0))
        common = outage[2] * (outage[0] <= second < outage[1])
        for name, total, share, took in ((names[0], rate - ours, old, FAST), (names[1], ours, new, bucket)):
            if total and second < watched[1]:
                if bad := draw.binomial(total, max(share, common)):
                    history.ingest(entry(at, "" if hangs else name, {Outcome.SERVER_FAULT: bad}), at)
                history.ingest(entry(at, name, {Outcome.SUCCESS: total - bad}, took), at)
        if second > 0 and second % 10 == 0:
            situation = GateInputs(at=at, sources=history.counts("shop", at), allowed=0.001, slow=slow)
            answer = decide(GateQuery(version=names[1], since=DEPLOYED), situation)
            if answer.decision != "hold":
                break
    return answer


CASES: dict[str, tuple[str, dict[str, Any]]] = {
    "good": ("promote", {}),
    "good, without versions": ("promote", {"names": ("", "")}),
    "the first to report a version": ("promote", {"names": ("", "2")}),
    "mends a failing version": ("promote", {"old": 0.5, "part": 0.5}),
    "takes 20 s to start": ("promote", {"outage": (0, 20, 1), "hangs": True}),
    "fails on one box": ("roll_back", {"new": 0.5, "part": 0.2}),
    "fails everywhere": ("roll_back", {"new": 0.5}),
    "fails, without versions": ("roll_back", {"new": 0.5, "names": ("", "")}),
    "fails seldom, in much traffic": ("roll_back", {"new": 0.01, "rate": 1000, "part": 0.1}),
    "slow on one box": ("roll_back", {"bucket": SLOW, "part": 0.2}),
    "slow everywhere": ("roll_back", {"bucket": SLOW}),
    "slower, within its objective": ("promote", {"bucket": SLOW, "slow": SlowObjective(limit_ms=1000)}),
    "never starts": ("roll_back", {"new": 1, "hangs": True}),
    "hangs at times": ("roll_back", {"new": 0.3, "hangs": True}),
    "hangs on one box": ("hold", {"new": 0.3, "hangs": True, "part": 0.5}),
    "an outage of all versions": ("hold", {"outage": (40, 999, 0.6), "part": 0.5, "rate": 100}),
    "an outage without answers": ("hold", {"outage": (40, 999, 1), "part": 0.5, "hangs": True}),
    "an outage that began before": ("hold", {"outage": (-20, 999, 1)}),
    "one burst": ("hold", {"outage": (42, 47, 1), "rate": 100}),
    "monitoring ends": ("hold", {"watched": (-300, 100), "rate": 100}),
    "the engine has just begun": ("hold", {"watched": (540, 601), "rate": 100}),
    "never deployed": ("hold", {"part": 0}),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_each_kind_of_deployment_gets_the_expected_decision(name: str) -> None:
    decision, world = CASES[name]
    answer = pipeline(**world)
    assert answer.decision == decision, answer


def test_promote_comes_within_minutes_and_claims_no_more_than_a_single_test_could() -> None:
    answer = pipeline()
    assert answer.at - DEPLOYED <= 240
    assert 1 - 0.01 ** (1 / answer.evidence[0].total) < answer.failure_share_below <= 0.05
    assert "does not prove the objective" in answer.reason


@pytest.mark.proof(part="alerts")
@pytest.mark.parametrize(
    ("world", "wrong", "most"),
    [
        ({"new": 0.001, "old": 0.001}, "roll_back", 0),
        ({"new": 0.05, "old": 0.05}, "roll_back", 1),
        ({"outage": (40, 999, 0.3), "part": 0.5}, "roll_back", 1),
        ({"new": 0.05}, "promote", 2),
        ({"new": 0.3, "part": 0.5}, "promote", 0),
    ],
)
def test_wrong_decisions_are_rare(world: dict[str, Any], wrong: str, most: int) -> None:
    answers = [pipeline(seed, **world) for seed in range(100)]
    decisions = Counter[str](one.decision for one in answers)
    print(f"\n{world}: {dict(decisions)}, median {np.median([one.at - DEPLOYED for one in answers]):.0f} s")
    assert decisions[wrong] <= most


def test_servers_that_count_no_failure_do_not_outvote_canaries_that_cannot_reach_them() -> None:
    history, server = VersionHistory(), structs.replace(SHOP, source=Source.SERVER, host="s", resource="shop/requests")
    for at in range(DEPLOYED - 200, DEPLOYED + 200, 2):
        history.ingest(entry(at, "1" if at < DEPLOYED else "2", {Outcome.SUCCESS: 1000}, series=server), at)
        history.ingest(entry(at, "", {Outcome.SUCCESS if at < DEPLOYED else Outcome.TIMEOUT: 1}), at)
    answer = decide(GateQuery(version="2"), GateInputs(at=at, sources=history.counts("shop", at), allowed=0.001))
    assert (answer.decision, answer.reason[:8]) == ("roll_back", "canaries")


@pytest.mark.parametrize(("operation", "kept"), [(OperationClass.WRITE, 3), (OperationClass.CHECK, 6)])
def test_an_untrusted_canary_has_only_its_last_minute_of_table_probes_subtracted(
    operation: OperationClass, kept: int
) -> None:
    evaluator = Evaluator(parse("services: {shop: 'http://shop.example/'}", "gate.yaml").cfa)
    failed, series = {Outcome.TIMEOUT: 1}, structs.replace(SHOP, operation=operation)
    service = "shop" if operation is OperationClass.CHECK else None
    evaluator.step(entry(DEPLOYED - 100, "2", {Outcome.SUCCESS: 3}, series=series))
    evaluator.step(entry(DEPLOYED, "2", failed, series=series))
    assert evaluator.versions.counts(service, evaluator.at)["canaries"]["2"][:, FAILED].sum() == 1
    health = (Health(host="a", zone="z", at=0, untrusted=True),)
    evaluator.step(structs.replace(entry(DEPLOYED + 1, "2", failed, series=series), health=health))
    evaluator.step(entry(DEPLOYED + 2, "2", failed, series=series))
    assert evaluator.versions.counts(service, evaluator.at)["canaries"]["2"].sum() == kept


@pytest.mark.slow
@pytest.mark.parametrize(("outcome", "bucket"), [(Outcome.SUCCESS, SLOW), (Outcome.SERVER_FAULT, FAST)])
@pytest.mark.parametrize("set_back", [0, 3600])
def test_the_baseline_outlives_a_restart_and_a_step_of_the_clock(outcome: Outcome, bucket: int, set_back: int) -> None:
    """Without it, a slow version would be promoted and a failing one held."""
    evaluator = Evaluator(CfaConfig())
    for at in range(DEPLOYED - 120, DEPLOYED, 2):
        evaluator.step(entry(at, "1", {Outcome.SUCCESS: 2}))
    evaluator = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    for at in range(DEPLOYED - set_back, DEPLOYED - set_back + 130, 2):
        evaluator.step(entry(at, "2", {outcome: 2}, bucket))
    situation = GateInputs(at=evaluator.at, sources=evaluator.versions.counts("shop", evaluator.at), allowed=0.001)
    answer = decide(GateQuery(version="2"), situation)
    assert answer.decision == "roll_back"
    assert answer.reason.endswith("before: 0 of 116")  # the slot of the switch belongs to neither


def test_of_very_many_services_those_with_versions_are_saved_first() -> None:
    history, loaded = VersionHistory(), VersionHistory()
    for number in range(SAVED_SERVICES):
        history.ingest(
            entry(DEPLOYED, "", {Outcome.SUCCESS: 1}, series=structs.replace(SHOP, resource=f"s{number}")), DEPLOYED
        )
    history.ingest(entry(DEPLOYED, "1", {Outcome.SUCCESS: 1}), DEPLOYED)
    loaded.load(history.state())
    assert len(loaded.services) == SAVED_SERVICES
    assert loaded.services["shop"] == history.services["shop"]


def test_throttles_do_not_count() -> None:
    history, throttled = VersionHistory(), entry(DEPLOYED, "2", {Outcome.THROTTLED: 5, Outcome.SERVER_FAULT: 3})
    too_many = Observation(
        at=DEPLOYED,
        check="shop",
        connection=Connection.FRESH,
        operation=OperationClass.CHECK,
        resource="shop",
        outcome=Outcome.SERVER_FAULT,
        reason="unexpected_status",
        status=429,
    )
    history.ingest(
        structs.replace(throttled, readings=(replace(throttled.readings[0], failures=(too_many,)),)), DEPLOYED
    )
    assert history.counts("shop", DEPLOYED)["canaries"]["2"].sum() == 2


def test_versions_are_bounded_and_old_ones_make_room() -> None:
    history = VersionHistory()
    for number in range(200):
        history.ingest(entry(DEPLOYED, str(number), {Outcome.SUCCESS: 1}), DEPLOYED)
    assert len(history.services["shop"]) == 65
    history.ingest(entry(DEPLOYED + 1800, "next", {Outcome.SUCCESS: 1}), DEPLOYED + 1800)
    assert [one.version for one in history.services["shop"]] == ["next"]


async def test_an_engine_without_data_holds_and_an_invalid_request_is_rejected(tmp_path: Path) -> None:
    async with engine(config_for(tmp_path, f"http://127.0.0.1:{free_port()}", services={"shop": 2})) as config:
        status, answer = await get(config, "/v1/gate?version=1.10%2Bb%26c")
        assert (status, answer["decision"], answer["service"], answer["version"]) == (200, "hold", "shop", "1.10+b&c")
        assert "blind" in answer["reason"]
        assert await get(config, "/v1/gate?version=1&service=shpo") == (404, {"error": "no service 'shpo'; try shop"})
        for query in ("", "version=&since=1", "since=nan", "since=x", "version=1&tolerance=5", "version=1&bkae=1"):
            assert (await get(config, f"/v1/gate?{query}"))[0] == 400, query
