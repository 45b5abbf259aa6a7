"""A whole canary process against a fake store, name server and collector, over real sockets."""

import asyncio
import contextlib
import datetime as dt
import itertools
import json
import math
import time
from pathlib import Path
from typing import Any

import pytest
from pydantic import TypeAdapter

from canary.client.classify import TIMEOUT_REASONS
from canary.config import SdkConfig
from canary.kinds.registry import AnyCheck
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome
from tests.canary.running.fake_stack import call, free_ports, running, world
from tests.canary.world import ADDRESSES, Answer, certificate, config
from tests.ports import free_port
from tests.timing import stopwatch


@pytest.fixture
def ignore_stalls(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep hosts trusted when the machine stalls briefly, which these tests are not about."""
    monkeypatch.setattr("canary.self_check.host_health.LAG_LIMIT_MS", math.inf)


@pytest.mark.slow
async def test_every_cell_of_every_host_succeeds_and_is_reported() -> None:
    """Two hosts write and read every partition on fresh and pooled connections, and the collector gets every result."""
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports())
        async with running(settings) as ready:
            async with asyncio.timeout(5):
                await ready.wait()
            seen: set[tuple[object, ...]] = set()

            def complete() -> bool:
                seen.update(
                    (r.series.host, r.series.operation, r.series.connection)
                    for r in collector.readings()
                    if r.counts.get(Outcome.SUCCESS)
                )
                return len(seen) == 2 * 3 * 2

            await collector.until(complete)
            status, page = await call(settings.admin_ports["az1"], "/metrics")
            assert status == 200
            assert b'canary_probe_attempts_total{connection="fresh"' in page
            assert (await call(settings.admin_ports["az1"], "/ready"))[0] == 200
        assert not [f for r in collector.readings() for f in r.failures]
        reading = collector.readings()[0]
        assert reading.series.address_zone == reading.series.node_zone
        assert {r.series.partition for r in collector.readings()} <= {f"p{i}" for i in range(9)}
        for host in ("az1-canary-1", "az1-canary-2"):
            numbers = [b.sequence for b in collector.batches if b.host == host]
            assert numbers == list(range(1, len(numbers) + 1))


@pytest.mark.slow
async def test_a_failure_is_sent_at_once_with_its_phase_and_path() -> None:
    """When the store answers 500, the whole observation arrives before the second is over."""
    async with world() as (dns, store, collector):
        async with running(config(dns, store, (collector.url,), free_ports())) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            store.mode = "http_500"
            waited = stopwatch()
            await collector.until(lambda: any(r.failures for r in collector.readings()))
            assert waited() < 0.5
        failure = next(f for r in collector.readings() for f in r.failures)
        assert (failure.outcome, failure.reason, failure.status) == (Outcome.SERVER_FAULT, "http_500", 500)
        assert failure.request_id == "R" * 52
        assert failure.address_zone is not None


@pytest.mark.slow
async def test_an_empty_dns_answer_fails_fresh_probes_and_spares_pooled_ones() -> None:
    """Pooled connections survive a name service that forgets the endpoint; fresh probes say dns_empty."""
    async with world() as (dns, store, collector):
        async with running(config(dns, store, (collector.url,), free_ports())) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            dns.mode = "empty"
            await asyncio.sleep(0.1)
            start = len(collector.batches)
            await collector.until(lambda: sum(len(r.failures) for r in collector.readings()) >= 6)
        readings = [r for b in collector.batches[start:] for r in b.readings]
        failures = [f for r in readings for f in r.failures]
        assert {f.reason for f in failures} == {"dns_empty"}
        assert {f.connection for f in failures} == {Connection.FRESH}
        assert any(r.series.connection is Connection.POOLED and r.counts.get(Outcome.SUCCESS) for r in readings)


def refusal(name: str) -> Answer:
    """Return an error response in DynamoDB's format."""
    return 400, {}, json.dumps({"__type": f"com.amazonaws.dynamodb.v20120810#{name}", "message": "no"}).encode()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mode", "hook", "reason"),
    [
        ("nxdomain", lambda *_: None, "dns_nxdomain"),
        ("ok", lambda *_: refusal("ResourceNotFoundException"), "table_missing"),
        ("ok", lambda *_: refusal("UnrecognizedClientException"), "key_refused"),
    ],
    ids=["no such name", "no such table", "unknown key"],
)
async def test_a_target_that_is_down_at_the_start_is_probed_and_reported(
    monkeypatch: pytest.MonkeyPatch, mode: str, hook: Any, reason: str
) -> None:
    """Every cell fails with a reason, or is unobserved if the canary is at fault, and the process is not ready.

    Once the target responds, the process is ready and every partition has a key.
    """
    monkeypatch.setattr("canary.dynamodb.keys.COMPLAIN_SECONDS", 0.1)
    async with world() as (dns, store, collector):
        dns.mode, healthy_hook, store.hook = mode, store.hook, hook
        settings = config(dns, store, (collector.url,), free_ports())

        def reported() -> set[tuple[OperationClass, Connection]]:
            failed = [f for r in collector.readings() for f in r.failures]
            unobserved = [u for b in collector.batches for u in b.unobserved]
            return {(one.operation, one.connection) for one in (*failed, *unobserved) if one.reason == reason}

        async with running(settings) as ready:
            await collector.until(lambda: len(reported()) == 3 * 2, 20.0)
            failures = {
                f.reason for r in collector.readings() for f in r.failures
            } - TIMEOUT_REASONS  # a busy machine's
            assert failures == ({reason} if mode != "ok" else set())
            status, text = await call(settings.admin_ports["az1"], "/ready")
            assert status == 503
            assert b"no keys" in text
            assert not ready.is_set()
            dns.mode, store.hook = "ok", healthy_hook
            await asyncio.wait_for(ready.wait(), 30)
            start = len(collector.batches)

            def covered() -> set[str | None]:
                readings = [r for b in collector.batches[start:] for r in b.readings]
                return {r.series.partition for r in readings if r.counts.get(Outcome.SUCCESS)}

            await collector.until(lambda: covered() >= {f"p{i}" for i in range(9)})


@pytest.mark.slow
@pytest.mark.parametrize("operation", [OperationClass.STRONG_READ])
async def test_a_store_that_forgets_an_acknowledged_write_is_caught(operation: OperationClass) -> None:
    """A strong read that finds nothing where a write was acknowledged is a wrong answer: lost_write."""
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports(), partitions=1)
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: any(r.series.operation is operation for r in collector.readings()))
            await asyncio.sleep(1.0)
            store.hook = lambda target, body: (
                (200, store.headers("127.77.4.1", body["Key"]["pk"]["S"], b"{}"), b"{}")
                if target == "GetItem"
                else None
            )
            await collector.until(lambda: any(r.failures for r in collector.readings()))
        failures = [f for r in collector.readings() for f in r.failures]
        assert {f.reason for f in failures} == {"lost_write"}
        assert {f.operation for f in failures} == {operation}
        assert {f.outcome for f in failures} == {Outcome.WRONG_ANSWER}


@pytest.mark.slow
@pytest.mark.usefixtures("ignore_stalls")
async def test_a_host_with_a_broken_network_distrusts_itself_and_the_other_does_not() -> None:
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports())
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            waited = stopwatch()
            fault = {"kind": "canary_sick", "canary": "az1-canary-1", "zone": None, "one_way": False}
            status, text = await call(settings.admin_ports["az1"], "/faults", {"id": "f1", "fault": fault})
            assert status == 200, text
            await collector.until(lambda: any(b.health and b.health.untrusted for b in collector.batches))
            assert waited() < 2.5
            assert (await call(settings.admin_ports["az1"], "/faults/f1", method="DELETE"))[0] == 200
            assert json.loads((await call(settings.admin_ports["az1"], "/faults"))[1]) == {"faults": []}
            start = len(collector.batches)
            await collector.until(
                lambda: any(
                    b.host == "az1-canary-1" and b.health and not b.health.untrusted for b in collector.batches[start:]
                )
            )
        untrusted = {b.host for b in collector.batches if b.health and b.health.untrusted}
        assert untrusted == {"az1-canary-1"}


@pytest.mark.slow
@pytest.mark.usefixtures("ignore_stalls")
async def test_a_host_with_a_wrong_clock_distrusts_itself_and_signs_with_that_clock() -> None:
    """Twenty minutes of skew show in its signatures and its health. The other host is unaffected."""
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports(), zones=("az1",))
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            fault = {"kind": "skew", "canary": "az1-canary-2", "seconds": 1200}
            await call(settings.admin_ports["az1"], "/faults", {"id": "f", "fault": fault})
            await collector.until(lambda: any(b.health and b.health.untrusted for b in collector.batches))
        verdicts = {(b.host, b.health.reasons) for b in collector.batches if b.health and b.health.untrusted}
        assert verdicts == {("az1-canary-2", ("clock_offset",))}
        skewed = [b for b in collector.batches if b.health and b.health.untrusted][-1]
        assert 1_190_000 < (skewed.health.clock_offset_ms or 0) < 1_210_000  # type: ignore[union-attr]
        dates = {dt.datetime.fromisoformat(headers["x-amz-date"]) for _, headers, _ in store.requests}
        assert max(dates) - min(dates) > dt.timedelta(minutes=19)


@pytest.mark.slow
@pytest.mark.usefixtures("ignore_stalls")
async def test_a_host_whose_neighbour_zones_never_came_up_trusts_itself() -> None:
    """az2 and az3 have no canary process at all: refused echoes prove that the network works."""
    async with world() as (dns, store, collector):
        async with running(config(dns, store, (collector.url,), free_ports())) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: sum(b.health is not None for b in collector.batches) >= 8)
        assert not [b for b in collector.batches if b.health and b.health.untrusted]


@pytest.mark.slow
async def test_a_stalled_process_counts_its_missed_probes_and_blames_nobody() -> None:
    """After more than a second without the CPU, probes are unobserved as late or host_lag, and the host is untrusted."""
    async with world() as (dns, store, collector):
        async with running(config(dns, store, (collector.url,), free_ports())) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            time.sleep(1.3)  # noqa: ASYNC251 - the stall is the point
            await collector.until(
                lambda: (
                    any(b.unobserved for b in collector.batches)
                    and any(b.health and b.health.untrusted for b in collector.batches)
                )
            )
        reasons = {u.reason for b in collector.batches for u in b.unobserved}
        assert "late" in reasons
        assert reasons <= {"late", "host_lag"}
        assert not [f for r in collector.readings() for f in r.failures]
        health = [b.health for b in collector.batches if b.health and b.health.untrusted]
        assert health[0].reasons == ("loop_lag",)


@pytest.mark.slow
async def test_a_server_that_hangs_up_on_a_stalled_process_is_not_blamed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Its timeout passed while the canary could neither send nor read."""
    monkeypatch.setattr("canary.self_check.stalls.STOOD_STILL_SECONDS", 1.0)
    hung_up = 0

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal hung_up
        began = time.monotonic()
        await asyncio.sleep(0.2)
        if time.monotonic() - began < 1.0:
            await answer_ok(reader, writer)
        else:
            hung_up += 1
            writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    fields = {"kind": "http", "name": "shop", "url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"}
    checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python([fields | {"cadence_seconds": 0.1}])
    async with (
        server,
        world() as (dns, store, collector),
        running(config(dns, store, (collector.url,), free_ports(), checks=checks, endpoints=())) as ready,
    ):
        await asyncio.wait_for(ready.wait(), 30)
        time.sleep(1.5)  # noqa: ASYNC251 - the stall is the point
        await collector.until(lambda: any(u.reason == "host_lag" for b in collector.batches for u in b.unobserved))
    assert hung_up
    assert not [failure for reading in collector.readings() for failure in reading.failures]


@pytest.mark.slow
async def test_a_timeout_under_another_name_is_not_blamed_on_the_service_after_a_stall() -> None:
    """A conversation that the deadline cuts off in the middle of a reply ends as ``answer_mismatch``."""
    stalls = [1.5]

    async def greet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220-mail.example\r\n")
        await asyncio.sleep(0.1)
        if stalls:
            time.sleep(stalls.pop())  # noqa: ASYNC251 - the stall is the point
            await asyncio.sleep(0.05)
        writer.write(b"220 ready\r\n")
        writer.close()

    server = await asyncio.start_server(greet, "127.0.0.1", 0)
    check = {"kind": "tcp", "name": "mail", "host": "127.0.0.1", "port": server.sockets[0].getsockname()[1]}
    check |= {"talk": [{"expect": "^220 "}], "cadence_seconds": 1, "deadline_seconds": 1}
    checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python([check])
    async with (
        server,
        world() as (dns, store, collector),
        running(config(dns, store, (collector.url,), free_ports(), checks=checks, endpoints=())) as ready,
    ):
        await asyncio.wait_for(ready.wait(), 30)
        await collector.until(lambda: any(reading.counts.get(Outcome.SUCCESS) for reading in collector.readings()))
    assert not [failure.reason for reading in collector.readings() for failure in reading.failures]


@pytest.mark.slow
async def test_a_host_that_stalls_again_and_again_still_reports_a_service_that_hangs() -> None:
    async def hang(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()
        writer.close()

    server = await asyncio.start_server(hang, "127.0.0.1", 0)
    check = {"kind": "http", "name": "shop", "url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"}
    checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python([check | {"cadence_seconds": 1, "deadline_seconds": 4}])

    async def stall() -> None:
        while True:
            await asyncio.sleep(3.3)  # less than the timeout, so that every probe meets a stall
            time.sleep(0.6)  # noqa: ASYNC251 - the stall is the point

    async with (
        server,
        world() as (dns, store, collector),
        running(config(dns, store, (collector.url,), free_ports(), checks=checks, endpoints=())) as ready,
    ):
        await asyncio.wait_for(ready.wait(), 30)
        stalls = asyncio.create_task(stall())
        await collector.until(lambda: any(reading.failures for reading in collector.readings()))
        stalls.cancel()
    assert not [batch for batch in collector.batches if batch.health and "loop_lag" in batch.health.reasons]


@pytest.mark.slow
async def test_a_key_that_moved_is_discovered_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """When answers contradict the plan, keys are looked for again and every partition is covered."""
    monkeypatch.setattr("canary.dynamodb.keys.RELEARN_GAP_SECONDS", 0.1)
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports(), partitions=2)
        store.partition_of = lambda pk: f"p{int(pk[-1]) % 2}"  # type: ignore[method-assign]
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            store.partition_of = lambda pk: f"q{int(pk[-1]) // 2 % 2}"  # type: ignore[method-assign]
            await collector.until(lambda: {"q0", "q1"} <= {r.series.partition for r in collector.readings()})
            assert {"canary-2"} <= {body["Key"]["pk"]["S"] for name, _, body in store.requests if name == "GetItem"}


@pytest.mark.slow
async def test_a_target_that_does_not_name_partitions_gets_fixed_keys() -> None:
    """This lets any DynamoDB-compatible store be probed, with one key for each configured partition."""
    async with world() as (dns, store, collector):
        store.names_partition = False
        async with running(config(dns, store, (collector.url,), free_ports(), partitions=3)) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            keys = lambda: {body["Item"]["pk"]["S"] for name, _, body in store.requests if name == "PutItem"}  # noqa: E731
            await collector.until(lambda: len(collector.readings()) > 10 and len(keys()) >= 3)
        assert {r.series.partition for r in collector.readings()} == {None}
        assert len(keys()) == 3


@pytest.mark.slow
async def test_bad_faults_and_unauthorized_requests_are_rejected_with_a_reason(tmp_path: Path) -> None:
    """No token is 401, an unknown kind or a too large body 4xx, another zone's host 422, a wrong path 404."""
    token = tmp_path / "token"
    token.write_text("secret\n")
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), free_ports(), admin_token_file=token)
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            port, sick = settings.admin_ports["az1"], {"kind": "canary_sick", "canary": "az2-canary-1"}
            assert (await call(port, "/faults", {"id": "f", "fault": sick}))[0] == 401
            assert (await call(port, "/faults"))[0] == 401
            assert (await call(port, "/faults", {"id": "f", "fault": sick}, token="secret"))[0] == 422
            assert (await call(port, "/faults", {"id": "f", "fault": {"kind": "power_off"}}, token="secret"))[0] == 400
            assert (await call(port, "/faults", {"id": "f" * 100_000}, token="secret"))[0] == 413
            assert (await call(port, "/faults/none", method="DELETE", token="secret"))[0] == 404
            assert (await call(port, "/nothing"))[0] == 404
            page = (await call(port, "/metrics"))[1]
            assert b'canary_admin_refused_total{reason="no_token"} 2.0' in page
            assert "at" in json.loads((await call(port, "/echo"))[1])


@pytest.mark.slow
async def test_every_operation_is_probed_and_its_response_checked() -> None:
    """Queries, batches, transactions and the control plane succeed on a healthy store, at their own interval."""
    operations = ("write", "query", "transaction", "batch", "control")
    async with world() as (dns, store, collector):
        settings = config(
            dns,
            store,
            (collector.url,),
            free_ports(),
            partitions=2,
            operations=operations,
            operation_cadence_seconds={"control": 0.7},
        )
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            fields = {"Query", "TransactWriteItems", "TransactGetItems", "BatchGetItem", "DescribeTable", "ListTables"}
            await collector.until(lambda: fields <= {name for name, _, _ in store.requests})
            await collector.until(
                lambda: (
                    {r.series.operation for r in collector.readings() if r.counts.get(Outcome.SUCCESS)}
                    == {OperationClass(name) for name in operations}
                )
            )
        assert [f for r in collector.readings() for f in r.failures] == []
        several = [r for r in collector.readings() if r.series.operation in ("transaction", "batch", "control")]
        assert {(r.series.partition, r.series.node) for r in several} == {(None, None)}


@pytest.mark.slow
async def test_a_torn_transaction_and_unprocessed_keys_are_named() -> None:
    """Half of a transaction is a wrong answer; what a batch leaves undone is the server's fault."""
    async with world() as (dns, store, collector):
        settings = config(
            dns,
            store,
            (collector.url,),
            free_ports(),
            partitions=2,
            operations=("transaction", "batch"),
            operation_cadence_seconds={},
        )
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: any(name == "TransactWriteItems" for name, _, _ in store.requests))

            def broken(target: str, body: dict[str, Any]) -> Answer | None:
                _, result = store.carry_out(target, body)
                if target == "TransactGetItems" and result["Responses"][0]:
                    result["Responses"][1] = {}
                if target == "BatchGetItem":
                    result = {"Responses": {}, "UnprocessedKeys": body["RequestItems"]}
                out = json.dumps(result).encode()
                return 200, store.headers("127.77.4.1", "", out), out

            store.hook = broken
            wanted = {"torn_transaction", "unprocessed_keys"}
            await collector.until(lambda: wanted <= {f.reason for r in collector.readings() for f in r.failures})
        outcomes = {f.reason: f.outcome for r in collector.readings() for f in r.failures}
        assert outcomes == {"torn_transaction": Outcome.WRONG_ANSWER, "unprocessed_keys": Outcome.SERVER_FAULT}


@pytest.mark.slow
async def test_an_item_that_comes_back_after_its_delete_is_caught() -> None:
    """Deletes are part of the writes; a strong read that sees the deleted version is a resurrected delete."""
    async with world() as (dns, store, collector):
        settings = config(
            dns,
            store,
            (collector.url,),
            free_ports(),
            partitions=1,
            operations=("write", "strong_read"),
            cadence_seconds=0.2,
        )
        deleted_items: dict[tuple[str, str], dict[str, Any]] = {}

        def undead(target: str, body: dict[str, Any]) -> Answer | None:
            """Deleted items are remembered, and read again."""
            if target == "DeleteItem":
                key = (body["Key"]["pk"]["S"], body["Key"]["sk"]["S"])
                if key in store.items:
                    deleted_items[key] = store.items[key]
            if target == "GetItem":
                key = (body["Key"]["pk"]["S"], body["Key"]["sk"]["S"])
                if key in deleted_items and key not in store.items:
                    out = json.dumps({"Item": deleted_items[key]}).encode()
                    return 200, store.headers("127.77.4.1", key[0], out), out
            return None

        store.hook = undead
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: any(r.failures for r in collector.readings()))
        failures = [f for r in collector.readings() for f in r.failures]
        assert {f.reason for f in failures} == {"resurrected_delete"}
        assert {f.operation for f in failures} == {OperationClass.STRONG_READ}


@pytest.mark.slow
async def test_another_zones_stale_answer_is_caught_across_zones() -> None:
    """az2 writes, az1 reads az2's items: once az1 has seen a newer version, an older one is a stale read, with its age."""
    async with world() as (dns, store, collector):
        settings = config(
            dns,
            store,
            (collector.url,),
            free_ports(),
            partitions=1,
            zones=("az1", "az2"),
            hosts_per_zone=1,
            connections=("pooled",),
            cadence_seconds=0.2,
        )
        first: dict[str, dict[str, Any]] = {}

        def back_in_time(target: str, body: dict[str, Any]) -> Answer | None:
            """az1's strong reads of az2's item answer with the first version, once it has seen a third."""
            if target == "PutItem":
                first.setdefault(body["Item"]["sk"]["S"], body["Item"])
                return None
            sk = body.get("Key", {}).get("sk", {}).get("S", "")
            if target == "GetItem" and sk == "local/local/az2-canary-1/standard/pooled/main" and old and sk in first:
                out = json.dumps({"Item": first[sk]}).encode()
                return 200, store.headers("127.77.4.1", "canary-0", out), out
            return None

        def read_across() -> bool:
            """az1 (told by its access key) has read az2's item after its third version was written."""
            names = [
                (name, "Credential=az1/" in headers["authorization"])
                for name, headers, body in store.requests
                if (body.get("Key") or body["Item"])["sk"]["S"] == "local/local/az2-canary-1/standard/pooled/main"
            ]
            puts = [i for i, (name, _) in enumerate(names) if name == "PutItem"]
            return len(puts) >= 3 and names[puts[2] :].count(("GetItem", True)) >= 2

        old = False
        store.hook = back_in_time
        reader = settings.model_copy(update={"access_key_id": "az1"})
        async with running(reader, "az1") as one, running(settings, "az2") as two:
            await asyncio.wait_for(one.wait(), 5)
            await asyncio.wait_for(two.wait(), 5)
            await collector.until(read_across)
            old = True
            await collector.until(
                lambda: any(f.reason == "stale_read" and b.host == "az1-canary-1" for b in collector.batches
                            for r in b.readings for f in r.failures)
            )  # fmt: skip
        seen = [f for b in collector.batches if b.host == "az1-canary-1" for r in b.readings for f in r.failures]
        assert {f.reason for f in seen} == {"stale_read"}
        assert all((f.detail or "").startswith("stale by ") for f in seen)


@pytest.mark.slow
async def test_one_bad_router_of_three_behind_a_name_is_found() -> None:
    """Every address is probed in turn, and all failures name the bad one."""
    async with world() as (dns, store, collector):
        answer = store.answer

        def one_is_bad(address: str, headers: dict[str, str], body: bytes) -> Answer:
            if address == ADDRESSES[1]:
                out = b'{"__type": "x#InternalServerError", "message": "bad router"}'
                return 500, {"x-router": "az2-router-1"}, out
            return answer(address, headers, body)

        settings = config(dns, store, (collector.url,), free_ports(), partitions=3, extra_probes_per_second=0)
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            store.answer = one_is_bad  # type: ignore[method-assign]
            await collector.until(lambda: sum(len(r.failures) for r in collector.readings()) >= 12)
        failures = [f for r in collector.readings() for f in r.failures]
        assert {(f.peer, f.address) for f in failures} == {(f"{ADDRESSES[1]}:{store.port}", "az2-router-1")}
        assert {f.connection for f in failures} == {Connection.FRESH, Connection.POOLED}
        good = {r.series.address for r in collector.readings() if r.counts.get(Outcome.SUCCESS)}
        assert {"az1-router-1", "az3-router-1"} <= good


@pytest.mark.usefixtures("ignore_stalls")
@pytest.mark.slow
async def test_a_failing_partition_gets_extra_probes_within_the_budget_until_it_recovers() -> None:
    """The other two partitions get none."""
    async with world() as (dns, store, collector):
        store.partition_of = lambda pk: f"p{int(pk.rsplit('-', 1)[1]) % 3}"  # type: ignore[method-assign]
        settings = config(
            dns,
            store,
            (collector.url,),
            free_ports(),
            partitions=3,
            operations=("strong_read",),
            connections=("pooled",),
            cadence_seconds=1.0,
            hosts_per_zone=1,
            extra_probes_per_second=2.0,
        )

        def broken(target: str, body: dict[str, Any]) -> Answer | None:
            if body["Key"]["pk"]["S"] == "canary-1":
                return 500, {"x-partition": "p1"}, b'{"__type": "x#InternalServerError"}'
            return None

        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            store.hook = broken
            await collector.until(lambda: any(r.failures for r in collector.readings()))
            store.requests.clear()
            await asyncio.sleep(6.0)
            fields = [body["Key"]["pk"]["S"] for _, _, body in store.requests]
            page = (await call(settings.admin_ports["az1"], "/metrics"))[1]
        assert 9 <= fields.count("canary-1") <= 2 + 2 * 6 + 2  # the plan's two, two a second, the bucket
        assert fields.count("canary-0") <= 3
        assert b'canary_quarantined_places{host="az1-canary-1"} 1.0' in page


@pytest.mark.slow
async def test_calls_and_their_attempts_are_counted_separately() -> None:
    """Every second attempt fails: the calls succeed all the same, and the failures are kept as attempts."""
    async with world() as (dns, store, collector):
        turn = itertools.count()

        def flaky(target: str, body: dict[str, Any]) -> Answer | None:
            sk = (body.get("Key") or body.get("Item") or {}).get("sk", {}).get("S", "")
            if sk.endswith("/sdk") and next(turn) % 2 == 0:
                return 500, {}, b'{"__type": "x#InternalServerError"}'
            return None

        store.hook = flaky
        settings = config(dns, store, (collector.url,), free_ports(), sdk=SdkConfig(cadence_seconds=0.1))

        def counted(level: Level, outcome: Outcome) -> int:
            readings = [r for r in collector.readings() if r.series.level is level]
            return sum(r.counts.get(outcome, 0) for r in readings)

        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: counted(Level.CALL, Outcome.SUCCESS) >= 15)
            page = (await call(settings.admin_ports["az1"], "/metrics"))[1]
        assert counted(Level.CALL, Outcome.SERVER_FAULT) == 0
        assert counted(Level.ATTEMPT, Outcome.SERVER_FAULT) >= 15
        assert {r.series.host for r in collector.readings() if r.series.level is Level.CALL} == {"az1-canary-1"}
        assert b'canary_sdk_calls_total{endpoint="standard",operation="write",outcome="success"}' in page
        retry_headers = [headers["amz-sdk-request"] for _, headers, _ in store.requests]
        assert "attempt=2; max=4" in retry_headers


@pytest.mark.slow
async def test_a_split_partition_gets_a_key_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a split there are more partitions than were configured, and each is probed."""
    monkeypatch.setattr("canary.dynamodb.keys.RELEARN_GAP_SECONDS", 0.1)
    async with world() as (dns, store, collector):
        store.partition_of = lambda pk: f"p{int(pk.rsplit('-', 1)[1]) % 2}"  # type: ignore[method-assign]
        settings = config(dns, store, (collector.url,), free_ports(), partitions=2)
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            store.partition_of = lambda pk: f"q{int(pk.rsplit('-', 1)[1]) % 4}"  # type: ignore[method-assign]
            await collector.until(
                lambda: {"q0", "q1", "q2", "q3"} <= {r.series.partition for r in collector.readings()}
            )


@pytest.mark.slow
async def test_partitions_that_were_split_before_the_start_get_keys() -> None:
    """The name of a split's child tells a new canary that there are more partitions than were configured."""
    names = ("1", "0a", "0ba", "0bb")
    async with world() as (dns, store, collector):
        store.partition_of = lambda pk: names[int(pk.rsplit("-", 1)[1]) % 4]  # type: ignore[method-assign]
        async with running(config(dns, store, (collector.url,), free_ports(), partitions=2)):
            await collector.until(lambda: {*names} <= {r.series.partition for r in collector.readings()})


async def test_checks_run_with_or_without_a_store(tmp_path: Path) -> None:
    """A check's series is operation check, its name the endpoint, its service the table; a failure has reason and phase."""
    async with world() as (dns, store, collector):
        checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python(
            [
                {
                    "kind": "dns",
                    "name": "name",
                    "service": "shop",
                    "query": "dynamodb.local.test",
                    "cadence_seconds": 0.3,
                },
                {"kind": "tcp", "name": "port", "host": "127.0.0.1", "port": 9, "cadence_seconds": 0.3},
            ]
        )
        settings = config(dns, store, (collector.url,), free_ports(), checks=checks, endpoints=())
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: {r.series.check for r in collector.readings()} == {"name", "port"})
        assert {r.series.operation for r in collector.readings()} == {OperationClass.CHECK}
        assert {(r.series.check, r.series.resource) for r in collector.readings()} == {
            ("name", "shop"),
            ("port", "port"),
        }
        failures = [f for r in collector.readings() for f in r.failures]
        assert {(f.check, f.reason, f.peer) for f in failures} == {("port", "connect_refused", "127.0.0.1:9")}
        assert store.requests == []


@pytest.mark.slow
async def test_a_certificate_that_expires_soon_is_a_warning_beside_the_success(tmp_path: Path) -> None:
    """Each attempt succeeds. The warning comes with the first, and is not stored again at every probe."""
    context, authority = certificate(tmp_path, days=3.0, hosts=("127.0.0.1",))
    server = await asyncio.start_server(answer_ok, "127.0.0.1", 0, ssl=context)
    fields = {"kind": "tls", "name": "shop", "host": "127.0.0.1", "port": server.sockets[0].getsockname()[1]}
    async with server, world() as (dns, store, collector):
        checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python([fields | {"ca_file": authority, "min_days": 5, "cadence_seconds": 0.3}])  # fmt: skip
        settings = config(dns, store, (collector.url,), free_ports(), checks=checks, endpoints=())
        async with running(settings):
            await collector.until(lambda: sum(sum(r.counts.values()) for r in collector.readings()) > 3)
    readings = [reading for reading in collector.readings() if reading.series.level is Level.ATTEMPT]
    assert {outcome for reading in readings for outcome in reading.counts} == {Outcome.SUCCESS}
    warnings = [(reading.series.host, warning.reason) for reading in readings for warning in reading.failures]
    assert {reason for _, reason in warnings} == {"certificate_expires_soon"}
    assert len(warnings) == len(set(warnings))
    for result in (result for reading in readings for result in reading.failures):
        assert int(result.attributes["certificate_expires_at"]) - result.at == pytest.approx(3 * 86_400, abs=600)


@pytest.mark.slow
async def test_a_zone_of_any_name_gets_a_port_from_its_position(monkeypatch: pytest.MonkeyPatch) -> None:
    """The canary of a zone that admin_ports does not name starts, and listens at a port that no other zone has."""
    first = free_port()
    monkeypatch.setattr("canary.config.FIRST_ADMIN_PORT", first)
    async with world() as (dns, store, collector):
        settings = config(dns, store, (collector.url,), {"south": first + 1}, zones=("europe north", "south", "3"))
        assert [settings.admin_port(zone) for zone in settings.zones] == [first, first + 1, first + 2]
        async with running(settings, "europe north") as ready:
            await asyncio.wait_for(ready.wait(), 30)
            assert (await call(first, "/ready"))[0] == 200


@pytest.mark.slow
async def test_a_python_probe_that_is_not_installed_is_reported_to_the_centre() -> None:
    """The alternative would be a check that silently never runs."""
    async with world() as (dns, store, collector):
        checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python([{"kind": "python", "name": "q", "probe": "none"}])
        async with running(config(dns, store, (collector.url,), free_ports(), checks=checks)) as ready:
            await asyncio.wait_for(ready.wait(), 60)
    report = next(batch.health.report for batch in collector.batches if batch.health and batch.health.report)
    (unusable,) = report.unusable
    assert unusable.check == "q"
    assert "fivenines.probes" in unusable.detail


async def test_a_users_service_is_resolved_by_the_system_resolver() -> None:
    """The store's names need its own name server. Meanwhile localhost is probed, and an unknown name fails alone."""
    async with world() as (dns, store, collector):
        site = await asyncio.start_server(answer_ok, "127.0.0.1", 0)
        port = site.sockets[0].getsockname()[1]
        checks = TypeAdapter(tuple[AnyCheck, ...]).validate_python(
            [
                {"kind": "http", "name": name, "url": f"http://{host}:{port}/", "cadence_seconds": 0.3}
                for name, host in (("name", "localhost"), ("address", "127.0.0.1"), ("nobody", "nobody.local.test"))
            ]
        )
        domains = {"local.test": f"127.0.0.1:{dns.port}"}
        settings = config(
            dns, store, (collector.url,), free_ports(), checks=checks, resolver=None, domain_resolvers=domains
        )

        def successes() -> set[str]:
            return {r.series.check for r in collector.readings() if r.counts.get(Outcome.SUCCESS)}

        async with site, running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            await collector.until(lambda: {"standard", "name", "address"} <= successes())
            await collector.until(lambda: any(r.failures for r in collector.readings()))
        assert {(f.check, f.reason) for r in collector.readings() for f in r.failures} == {("nobody", "dns_empty")}


async def answer_ok(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """One HTTP request, answered with 200."""
    with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        await writer.drain()
