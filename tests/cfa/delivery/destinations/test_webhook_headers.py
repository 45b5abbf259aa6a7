"""A webhook's own headers reach its receiver, and nobody else."""

import json

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from cfa.config.destinations import Destination
from fivenines.commands.checking.send_test_page import send_test_pages
from fivenines.config import ConfigError, parse
from fivenines_core.model.masking import forget_secrets, without_secrets

pytestmark = pytest.mark.slow
KEY = "swordfish"
URL = "http://127.0.0.1:9/"


@pytest.fixture(autouse=True)
def _own_secrets(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    forget_secrets()


def settings(headers, url=URL, kind="webhook", **more):
    return parse(json.dumps({"notify": {kind: {"url": url, "headers": headers, **more}}}), "f.yaml").cfa


def receiver(seen, **response):
    async def handle(request):
        seen.append(request.headers)
        return web.Response(**response)

    app = web.Application()
    app.router.add_route("*", "/", handle)
    return TestServer(app)


async def test_headers_are_sent_beside_those_of_fivenines(monkeypatch):
    monkeypatch.setenv("WORD", f"{KEY}\n")
    seen = []
    async with receiver(seen) as server:
        headers = {"Authorization": "Token ${WORD}", "X-Priority": 5, "user-agent": "ours"}
        (result,) = await send_test_pages(settings(headers, str(server.make_url("/"))), "ann")
    assert not result.error
    assert seen[0]["Authorization"] == f"Token {KEY}"
    assert seen[0]["X-Priority"] == "5"
    assert seen[0].getall("User-Agent") == ["ours"]
    assert seen[0]["Content-Type"] == "application/json"
    assert seen[0]["Idempotency-Key"]


async def test_a_refusal_that_repeats_a_value_is_masked():
    async with receiver([], status=401, text=f"nobody has {KEY} here") as server:
        config = settings({"X-Who": f"Token {KEY}"}, str(server.make_url("/")))
        (result,) = await send_test_pages(config, "ann")
    assert "HTTP 401 nobody has *** here" in result.error
    assert KEY not in repr(config.destinations)


def test_a_variable_is_masked_whatever_it_looks_like(monkeypatch):
    monkeypatch.setenv("WORD", "carp")
    settings({"X-Who": "${WORD}"})
    assert without_secrets("it is carp") == "it is ***"


@pytest.mark.parametrize("status", [302, 307])
async def test_headers_do_not_follow_a_redirect(status):
    elsewhere = []
    async with (
        receiver(elsewhere) as other,
        receiver([], status=status, headers={"Location": str(other.make_url("/"))}) as server,
    ):
        (result,) = await send_test_pages(settings({"X-Who": KEY}, str(server.make_url("/"))), "ann")
    assert f"HTTP {status}" in result.error
    assert elsewhere == []


@pytest.mark.parametrize(
    ("headers", "more", "problem"),
    [
        ({"X-Who": f"{KEY}\r\nX-Other: 1"}, {}, "line breaks"),
        ({"X-Who": "${TWO_LINES}"}, {}, "line breaks"),
        ({"X-Who\nX-Other": KEY}, {}, "a header's name"),
        ({f"X-Who: {KEY}": "1"}, {}, "a header's name"),
        (f"X-Who: {KEY}", {}, "headers"),
        ([f"X-Who: {KEY}"], {}, "headers"),
        ({"content-type": KEY}, {}, "Content-Type itself"),
        ({"Content-Length": KEY}, {}, "Content-Length itself"),
        ({"HOST": KEY}, {}, "Host itself"),
        ({"Idempotency-Key": KEY}, {}, "Idempotency-Key itself"),
        ({"X-Fivenines-Signature": KEY}, {}, "X-Fivenines-Signature itself"),
        ({"authorization": KEY}, {"token_file": "token"}, "Authorization too"),
        ({"Authorization": KEY}, {"username": "me", "password_file": "password"}, "Authorization too"),
        ({"x-scope-orgid": KEY}, {"tenant": "a"}, "X-Scope-OrgID too"),
        ({"X-Who": KEY}, {"kind": "alertmanager"}, "has no headers"),
    ],
)
def test_a_wrong_header_is_refused_without_its_value(monkeypatch, headers, more, problem):
    monkeypatch.setenv("TWO_LINES", f"{KEY}\nX-Other: 1")
    with pytest.raises(ConfigError, match=problem) as refusal:
        settings(headers, **more)
    assert KEY not in str(refusal.value)


def test_webhooks_that_differ_only_in_a_header_are_different_recipients():
    def address(**headers):
        return Destination(kind="webhook", url=URL, headers=headers).address

    assert len({address(), address(Team="db"), address(Team="web")}) == 3
    assert address(A="1", B="2") == address(B="2", A="1")
