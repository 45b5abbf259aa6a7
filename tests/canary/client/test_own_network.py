"""A canary without a network reports its own fault, not an outage of the services."""

import errno
import socket
from pathlib import Path
from typing import Any

import pytest

from canary.client import attempt, resolver
from canary.client.attempt import record_failure
from canary.client.classify import TIMEOUT_REASONS
from canary.client.own_network import has_ipv6, has_network
from canary.client.resolver import Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from canary.kinds.http import HttpCheck
from fivenines_core.wire.categories import Phase
from tests.canary.running.fake_stack import free_ports, running
from tests.canary.world import collector_server, config, dns_server, store_server

HEAD = "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT\n"
ETHERNET = "eth0 0000000A 00000000 0001 0 0 0 00FFFFFF 0 0 0\n"
IPV6 = f"{'0' * 32} 00 {'0' * 32} 00 {'0' * 32} ffffffff 00000001 00000000 00200200 "


@pytest.mark.parametrize(
    ("tables", "there"),
    [
        ({"route": HEAD, "ipv6_route": f"{IPV6} lo\n"}, False),
        ({"route": HEAD}, False),
        ({"route": HEAD + ETHERNET, "ipv6_route": f"{IPV6} lo\n"}, True),
        ({"route": HEAD, "ipv6_route": f"{IPV6} lo\n{IPV6} eth0\n"}, True),
        ({}, True),
    ],
)
def test_a_network_is_a_route_beyond_the_loopback(tmp_path: Path, tables: dict[str, str], there: bool) -> None:
    """The route may be IPv4 or IPv6. A system that does not report its routes is assumed to have one."""
    for name, text in tables.items():
        (tmp_path / name).write_text(text)
    assert has_network(tmp_path) == there


@pytest.mark.parametrize(
    ("address", "interface", "there"),
    [("20010db8", "eth0", True), ("20010db8", "lo", False), ("fd000000", "eth0", False), (None, "eth0", False)],
)
def test_ipv6_needs_a_global_address_and_a_route(
    tmp_path: Path, address: str | None, interface: str, there: bool
) -> None:
    """A container's private address and its default route lead nowhere."""
    (tmp_path / "ipv6_route").write_text(f"{IPV6} {interface}\n")
    if address:
        (tmp_path / "if_inet6").write_text(f"{address}{'0' * 23}1 02 40 00 80 {interface}\n")
    assert has_ipv6(tmp_path) == there


@pytest.mark.parametrize(("there", "reason"), [(True, "connect_unreachable"), (False, "no_network")])
def test_an_unreachable_address_is_the_machines_own_fault_only_without_a_network(
    monkeypatch: pytest.MonkeyPatch, there: bool, reason: str
) -> None:
    monkeypatch.setattr(attempt, "has_network", lambda: there)
    trace = Trace(phase=Phase.TCP)
    record_failure(trace, OSError(errno.ENETUNREACH, "no way"))
    assert trace.verdict is not None
    assert trace.verdict.reason == reason


@pytest.mark.parametrize(("there", "reason"), [(True, "dns_servfail"), (False, "no_network")])
async def test_failed_lookups_without_a_network_do_not_count_against_the_service(
    monkeypatch: pytest.MonkeyPatch, there: bool, reason: str
) -> None:
    def look_up(*_: Any, **__: Any) -> Any:
        raise socket.gaierror(socket.EAI_AGAIN, "try again")

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    monkeypatch.setattr(resolver, "has_network", lambda: there)
    with pytest.raises(AttemptFailed, match=reason):
        await Resolver(None).resolve(EndpointConfig(name="it", host="shop.test", port=80))


@pytest.mark.slow
async def test_a_host_that_loses_its_network_fails_nothing_and_says_why(monkeypatch: pytest.MonkeyPatch) -> None:
    """Attempts at a store and checks are unobserved from then on, with the reason."""

    async def no_way(*_: Any) -> Any:
        raise OSError(errno.ENETUNREACH, "no way")

    async with dns_server() as dns, store_server() as store, collector_server() as collector:
        shop = HttpCheck(kind="http", name="shop", url=f"http://127.0.0.1:{store.port}/", cadence_seconds=0.3)
        async with running(config(dns, store, (collector.url,), free_ports(), checks=(shop,))):
            await collector.until(lambda: "standard" in {one.series.check for one in collector.readings()}, 60.0)
            collector.batches.clear()
            monkeypatch.setattr(attempt, "connect", no_way)
            monkeypatch.setattr(attempt, "has_network", lambda: False)

            def lost() -> set[str | None]:
                unobserved = [one for batch in collector.batches for one in batch.unobserved]
                return {one.check for one in unobserved if one.reason == "no_network"}

            await collector.until(lambda: lost() == {"standard", "shop"}, 60.0)
            failures = [f.reason for one in collector.readings() for f in one.failures if f.check == "standard"]
            assert set(failures) <= TIMEOUT_REASONS  # a busy machine's
