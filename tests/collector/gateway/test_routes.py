"""What a location's token allows at a running gateway, in front of a real collector."""

import asyncio
import logging
import ssl
import time
from dataclasses import replace

import pytest
from aiohttp import web
from msgspec import structs

from collector.config.gateway import GatewayConfig
from collector.gateway.boards import ConfirmationRelay
from collector.gateway.certificate import Certificate
from collector.gateway.folder import GatewayFolder
from collector.gateway.ownership import foreign_part, read_outline
from fivenines_core.io.listener import listening
from fivenines_core.model.join_token import pin_of
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Connection, OperationClass, Source
from fivenines_core.wire.confirmation import ConfirmationRequest
from tests.collector.gateway.centre import Centre
from tests.collector.samples import make_batch, make_failure, make_health, make_series, running
from tests.ports import free_port


@pytest.fixture
async def centre(client, tmp_path):
    async with Centre(tmp_path, client.base).running() as running_centre:
        yield running_centre


@pytest.fixture
async def alone(tmp_path):
    """A gateway whose collector is down."""
    async with Centre(tmp_path, f"http://127.0.0.1:{free_port()}").running() as running_centre:
        yield running_centre


def batch_with(**series):
    reading = make_batch().readings[0]
    return make_batch(readings=(reading, replace(reading, series=make_series(**series))))


async def test_a_batch_is_stored_once_and_only_the_collector_rejects_one(centre, client):
    secret, batch = centre.add("az1"), make_batch()
    assert await centre.get("/ready", None) == (200, {"ready": True})
    assert await centre.post(batch, secret) == (200, {"status": "accepted"})
    assert await centre.post(batch, secret) == (200, {"status": "duplicate"})
    status, body = await centre.post(make_batch(2, at=time.time() + 9999), secret)
    assert (status, body["error"]) == (422, "from_the_future")
    status, body = await centre.post(make_batch(host="az2-canary-1"), secret)
    assert (status, body["error"]) == (403, "wrong_location")
    assert "'az2'" in body["detail"]
    assert (await centre.post(b"[", secret))[0] == 400
    assert [entry["host"] for entry in (await client.get("/v1/feed?after=0"))[1]] == ["az1-canary-1"]


@pytest.mark.parametrize(
    "batch",
    [
        make_batch(zone="az2"),
        make_batch(host="az1-router-1"),
        make_batch(host="az1-canary-canary-1"),
        batch_with(zone="az2"),
        batch_with(host="az2-canary-1", zone="az1"),
        batch_with(source=Source.SERVER),
        make_batch(health=structs.replace(make_health(1), zone="az2")),
        make_batch(health=make_health(1, host="az1-canary-2")),
    ],
)
def test_results_of_another_sender_are_rejected_as_foreign(batch):
    assert foreign_part(read_outline(codec.encode(batch)), "az1", ["az1", "az2", "az1-canary"])


def test_a_location_may_have_canary_in_its_name():
    batch = codec.encode(make_batch(host="a-canary-canary-1", zone="a-canary", readings=()))
    assert foreign_part(read_outline(batch), "a-canary", ["a", "a-canary"]) is None


@pytest.mark.slow
async def test_a_token_opens_only_its_own_routes(centre):
    secret = centre.add("az1", "shop")
    centre.add("az2", "blog")
    for path in ("/v1/feed", "/v1/intervals", "/v1/failures", "/v1/incidents", "/metrics", "/v1/batches", "/"):
        assert (await centre.get(path, secret))[0] == 404
    for path in ("/v1/pair", "/v1/counters", "/v1/lease"):
        assert (await centre.request("POST", path, secret))[0] == 404
    _, update = await centre.get("/v1/assignment", secret, location="az2")
    assert update["assignment"]["settings"] == {"checks": ["shop"]}


async def test_a_wrong_token_is_refused_and_logged_once(alone, caplog):
    alone.add("az1")
    with caplog.at_level(logging.INFO):
        for secret in (None, "wrong"):
            responses = [await alone.get(path, secret) for path in ("/v1/assignment", "/v1/asks")]
            for status, body in (*responses, await alone.post(make_batch(), secret)):
                assert (status, body["error"]) == (401, "unauthorized")
                assert "fivenines locations add" in body["detail"]
        reader, writer = await asyncio.open_connection("127.0.0.1", alone.port)
        writer.write(b"GET / HTTP/1.1\r\n\r\n")  # somebody who typed http://
        await reader.read()
        writer.close()
    assert len(caplog.records) == 1


async def test_a_held_poll_returns_with_a_change_and_ends_with_a_revocation(alone):
    secret = alone.add("az1", "shop")
    _, unchanged = await alone.get("/v1/assignment", secret, digest="digest+shop", wait=0.02)
    assert unchanged["assignment"] is None
    assert unchanged["waited_seconds"] > 0
    poll = asyncio.create_task(alone.get("/v1/assignment", secret, digest="digest+shop", wait=30))
    await alone.until_held(alone.board.changed)
    alone.add("az2")
    alone.assign("az1", "blog")
    assert (await poll)[1]["assignment"]["digest"] == "digest+blog"
    polls = asyncio.gather(
        alone.get("/v1/assignment", secret, digest="digest+blog", wait=30),
        alone.get("/v1/asks", secret, after=0, wait=30),
    )
    await alone.until_held(alone.board.changed)
    alone.remove("az1")
    for status, body in (await alone.post(make_batch(), secret), *await polls):
        assert (status, body["error"]) == (401, "revoked")
        assert "az1" in body["detail"]


async def test_a_new_location_waits_for_its_first_assignment(alone):
    secret = alone.add("az1")
    alone.board.publish({}, ())
    poll = asyncio.create_task(alone.get("/v1/assignment", secret))
    await alone.until_held(alone.board.changed)
    alone.assign("az1", "shop")
    assert (await poll)[1]["assignment"]["digest"] == "digest+shop"


async def test_a_lost_registry_revokes_nobody(alone):
    secret = alone.add("az1")
    assert (await alone.get("/v1/assignment", secret))[0] == 200
    alone.folder.registry_file.unlink()
    assert (await alone.get("/v1/assignment", secret))[0] == 200
    assert (await alone.get("/v1/assignment", "perhaps-added-just-before"))[0] == 503


@pytest.mark.slow
async def test_a_location_gets_only_the_confirmation_requests_of_its_checks(centre):
    failing, secret = centre.add("az1", "shop", "private"), centre.add("az2", "shop")
    after = (await centre.get("/v1/asks", secret))[1]["after"]
    poll = asyncio.create_task(centre.get("/v1/asks", secret, after=after, wait=30))
    for sequence, check in enumerate(("private", "shop"), 1):
        failure = make_failure(time.time() + 60, check=check, resource=check, operation=OperationClass.CHECK)
        reading = replace(make_batch().readings[0], failures=(failure,))
        await centre.post(make_batch(sequence, readings=(reading,)), failing)
    _, page = await poll
    assert [(request["zone"], request["endpoint"]) for request in page["asks"]] == [("az1", "shop")]
    assert (await centre.get("/v1/asks", secret, after=page["after"]))[1]["asks"] == []


def test_confirmation_requests_come_in_pages_and_expire():
    now = 0.0
    relay, kind = ConfirmationRelay(lambda: now), {"operation": OperationClass.CHECK, "connection": Connection.FRESH}
    relay.add([ConfirmationRequest(number=n, at=0, zone="a", host="h", check="shop", **kind) for n in range(1500)])
    first = relay.list_after(0, {"shop"})
    assert [request.number for request in (*first.asks, *relay.list_after(first.after, {"shop"}).asks)] == [
        *range(1500)
    ]
    assert len(first.asks) == 1000
    now = 6.0
    assert relay.list_after(0, {"shop"}).asks == ()


async def test_without_a_collector_a_batch_is_certainly_not_stored(alone):
    status, body = await alone.post(make_batch(), alone.add("az1"))
    assert (status, body["error"]) == (503, "busy")
    assert await alone.get("/ready", None) == (503, {"ready": False})


@pytest.mark.slow
async def test_the_gateways_own_wrong_token_is_not_the_canarys(config_of, tmp_path):
    (tmp_path / "token").write_text("write-token")
    async with running(config_of(token_file=tmp_path / "token")) as collector:
        async with Centre(tmp_path, collector.base).running() as centre:
            status, body = await centre.post(make_batch(), secret := centre.add("az1"))
            assert (status, body["error"]) == (503, "busy")
        async with Centre(tmp_path, collector.base, tmp_path / "token").running() as centre:
            assert (await centre.post(make_batch(), secret))[0] == 200


async def test_a_response_that_is_no_verdict_leaves_the_batch_in_doubt(tmp_path):
    statuses, port, application = [200, 400, 502, None], free_port(), web.Application()

    async def respond(request):
        await request.read()
        if (status := statuses.pop()) is None:
            request.transport.abort()
        return web.Response(status=status or 200, text="<html>a proxy</html>")

    application.router.add_post("/v1/batches", respond)
    async with (
        listening(application, "127.0.0.1", port),
        Centre(tmp_path, f"http://127.0.0.1:{port}").running() as centre,
    ):
        secret = centre.add("az1")
        for _ in range(4):
            status, body = await centre.post(make_batch(), secret)
            assert (status, body["error"]) == (503, "collector_unavailable")
    assert statuses == []


async def test_a_body_is_not_awaited_without_a_token_or_if_too_long(tmp_path):
    async with Centre(tmp_path, f"http://127.0.0.1:{free_port()}", tls=False, url="mon.example").running() as centre:
        for secret, length, status in (("wrong", 100, b"401"), (centre.add("az1"), 5_000_000, b"413")):
            reader, writer = await asyncio.open_connection("127.0.0.1", centre.port)
            head = f"POST /v1/batches HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {secret}\r\nContent-Length: {length}"
            writer.write(f"{head}\r\n\r\n".encode())
            assert status in await reader.readline()
            writer.close()


async def served_pin(port):
    pem = await asyncio.to_thread(ssl.get_server_certificate, ("127.0.0.1", port))
    return pin_of(ssl.PEM_cert_to_DER_cert(pem))


async def test_the_generated_certificate_is_the_one_that_tokens_pin(alone):
    assert await served_pin(alone.port) == Certificate(alone.config, alone.folder).pin


async def test_a_renewed_certificate_is_served_without_a_restart(tmp_path):
    old, new = GatewayFolder(tmp_path / "old"), GatewayFolder(tmp_path / "new")
    pins, file = [Certificate(GatewayConfig(), folder).pin for folder in (old, new)], old.certificate_file
    async with Centre(
        tmp_path, f"http://127.0.0.1:{free_port()}", certificate_file=file, key_file=file
    ).running() as centre:
        assert await served_pin(centre.port) == pins[0]
        new.certificate_file.replace(file)
        assert await served_pin(centre.port) == pins[1]
