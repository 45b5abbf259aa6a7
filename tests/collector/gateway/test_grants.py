"""The gateway accepts all of a location's results for its assigned checks, and no others."""

import time
from dataclasses import replace

import msgspec
import pytest

from collector.gateway import pair
from collector.gateway.grants import GRACE_SECONDS, Grants
from collector.gateway.ownership import names_not_given, only_given, read_outline
from fivenines.config import parse
from fivenines.config.assignments import assignment_for
from fivenines_core.wire import codec
from fivenines_core.wire.assignment import AssignedProbe
from fivenines_core.wire.categories import Connection, OperationClass, Outcome
from fivenines_core.wire.series import Reading, Unobserved
from tests.collector.gateway.centre import Centre, until
from tests.collector.samples import make_batch, make_failure, make_health, make_series
from tests.ports import free_port

CHECK, WRITE = OperationClass.CHECK, OperationClass.WRITE
FILE = """
services:
  shop: {url: 'http://shop.example/', name: home}
  blog: {url: 'http://blog.example/', name: blog, from: local}
canary:
  endpoints: [{name: db, host: db.example, port: 443, service: orders, table: items}]
"""


def reading(name, table=None, operation=CHECK):
    names, now = {"check": name, "resource": table or name, "operation": operation}, time.time()
    failures = (make_failure(now, **names),)
    return Reading(series=make_series(**names), at=int(now), counts={Outcome.UNREACHABLE: 1}, failures=failures)


def unobserved(name, operation=CHECK):
    return Unobserved(check=name, connection=Connection.FRESH, operation=operation, at=1, count=1, reason="late")


async def stored(client):
    entries = (await client.get("/v1/feed?after=0"))[1]
    return [[reading["series"]["endpoint"] for reading in entry["readings"]] for entry in entries]


@pytest.fixture(scope="module")
def given():
    return set(assignment_for(parse(FILE, "fivenines.yaml"), "az1").targets)


OWN = (reading("home", "shop"), reading("db", "orders/items", WRITE), reading("db", "orders/from-a-variable", WRITE))
OWN_BATCH = make_batch(readings=OWN, unobserved=(unobserved("home"), unobserved("db", WRITE)), health=make_health(1))
WARNING = make_failure(1, check="blog", resource="blog", operation=CHECK, outcome=Outcome.SUCCESS)


@pytest.mark.parametrize(
    "changes",
    [
        {"readings": (reading("blog"), *OWN)},
        {"readings": (*OWN, reading("home", "blog"))},
        {"readings": (*OWN, reading("blog", "shop"))},
        {"readings": (*OWN, reading(None, "blog"))},
        {"readings": (*OWN, reading("home", "shop/part", WRITE))},
        {"readings": (*OWN, reading("db", "orders"))},
        {"readings": (*OWN, reading("db", "blog/items", WRITE))},
        {"readings": (*OWN, reading("db", "canary", WRITE))},
        {"readings": (*OWN, reading("standard", "orders/items", WRITE))},
        {"readings": (replace(OWN[0], failures=(*reading("blog").failures, *OWN[0].failures, WARNING)), *OWN[1:])},
        {"unobserved": (unobserved("blog"), *OWN_BATCH.unobserved, unobserved("home", WRITE))},
    ],
)
def test_exactly_the_results_of_unassigned_checks_are_dropped(given, changes):
    assert not names_not_given(read_outline(codec.encode(OWN_BATCH)), given)
    body = codec.encode(msgspec.structs.replace(OWN_BATCH, **changes))
    assert names_not_given(read_outline(body), given)
    assert codec.decode_batch(only_given(body, read_outline(body), given)) == OWN_BATCH


def test_a_withdrawn_check_counts_for_as_long_as_its_results_may_arrive():
    shop = AssignedProbe("shop", "shop", is_check=True)
    grants = Grants().reassigned({"az1": [shop]}, 1)
    assert grants.of("az1", 10 * GRACE_SECONDS)
    assert not grants.of("az2", 1)
    grants = grants.reassigned({}, 100).reassigned({}, 200)
    grants = Grants().including(grants.all(), 300)  # neither a reload nor a restart extends it
    assert grants.of("az1", 99 + GRACE_SECONDS)
    assert not grants.of("az1", 100 + GRACE_SECONDS)
    assert grants.reassigned({"az1": [shop]}, 400).including(grants.all(), 500).of("az1", 10 * GRACE_SECONDS)
    assert grants.reassigned({}, 100 + GRACE_SECONDS).all() == []


async def test_the_rest_of_a_batch_is_stored_and_nobody_confirms_what_was_dropped(client, tmp_path, caplog):
    async with Centre(tmp_path, client.base).running() as centre:
        secret = centre.add("az1", "shop")
        centre.add("az2", "blog")
        for sequence, names in enumerate((["blog"], ["blog", "shop"]), 1):
            batch = make_batch(sequence, readings=tuple(map(reading, names)))
            assert await centre.post(batch, secret) == (200, {"status": "accepted"})
        assert await centre.post(batch, secret) == (200, {"status": "duplicate"})
    assert await stored(client) == [[], ["shop"]]
    assert [ask["endpoint"] for ask in (await client.get("/v1/asks?after=0"))[1]["asks"]] == ["shop"]
    assert caplog.text.count("not given to az1: 'blog'") == 1


@pytest.mark.slow
async def test_results_count_after_a_reload_or_a_restart_has_withdrawn_their_check(client, tmp_path):
    batch = {"readings": tuple(map(reading, ("first", "second", "third", "never")))}
    async with Centre(tmp_path, client.base).running() as centre:
        secret = centre.add("az1", "first")
        centre.assign("az1", "second")
        await centre.post(make_batch(1, **batch), secret)
        await until(lambda: "second" in str(centre.folder.read_grants()))
    restarted = Centre(tmp_path, client.base)
    restarted.assign("az1", "third")
    async with restarted.running():
        await restarted.post(make_batch(2, **batch), secret)
    assert await stored(client) == [["first", "second"], ["first", "second", "third"]]


async def test_results_count_although_the_grants_cannot_be_read_or_saved(client, tmp_path, caplog):
    (tmp_path / "gateway/grants.json").mkdir(parents=True)
    async with Centre(tmp_path, client.base).running() as centre:
        await until(lambda: "cannot save which checks" in caplog.text)
        await centre.post(make_batch(readings=(reading("shop"),)), centre.add("az1", "shop"))
    assert await stored(client) == [["shop"]]


@pytest.mark.slow
async def test_a_check_that_the_other_gateway_of_a_pair_gave_counts(client, tmp_path, monkeypatch):
    monkeypatch.setattr(pair, "EXCHANGE_SECONDS", 0.05)
    (token := tmp_path / "token").write_text("write-token")
    ports = free_port(), free_port()
    a, b = (
        Centre(tmp_path / str(own), client.base, token, own, peer=f"https://127.0.0.1:{other}")
        for own, other in (ports, ports[::-1])
    )
    secret = a.add("az1")
    async with b.running():
        async with a.running():
            await until(b.folder.read_peer)
            a.assign("az1", "new")
            await b.post(make_batch(readings=(reading("new"), reading("never"))), secret)
            a.assign("az1", "newer")
            await until(lambda: AssignedProbe("newer", "newer", is_check=True) in b.board.targets_of("az1"))
        await b.post(make_batch(2, readings=(reading("newer"), reading("never"))), secret)
    assert await stored(client) == [["new"], ["newer"]]
