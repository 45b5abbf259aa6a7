"""Finding the canaries of other zones, and using them in the self-check."""

import asyncio
import time
from contextlib import closing

import pytest
from pydantic import ValidationError

from canary.client.clock import Clock
from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.trace import AttemptFailed
from canary.config import CanaryConfig
from canary.self_check.host_health import EchoResult, failed_checks
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner, serve_loopback

SAME_PORT = {"az1": 8091, "az2": 8091, "az3": 8091}


@pytest.mark.parametrize(
    ("written", "found"),
    [
        ("canary-az2", ("canary-az2", 8091)),
        ("10.0.2.10:9000", ("10.0.2.10", 9000)),
        ("2001:db8::2", ("2001:db8::2", 8091)),
        ("[2001:db8::2]:9000", ("2001:db8::2", 9000)),
    ],
)
def test_a_host_checks_the_other_zones_and_never_itself(written: str, found: tuple[str, int]) -> None:
    """az3 is not named, and admin_host with its port is az1's own canary."""
    config = CanaryConfig(admin_host="0.0.0.0", admin_ports=SAME_PORT, peers={"az2": written})
    assert config.echoes("az1") == {"az1": ("0.0.0.0", 8091), "az2": found}


@pytest.mark.parametrize("written", ["", "http://canary-az2:8091", "canary-az2:", "canary-az2:port", "canary az2"])
def test_an_invalid_peer_address_is_rejected_by_the_configuration(written: str) -> None:
    with pytest.raises(ValidationError, match="write HOST or HOST:PORT"):
        CanaryConfig(peers={"az2": written})


def test_a_peer_in_an_unknown_zone_is_refused_by_the_configuration() -> None:
    with pytest.raises(ValidationError, match="peers names az9; zones are az1, az2, az3"):
        CanaryConfig(peers={"az9": "canary-az9"})


async def test_a_peer_is_still_known_when_dns_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its clock is compared with ours, and it is then reached at its last address.

    A name that never resolved is ignored.
    """
    is_up = True

    async def look_up(name: str) -> tuple[str, ...]:
        if not is_up or name != "canary-az2":
            raise AttemptFailed("dns_servfail")
        return ("127.0.0.1",)

    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        body = b'{"at": %f}' % (time.time() - 60)
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        with closing(writer):
            await reader.read()

    monkeypatch.setattr("canary.self_check.selfcheck.machine_addresses", look_up)
    monkeypatch.setattr("canary.self_check.selfcheck.ECHO_TIMEOUT_SECONDS", 30.0)
    server = await asyncio.start_server(echo, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    loopback, loopback_port = await serve_loopback()
    network = Network(Party("h", "az1", "canary"), {}, PathMap(CanaryConfig()))
    runner = SelfCheckRunner(
        "h", "az1", network=network, clock=Clock(), ticker=LagTicker(), loopback_port=loopback_port,
        echoes={"az2": ("canary-az2", port), "az3": ("canary-az3", port)}, on_change=lambda: None,
    )  # fmt: skip
    look = await runner._run_check()
    assert look.other_zones == {"az2": EchoResult.ANSWERED, "az3": EchoResult.UNKNOWN}
    assert 50_000 < (look.clock_offset_ms or 0) < 70_000
    is_up = False
    server.close()
    for _ in range(2):
        assert (await runner._run_check()).other_zones == {"az2": EchoResult.REFUSED, "az3": EchoResult.UNKNOWN}
    loopback.close()


async def test_powered_off_machines_do_not_make_a_host_distrust_itself() -> None:
    """With two of three zones down, only the third canary can report that."""
    loopback, loopback_port = await serve_loopback()
    network = Network(Party("h", "az1", "canary"), {}, PathMap(CanaryConfig()))
    runner = SelfCheckRunner(
        "h", "az1", network=network, clock=Clock(), ticker=LagTicker(), loopback_port=loopback_port,
        echoes={"az2": ("192.0.2.2", 8091), "az3": ("192.0.2.3", 8091)}, on_change=lambda: None, peers=("az2", "az3"),
    )  # fmt: skip
    runner._echo = no_echo  # type: ignore[method-assign]
    assert failed_checks(await runner._run_check()) == ()
    loopback.close()


async def no_echo(_host: str, _port: int) -> tuple[EchoResult, None]:
    """Simulate an echo that gets no response."""
    return EchoResult.SILENT, None
