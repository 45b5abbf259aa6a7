"""The choice of resolver: a domain's own name server, the shared one, or the system's."""

import asyncio
import socket
from threading import Event
from typing import Any

import pytest

from canary.client import resolver as resolver_module
from canary.client.attempt import format_host_header
from canary.client.resolver import Addresses, Resolver
from canary.client.trace import AttemptFailed
from canary.config import EndpointConfig
from tests.canary.world import dns_server


async def places(resolver: Resolver, host: str) -> Addresses:
    return await resolver.resolve(EndpointConfig(name="it", host=host, port=80))


async def test_names_in_a_domain_go_to_its_server_and_all_others_to_the_common_one() -> None:
    """The domain itself is included, case does not matter, and the narrowest domain wins.

    A name that only ends alike is outside it.
    """
    async with dns_server() as common, dns_server() as shop, dns_server() as inner:
        names = ("shop.test", "WWW.Shop.test.", "db.inner.shop.test", "workshop.test")
        for server, address in ((common, "192.0.2.1"), (shop, "192.0.2.2"), (inner, "192.0.2.3")):
            server.addresses = {name.lower().strip("."): [address] for name in names}
        domains = {"shop.test": f"127.0.0.1:{shop.port}", "inner.shop.test.": f"127.0.0.1:{inner.port}"}
        resolver = Resolver(f"127.0.0.1:{common.port}", domains)
        try:
            found = [(await places(resolver, name))[0][0] for name in names]
        finally:
            resolver.close()
        assert found == ["192.0.2.2", "192.0.2.2", "192.0.2.3", "192.0.2.1"]


async def test_without_a_common_server_the_system_resolves_all_other_names() -> None:
    """The domain's server gets no query for them, and addresses are not looked up at all."""
    async with dns_server() as dns:
        resolver = Resolver(None, {"shop.test": f"127.0.0.1:{dns.port}"})
        assert await places(resolver, "localhost") == (("127.0.0.1", 80),)
        assert await places(resolver, "192.0.2.7") == (("192.0.2.7", 80),)
        with pytest.raises(AttemptFailed, match="dns_nxdomain"):
            await places(resolver, "no..name")
        assert dns.queries == 0


async def test_a_name_whose_lookup_hangs_delays_no_other(monkeypatch: pytest.MonkeyPatch) -> None:
    """More lookups hang than any pool has threads, and the next name is found all the same."""
    end, look_up = Event(), socket.getaddrinfo

    def some_hang(host: str, *rest: Any, **more: Any) -> Any:
        if host == "hangs.test":
            end.wait()
        return look_up("localhost", *rest, **more)

    monkeypatch.setattr(socket, "getaddrinfo", some_hang)
    resolver = Resolver(None)
    hanging = [asyncio.create_task(places(resolver, "hangs.test")) for _ in range(100)]
    try:
        async with asyncio.timeout(10):
            assert await places(resolver, "well.test") == (("127.0.0.1", 80),)
        assert not any(task.done() for task in hanging)
    finally:
        end.set()
        await asyncio.gather(*hanging)


BOTH = ["192.0.2.1", "2001:db8::1"]


@pytest.mark.parametrize("there", [True, False])
async def test_ipv6_is_used_where_the_machine_has_it_or_a_name_has_nothing_else(
    monkeypatch: pytest.MonkeyPatch, there: bool
) -> None:
    """Otherwise every second attempt at localhost would fail for a service that listens on 127.0.0.1."""
    known = {"localhost": ["127.0.0.1", "::1"], "both.test": BOTH, "six.test": BOTH[1:]}
    monkeypatch.setattr(resolver_module, "has_ipv6", lambda: there)
    monkeypatch.setattr(socket, "getaddrinfo", lambda host, *_, **__: [(0, 0, 0, "", (ip, 0)) for ip in known[host]])
    assert await places(Resolver(None), "localhost") == (("127.0.0.1", 80),)
    async with dns_server() as dns:
        dns.addresses = known
        for resolver in (Resolver(None), Resolver(f"127.0.0.1:{dns.port}")):
            assert [ip for ip, _ in await places(resolver, "both.test")] == (BOTH if there else BOTH[:1])
            assert await places(resolver, "six.test") == (("2001:db8::1", 80),)
            resolver.close()


async def test_a_name_server_that_ignores_ipv6_queries_delays_no_attempt(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resolver_module, "has_ipv6", lambda: True)
    async with dns_server() as dns:
        dns.addresses, dns.mode = {"both.test": BOTH}, "no AAAA"
        resolver = Resolver(f"127.0.0.1:{dns.port}")
        async with asyncio.timeout(10):
            assert await places(resolver, "both.test") == (("192.0.2.1", 80),)
        resolver.close()


def test_an_ipv6_address_stands_in_brackets_in_the_host_header() -> None:
    endpoint = EndpointConfig(name="it", host="::1", port=0, tls=False)
    assert [format_host_header(endpoint, port) for port in (80, 5000)] == ["[::1]", "[::1]:5000"]
