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
from fivenines_core.wire.categories import Level, OperationClass, Outcome
from tests.canary.joining.support import assign, counts, joined, reports, token_of
from tests.canary.world import ADDRESSES, collector_server, store_server
from tests.collector.gateway.centre import Centre, until
from tests.ports import free_port
from tests.site import site

pytestmark = pytest.mark.slow


@pytest.fixture
async def centre_and_canary(tmp_path, monkeypatch):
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


def service(centre_and_canary, every, **settings):
    return {"url": centre_and_canary.shop.url(), "every": every, "within": "30s", **settings}


async def test_reloads_add_checks_at_once_and_leave_the_others_alone(centre_and_canary):
    collector, services = centre_and_canary.collector, {"rare": service(centre_and_canary, "24h")}
    assign(centre_and_canary.centre, services)
    async with centre_and_canary.centre.running(), centre_and_canary.canary() as canary:
        await until(lambda: counts(collector, level=Level.CONFIRM))
        for number in range(3):
            services[f"new{number}"] = service(centre_and_canary, "24h")
            digest = assign(centre_and_canary.centre, services)
            await until(lambda digest=digest: digest in [report.digest for report in reports(collector)])
            await until(lambda: len(counts(collector, level=Level.CONFIRM)) == len(services))
        assert list(counts(collector, level=Level.CONFIRM).values()) == [1, 1, 1, 1]
        assert canary.lines[-1].startswith("added new2")
        assert canary.lines[-1].endswith("running 4 checks")
    assert len({batch.boot for batch in collector.batches}) == 1
    assert not any(batch.unobserved for batch in collector.batches)


async def test_a_probe_in_flight_outlasts_a_reload_that_removes_its_check(centre_and_canary):
    arrived, release = asyncio.Event(), asyncio.Event()

    async def respond(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        arrived.set()
        await release.wait()
        writer.write(b"HTTP/1.1 500 Error\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    with contextlib.closing(await asyncio.start_server(respond, "127.0.0.1", port := free_port())):
        assign(
            centre_and_canary.centre, {"slow": {"url": f"http://127.0.0.1:{port}/", "every": "24h", "within": "60s"}}
        )
        async with centre_and_canary.centre.running(), centre_and_canary.canary():
            await arrived.wait()
            assign(centre_and_canary.centre, {"other": service(centre_and_canary, "24h", **{"from": "local"})})
            await until(lambda: [report for report in reports(centre_and_canary.collector) if report.checks == 0])
            release.set()
            await until(lambda: [reading for reading in centre_and_canary.collector.readings() if reading.failures])


async def test_it_resumes_while_the_centre_is_away_and_loses_no_result(centre_and_canary):
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "0.2s")})
    async with centre_and_canary.centre.running(), centre_and_canary.canary():
        await until(lambda: counts(centre_and_canary.collector))
    async with centre_and_canary.canary() as canary:
        await until(lambda: centre_and_canary.folder.status().queued_batches > 1)
        await until(lambda: "results wait on disk" in canary.lines[-1])
        assert not centre_and_canary.folder.status().connected
        spooled = centre_and_canary.shop.asked - 1  # one may have been in flight at the stop
        async with centre_and_canary.centre.running():
            assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "0.2s", **{"from": "local"})})
            await until(lambda: canary.lines[-1].endswith("running 0 checks"))
            await until(
                lambda: (
                    counts(centre_and_canary.collector, level=None).total()
                    >= max(spooled, centre_and_canary.shop.asked - 1)
                )
            )
            assert counts(centre_and_canary.collector, level=None).total() <= centre_and_canary.shop.asked
    assert len({batch.host for batch in centre_and_canary.collector.batches}) == 1


async def test_a_revoked_canary_stops_and_forgets_its_checks(centre_and_canary):
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "1s")})
    async with centre_and_canary.centre.running(), centre_and_canary.canary() as canary:
        await until(lambda: centre_and_canary.folder.last_contact().assignment)
        centre_and_canary.centre.remove("far")
        with pytest.RaisesGroup(pytest.RaisesExc(JoinError, match="(?s)was revoked.*stopped probing")):
            await canary
    assert centre_and_canary.folder.last_contact().assignment is None


@pytest.mark.parametrize("ahead", [3600, -3600])
async def test_results_carry_the_centres_time(centre_and_canary, monkeypatch, ahead):
    wrong = SimpleNamespace(**vars(time) | {"time": lambda: time.time() + ahead})
    for module in ("canary.joining.centre_clock", "canary.client.clock"):
        monkeypatch.setattr(f"{module}.time", wrong)
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "1s")})
    async with centre_and_canary.centre.running(), centre_and_canary.canary() as canary:
        await until(lambda: counts(centre_and_canary.collector) and reports(centre_and_canary.collector))
    assert reports(centre_and_canary.collector)[-1].clock_offset_seconds == pytest.approx(ahead, abs=60)
    assert all(abs(reading.at - time.time()) < 300 for reading in centre_and_canary.collector.readings())
    assert any(("ahead of" if ahead > 0 else "behind") in line for line in canary.lines)


async def test_a_check_runs_once_its_secret_appears(centre_and_canary, tmp_path, monkeypatch):
    monkeypatch.setattr("canary.joining.process.RETRY_SECONDS", 0.0)
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "1s", token_file=str(tmp_path / "secret"))})
    async with centre_and_canary.centre.running(), centre_and_canary.canary() as canary:
        (unusable,) = (await until(lambda: reports(centre_and_canary.collector)))[0].unusable
        assert unusable.reason == "secret_missing"
        assert canary.lines[-1].startswith(f"cannot run {unusable.check}: ")
        (tmp_path / "secret").write_text("word")
        await until(
            lambda: counts(centre_and_canary.collector) and not reports(centre_and_canary.collector)[-1].unusable_count
        )


async def test_a_gateway_that_is_named_later_takes_over_without_counting_twice(
    centre_and_canary, tmp_path, monkeypatch
):
    async with collector_server() as second_collector:
        second = Centre(tmp_path / "second", second_collector.url)
        second.folder.update_registry(
            lambda registry: registry.with_secret("far", centre_and_canary.token.secret, time.time())
        )
        services = {"shop": service(centre_and_canary, "0.2s")}
        for centre in (centre_and_canary.centre, second):
            assign(centre, services)
        async with second.running(), centre_and_canary.canary() as canary:
            async with centre_and_canary.centre.running():
                await until(lambda: counts(centre_and_canary.collector))
                name_gateway(monkeypatch, GatewayAddress(second.url, token_of(second, "").pin))
                assign(centre_and_canary.centre, services | {"blog": service(centre_and_canary, "24h")})
                second.board.honour(centre_and_canary.centre.board.grants.all())  # as the exchange within a pair does
                await until(lambda: centre_and_canary.folder.last_contact().other_gateways)
            await until(lambda: counts(second_collector))
            assert not any("removed" in line for line in canary.lines)
            assign(second, {"shop": service(centre_and_canary, "24h")})
            await until(lambda: "removed" in canary.lines[-1])
            async with centre_and_canary.centre.running():  # it may have a batch in doubt
                await until(
                    lambda: (
                        counts(centre_and_canary.collector, second_collector, level=None).total()
                        >= centre_and_canary.shop.asked
                    )
                )
                assert (
                    counts(centre_and_canary.collector, second_collector, level=None).total()
                    == centre_and_canary.shop.asked
                )


def name_gateway(monkeypatch, address):
    update = routes.AssignmentUpdate
    monkeypatch.setattr(routes, "AssignmentUpdate", lambda **fields: update(**fields | {"other_gateways": (address,)}))


async def test_two_hosts_of_a_location_probe_a_table_that_is_added_later(centre_and_canary):
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "24h")})
    async with (
        store_server() as store,
        centre_and_canary.centre.running(),
        centre_and_canary.canary("one"),
        centre_and_canary.canary("two"),
    ):
        await until(lambda: len({batch.host for batch in centre_and_canary.collector.batches}) == 2)
        for table in ("first", "second"):
            services = {table: {"dynamodb": f"http://{ADDRESSES[0]}:{store.port}"}}
            assign(centre_and_canary.centre, services, canary={"cadence_seconds": 0.5, "deadline_seconds": 30})

            def writers(table=table):
                return {
                    reading.series.host
                    for reading in centre_and_canary.collector.readings()
                    if reading.series.operation is OperationClass.WRITE and reading.series.resource.startswith(table)
                    if reading.counts.get(Outcome.SUCCESS)
                }

            await until(lambda: len(writers()) == 2)
    assert not [failure for reading in centre_and_canary.collector.readings() for failure in reading.failures]
    assert {sort_key.split("/")[2] for _, sort_key in store.items} == writers()


async def test_the_health_port_is_ready_once_checks_run(centre_and_canary):
    assign(centre_and_canary.centre, {"shop": service(centre_and_canary, "0.2s")})
    url = f"http://127.0.0.1:{(port := free_port())}"
    async with (
        centre_and_canary.canary(health_address=("127.0.0.1", port)) as canary,
        aiohttp.ClientSession(url) as session,
    ):

        async def get(path):
            async with session.get(path) as response:
                return response.status, await response.text()

        await until(lambda: canary.lines)
        assert [(await get(path))[0] for path in ("/live", "/ready", "/faults")] == [200, 503, 404]
        async with centre_and_canary.centre.running():
            await until(lambda: counts(centre_and_canary.collector))
            assign(
                centre_and_canary.centre,
                {"blog": service(centre_and_canary, "0.2s"), "shop": service(centre_and_canary, "0.2s")},
            )
            await until(lambda: len(counts(centre_and_canary.collector)) == 2)
        assert (await get("/ready"))[0] == 200
        assert "blog" in (await get("/metrics"))[1]
        async with session.get("/metrics", headers={"Host": "other.example"}) as response:
            assert (response.status, "blog" in await response.text()) == (200, False)
        samples = [line.rpartition(" ")[0] for line in (await get("/metrics"))[1].splitlines() if line[0] != "#"]
    assert any(sample.startswith("canary_probe_attempts_total") for sample in samples)
    assert len(samples) == len(set(samples))
