"""Look up host names, for probes, notifications, scrapes and the connections between components (shell).

The system's resolver is always asked, so that its hosts file and its cache apply. But it waits five seconds for a
silent name server, which is longer than a probe may take, and which is no fault of the host that is looked up. So if it
is slow or fails, the machine's name servers are tested:

* If all of them answer, the system's result stands, however long it takes.
* If some are silent, the first of the others is asked.
* If all are silent, the name's last known addresses are used. Without any, a connection waits for the system.

A probe must fail if its name's domain does. Other connections use the last known addresses then too, because the page
about a dead domain may have to reach a host in that domain.
"""

import asyncio
import contextlib
import ipaddress
import socket
from functools import partial
from typing import Any

from fivenines_core.io import name_servers
from fivenines_core.io.lookup_threads import in_own_thread, system_addresses

SLOW_SECONDS = 0.2
"""A lookup that takes longer makes the name servers suspect."""
PATIENCE_SECONDS = 2.0
"""How long a connection waits for working name servers, if it has a last known address to use instead."""
MAX_KNOWN_NAMES = 50_000
"""A limit is needed because redirects can lead probes to any number of names."""

type _Lookup = asyncio.Future[list[str]]


class NameServersSilent(socket.gaierror):
    """None of this machine's name servers answers, and the name has no known address."""


class _KnownAddresses:
    """The results of earlier lookups, by name and flags."""

    def __init__(self) -> None:
        self._addresses: dict[tuple[str, int], list[str]] = {}

    def ask_system(self, name: str, flags: int) -> _Lookup:
        """Start the system's lookup. A success is remembered even if nobody waits for it any more."""

        def look_up() -> list[str]:
            addresses = system_addresses(name, flags)
            self.remember(name, flags, addresses)
            return addresses

        lookup = in_own_thread(look_up)
        lookup.add_done_callback(_dismiss_error)
        return lookup

    def remember(self, name: str, flags: int, addresses: list[str]) -> None:
        if len(self._addresses) >= MAX_KNOWN_NAMES:
            self._addresses.clear()
        self._addresses[name, flags] = addresses

    def forget(self, name: str, flags: int) -> None:
        self._addresses.pop((name, flags), None)

    def recall(self, name: str, flags: int) -> list[str] | None:
        return self._addresses.get((name, flags))


_for_connections = _KnownAddresses()
_for_probes = _KnownAddresses()
_probed_from_memory: set[str] = set()
"""The names for which the latest lookup of a probe gave the last known addresses."""


async def addresses_of(host: str, flags: int = 0) -> list[str]:
    """Return the IP addresses of a host in order of preference. The host may be an address itself. Raises ``OSError``."""
    with contextlib.suppress(ValueError):
        ipaddress.ip_address(host)
        return [host]
    by_system = _for_connections.ask_system(host, flags)
    lookup = await _choose_lookup(by_system, host, flags)
    known = _for_connections.recall(host, flags)
    if known and (lookup is None or not await _is_answered_within(lookup, PATIENCE_SECONDS)):
        return known
    # Servers that seem silent may only be slow, and a late page is better than none.
    addresses = await (lookup or by_system)
    _for_connections.remember(host, flags, addresses)
    return addresses


async def addresses_to_probe(name: str, flags: int) -> list[str]:
    """Return the IP addresses of a name that is being monitored. Raises ``OSError``."""
    by_system = _for_probes.ask_system(name, flags)
    lookup = await _choose_lookup(by_system, name, flags)
    if lookup is None:
        if known := _for_probes.recall(name, flags):
            _probed_from_memory.add(name)
            return known
        raise NameServersSilent(socket.EAI_AGAIN, "no name server of this machine answers")
    _probed_from_memory.discard(name)
    # If this lookup fails or hangs, the service is down. It must not seem to recover when our servers fall silent.
    _for_probes.forget(name, flags)
    addresses = await lookup
    _for_probes.remember(name, flags, addresses)
    return addresses


def is_probed_from_memory(name: str) -> bool:
    """Return whether probes go to a name's last known addresses, which it may no longer have."""
    return name in _probed_from_memory


async def _choose_lookup(by_system: _Lookup, name: str, flags: int) -> _Lookup | None:
    """Return a lookup that no silent name server holds up, or None if all are silent. It may have ended already."""
    if await _is_answered_within(by_system, SLOW_SECONDS):
        if name != "localhost":  # it needs no name server, so dnspython need not be loaded
            name_servers.NAME_SERVERS.learn_usual_replies()
        return by_system
    testing = in_own_thread(partial(name_servers.NAME_SERVERS.check, name))
    testing.add_done_callback(_dismiss_error)
    both: list[asyncio.Future[Any]] = [by_system, testing]
    await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
    if _is_answered(by_system):
        return by_system
    verdicts = await testing
    if all(verdicts.values()):
        return by_system
    for server, does_answer in verdicts.items():
        if does_answer:
            lookup = in_own_thread(partial(name_servers.ask, server, name, flags))
            lookup.add_done_callback(_dismiss_error)
            return lookup
    return None


def _dismiss_error(future: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the error of a call for which nobody waits any more."""
    if not future.cancelled():
        future.exception()


async def _is_answered_within(lookup: _Lookup, seconds: float) -> bool:
    await asyncio.wait([lookup], timeout=seconds)
    return _is_answered(lookup)


def _is_answered(lookup: _Lookup) -> bool:
    """Return whether a lookup has ended in a way that a silent name server cannot cause."""
    if not lookup.done():
        return False
    error = lookup.exception()
    return not (isinstance(error, socket.gaierror) and error.errno in (socket.EAI_AGAIN, socket.EAI_FAIL))
