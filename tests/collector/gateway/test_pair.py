"""Two gateways share their locations."""

import pytest

from collector.gateway import pair, process
from collector.gateway.certificate import Certificate
from tests.collector.gateway.centre import Centre, until
from tests.ports import free_port


@pytest.fixture
def make_pair(tmp_path, monkeypatch):
    monkeypatch.setattr(pair, "EXCHANGE_SECONDS", 0.05)
    monkeypatch.setattr(process, "REGISTRY_POLL_SECONDS", 0.02)

    def make(tokens=("write-token", "write-token"), **settings):
        ports, centres = [free_port(), free_port()], []
        for name, token, port, other in zip("ab", tokens, ports, ports[::-1], strict=True):
            (file := tmp_path / f"{name}.token").write_text(token)
            peer = f"https://127.0.0.1:{other}"
            centres.append(
                Centre(tmp_path / name, f"http://127.0.0.1:{free_port()}", file, port, peer=peer, **settings)
            )
        return centres

    return make


@pytest.mark.slow
async def test_changes_reach_the_other_gateway_also_after_it_was_down(make_pair):
    a, b = make_pair()
    first = a.add("first")
    async with a.running():
        async with b.running():
            second = b.add("second")
            await until(lambda: a.folder.read_registry().names == b.folder.read_registry().names == ("first", "second"))
            assert (await b.get("/v1/asks", first))[0] == (await a.get("/v1/asks", second))[0] == 200
            assert (await a.request("POST", "/v1/pair", first, data=b"x" * 40))[0] == 401
            await until(a.folder.read_peer)
        a.remove("second")
        async with b.running():
            await until(lambda: b.folder.read_registry().names == ("first",))
            assert (await b.get("/v1/asks", second))[1]["error"] == "revoked"
    async with a.running():
        others = (await a.get("/v1/assignment", first))[1]["other_gateways"]
        assert others == [{"url": b.url, "pin": Certificate(b.config, b.folder).pin}]
        assert (await a.get("/v1/assignment", "perhaps-added-at-the-other"))[0] == 503


async def test_gateways_with_different_tokens_share_nothing_and_say_why(make_pair, caplog, monkeypatch):
    monkeypatch.setattr("collector.gateway.quiet_log.PAUSE_SECONDS", 0)
    a, b = make_pair(("one-token", "another-token"))
    a.add("first")
    async with a.running(), b.running():
        await until(lambda: "different tokens in collector.token_file" in caplog.text)
    assert (b.folder.read_registry().names, a.folder.read_peer()) == ((), None)


async def test_one_address_for_both_gateways_is_reported(make_pair, caplog):
    a, b = make_pair(url="https://balancer.example")
    async with a.running(), b.running():
        await until(lambda: "both have the same gateway.url" in caplog.text)
    assert b.folder.read_peer() is None


async def test_a_gateway_is_not_its_own_peer(tmp_path, caplog):
    (token := tmp_path / "token").write_text("write-token")
    port = free_port()
    centre = Centre(tmp_path, f"http://127.0.0.1:{free_port()}", token, port, peer=f"127.0.0.1:{port}")
    async with centre.running():
        await until(lambda: "this gateway itself" in caplog.text)
    assert centre.folder.read_peer() is None
