"""A joined canary against a real gateway."""

import asyncio
import contextlib
import math
import time
from types import SimpleNamespace

import aiohttp
import pytest

from canary.joining.folder import JoinedFolder, JoinError
from collector.gateway import routes
from fivenines_core.wire.assignment import GatewayAddress
from fivenines_core.wire.observation import Level, OperationClass, Outcome
from tests.canary.joining.support import assign, counts, joined, reports, token_of
from tests.canary.world import ADDRESSES, collector_server, store_server
from tests.collector.gateway.centre import Centre, until
from tests.ports import free_port
from tests.site import site

pytestmark = pytest.mark.slow


@pytest.fixture
async def scene(tmp_path, monkeypatch):
    monkeypatch.setattr("canary.self_check.host_health.LAG_LIMIT_MS", math.inf)
    async with collector_server() as collector:
        centre = Centre(tmp_path / "centre", collector.url)
        token = token_of(centre, centre.add("far"))
        with site() as shop:
            yield SimpleNamespace(
                centre=centre,
                collector=collector,
                token=token,
                shop=shop,
                folder=JoinedFolder(tmp_path / "far"),
                canary=lambda name="far", **options: joined(tmp_path / name, centre.url, token, **options),
            )


def service(scene, every, **settings):
    return {"url": scene.shop.url(), "every": every, "within": "30s", **settings}


async def test_reloads_add_checks_at_once_and_leave_the_others_alone(scene):
    collector, services = scene.collector, {"rare": service(scene, "24h")}
    assign(scene.centre, services)
    async with scene.centre.running(), scene.canary() as canary:
        await until(lambda: counts(collector, level=Level.CONFIRM))
        for number in range(3):
            services[f"new{number}"] = service(scene, "24h")
            digest = assign(scene.centre, services)
            await until(lambda digest=digest: digest in [report.digest for report in reports(collector)])
            await until(lambda: len(counts(collector, level=Level.CONFIRM)) == len(services))
        assert list(counts(collector, level=Level.CONFIRM).values()) == [1, 1, 1, 1]
        assert canary.lines[-1].startswith("added new2")
        assert canary.lines[-1].endswith("running 4 checks")
    assert len({batch.boot for batch in collector.batches}) == 1
    assert not any(batch.unobserved for batch in collector.batches)


async def test_a_probe_in_flight_outlasts_a_reload_that_removes_its_check(scene):
    arrived, release = asyncio.Event(), asyncio.Event()

    async def respond(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        arrived.set()
        await release.wait()
        writer.write(b"HTTP/1.1 500 Error\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    with contextlib.closing(await asyncio.start_server(respond, "127.0.0.1", port := free_port())):
        assign(scene.centre, {"slow": {"url": f"http://127.0.0.1:{port}/", "every": "24h", "within": "60s"}})
        async with scene.centre.running(), scene.canary():
            await arrived.wait()
            assign(scene.centre, {"other": service(scene, "24h", **{"from": "local"})})
            await until(lambda: [report for report in reports(scene.collector) if report.checks == 0])
            release.set()
            await until(lambda: [reading for reading in scene.collector.readings() if reading.failures])


async def test_it_resumes_while_the_centre_is_away_and_loses_no_result(scene):
    assign(scene.centre, {"shop": service(scene, "0.2s")})
    async with scene.centre.running(), scene.canary():
        await until(lambda: counts(scene.collector))
    async with scene.canary() as canary:
        await until(lambda: scene.folder.status().queued_batches > 1)
        await until(lambda: "results wait on disk" in canary.lines[-1])
        assert not scene.folder.status().connected
        spooled = scene.shop.asked - 1  # one may have been in flight at the stop
        async with scene.centre.running():
            assign(scene.centre, {"shop": service(scene, "0.2s", **{"from": "local"})})
            await until(lambda: canary.lines[-1].endswith("running 0 checks"))
            await until(lambda: counts(scene.collector, level=None).total() >= max(spooled, scene.shop.asked - 1))
            assert counts(scene.collector, level=None).total() <= scene.shop.asked
    assert len({batch.host for batch in scene.collector.batches}) == 1


async def test_a_revoked_canary_stops_and_forgets_its_checks(scene):
    assign(scene.centre, {"shop": service(scene, "1s")})
    async with scene.centre.running(), scene.canary() as canary:
        await until(lambda: scene.folder.last_contact().assignment)
        scene.centre.remove("far")
        with pytest.RaisesGroup(pytest.RaisesExc(JoinError, match="(?s)was revoked.*stopped probing")):
            await canary
    assert scene.folder.last_contact().assignment is None


@pytest.mark.parametrize("ahead", [3600, -3600])
async def test_results_carry_the_centres_time(scene, monkeypatch, ahead):
    wrong = SimpleNamespace(**vars(time) | {"time": lambda: time.time() + ahead})
    for module in ("canary.joining.centre_clock", "canary.client.clock"):
        monkeypatch.setattr(f"{module}.time", wrong)
    assign(scene.centre, {"shop": service(scene, "1s")})
    async with scene.centre.running(), scene.canary() as canary:
        await until(lambda: counts(scene.collector) and reports(scene.collector))
    assert reports(scene.collector)[-1].clock_offset_seconds == pytest.approx(ahead, abs=60)
    assert all(abs(reading.at - time.time()) < 300 for reading in scene.collector.readings())
    assert any(("ahead of" if ahead > 0 else "behind") in line for line in canary.lines)


async def test_a_check_runs_once_its_secret_appears(scene, tmp_path, monkeypatch):
    monkeypatch.setattr("canary.joining.process.RETRY_SECONDS", 0.0)
    assign(scene.centre, {"shop": service(scene, "1s", token_file=str(tmp_path / "secret"))})
    async with scene.centre.running(), scene.canary() as canary:
        (unusable,) = (await until(lambda: reports(scene.collector)))[0].unusable
        assert unusable.reason == "secret_missing"
        assert canary.lines[-1].startswith(f"cannot run {unusable.check}: ")
        (tmp_path / "secret").write_text("word")
        await until(lambda: counts(scene.collector) and not reports(scene.collector)[-1].unusable_count)


async def test_a_gateway_that_is_named_later_takes_over_without_counting_twice(scene, tmp_path, monkeypatch):
    async with collector_server() as second_collector:
        second = Centre(tmp_path / "second", second_collector.url)
        second.folder.update_registry(lambda registry: registry.with_secret("far", scene.token.secret, time.time()))
        services = {"shop": service(scene, "0.2s")}
        for centre in (scene.centre, second):
            assign(centre, services)
        async with second.running(), scene.canary() as canary:
            async with scene.centre.running():
                await until(lambda: counts(scene.collector))
                name_gateway(monkeypatch, GatewayAddress(second.url, token_of(second, "").pin))
                assign(scene.centre, services | {"blog": service(scene, "24h")})
                second.board.honour(scene.centre.board.grants.all())  # as the exchange within a pair does
                await until(lambda: scene.folder.last_contact().other_gateways)
            await until(lambda: counts(second_collector))
            assert not any("removed" in line for line in canary.lines)
            assign(second, {"shop": service(scene, "24h")})
            await until(lambda: "removed" in canary.lines[-1])
            async with scene.centre.running():  # it may have a batch in doubt
                await until(lambda: counts(scene.collector, second_collector, level=None).total() >= scene.shop.asked)
                assert counts(scene.collector, second_collector, level=None).total() == scene.shop.asked


def name_gateway(monkeypatch, address):
    update = routes.AssignmentUpdate
    monkeypatch.setattr(routes, "AssignmentUpdate", lambda **fields: update(**fields | {"other_gateways": (address,)}))


async def test_two_hosts_of_a_location_probe_a_table_that_is_added_later(scene):
    assign(scene.centre, {"shop": service(scene, "24h")})
    async with store_server() as store, scene.centre.running(), scene.canary("one"), scene.canary("two"):
        await until(lambda: len({batch.host for batch in scene.collector.batches}) == 2)
        for table in ("first", "second"):
            services = {table: {"dynamodb": f"http://{ADDRESSES[0]}:{store.port}"}}
            assign(scene.centre, services, canary={"cadence_seconds": 0.5, "deadline_seconds": 30})

            def writers(table=table):
                return {
                    reading.series.host
                    for reading in scene.collector.readings()
                    if reading.series.operation is OperationClass.WRITE and reading.series.table.startswith(table)
                    if reading.counts.get(Outcome.SUCCESS)
                }

            await until(lambda: len(writers()) == 2)
    assert not [failure for reading in scene.collector.readings() for failure in reading.failures]
    assert {sort_key.split("/")[2] for _, sort_key in store.items} == writers()


async def test_the_health_port_is_ready_once_checks_run(scene):
    assign(scene.centre, {"shop": service(scene, "0.2s")})
    url = f"http://127.0.0.1:{(port := free_port())}"
    async with scene.canary(health_address=("127.0.0.1", port)) as canary, aiohttp.ClientSession(url) as session:

        async def get(path):
            async with session.get(path) as response:
                return response.status, await response.text()

        await until(lambda: canary.lines)
        assert [(await get(path))[0] for path in ("/live", "/ready", "/faults")] == [200, 503, 404]
        async with scene.centre.running():
            await until(lambda: counts(scene.collector))
            assign(scene.centre, {"blog": service(scene, "0.2s"), "shop": service(scene, "0.2s")})
            await until(lambda: len(counts(scene.collector)) == 2)
        assert (await get("/ready"))[0] == 200
        samples = [line.rpartition(" ")[0] for line in (await get("/metrics"))[1].splitlines() if line[0] != "#"]
    assert any(sample.startswith("canary_probe_attempts_total") for sample in samples)
    assert len(samples) == len(set(samples))
