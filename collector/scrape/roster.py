"""Keep the list of the servers behind one host name, whose addresses come and go (pure).

A server's counts are stored under a number, which passes to a later server when it is gone. Stored under its address,
every deployment would add series to the ledger.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import count
from math import inf

from collector.scrape.processes import ProcessSnapshot
from collector.scrape.replicas import FORGET_AFTER_SECONDS, Replicas
from fivenines_core.wire.traffic import NUMBER_SIGN

LINGER_SECONDS = 60.0
"""A server that the name no longer lists is read for this long, because it finishes its requests first."""
START_UP_SECONDS = 600.0
"""A newly listed process counts from zero only if it is younger than this. An older one may have served others."""


@dataclass(slots=True)
class Server:
    """One server. It has two ``addresses`` if it is the name's only one, with IPv4 and IPv6.

    ``replicas`` holds the baselines (last counter values) of the processes that respond there. ``unlisted_since`` is
    when the host name stopped resolving to it.
    """

    number: int = 1
    addresses: tuple[str, ...] = ("",)
    replicas: Replicas = field(default_factory=Replicas)
    unlisted_since: float | None = None

    @property
    def address(self) -> str:
        """The address by which it is known."""
        return self.addresses[0]

    def has_left(self, now: float, process: ProcessSnapshot | None) -> bool:
        """Return whether it is no longer to be read, given its latest page if that could be read."""
        if self.unlisted_since is None:
            return False
        # Without a start time, it may be the process at the name's new address, and would be counted twice.
        return process is None or not process.started_at or now - self.unlisted_since > LINGER_SECONDS


def server_name(target: str, number: int) -> str:
    """Return the host name under which a server's counts are stored."""
    return target if number == 1 else f"{target}{NUMBER_SIGN}{number}"


def shown_name(target: str, server: Server) -> str:
    """Return the name by which people can find a server."""
    return target if server.address in target else f"{target} at {server.address}"


class Roster:
    """The servers of one target, by address."""

    def __init__(self) -> None:
        self.servers: dict[str, Server] = {}
        self._began_at = inf
        self._former: dict[str, tuple[float, Replicas]] = {}
        """When each server left, and its baselines. If it is listed again, counting goes on from them."""

    def begin(self, addresses: Iterable[str], earlier_numbers: Mapping[str, int], now: float) -> list[Server]:
        """Return the first servers. Those that were read before a restart keep their numbers."""
        self._began_at = now
        # A server is known by its first address. Those with an earlier number come first, so that no new one takes it.
        for of_server in sorted(_by_server(addresses), key=lambda each: each[0] not in earlier_numbers):
            self._add(of_server, Replicas(), lowest_number=earlier_numbers.get(of_server[0], 1))
        return list(self.servers.values())

    def update(self, addresses: Iterable[str], now: float) -> list[Server]:
        """Take in the name's present addresses, and return the servers that are new."""
        listed = {of_server[0]: of_server for of_server in _by_server(addresses)}
        for address, server in self.servers.items():
            if address in listed:
                server.unlisted_since = None
            elif server.unlisted_since is None:
                server.unlisted_since = now
        self._former = {
            address: (left_at, replicas)
            for address, (left_at, replicas) in self._former.items()
            if now - left_at < FORGET_AFTER_SECONDS
        }
        new = [address for address in listed if address not in self.servers]
        return [self._add(listed[address], self._baselines_for(address, now)) for address in new]

    def remove(self, server: Server, now: float) -> None:
        """Take a server off the list, and free its number."""
        del self.servers[server.address]
        self._former[server.address] = (now, server.replicas)

    def _baselines_for(self, address: str, now: float) -> Replicas:
        if address in self._former:
            _, replicas = self._former.pop(address)
            return replicas
        return Replicas(new_since=max(self._began_at, now - START_UP_SECONDS))

    def _add(self, addresses: tuple[str, ...], replicas: Replicas, lowest_number: int = 1) -> Server:
        taken = {server.number for server in self.servers.values()}
        server = Server(next(number for number in count(lowest_number) if number not in taken), addresses, replicas)
        self.servers[server.address] = server
        return server


def _by_server(addresses: Iterable[str]) -> list[tuple[str, ...]]:
    """Group a name's addresses by server. A server with both IPv4 and IPv6 must not be counted twice."""
    distinct = set(addresses)
    version_6 = {address for address in distinct if ":" in address}
    version_4 = distinct - version_6
    if len(version_4) == len(version_6) == 1:  # as with localhost, it may listen on only one of them
        return [(*version_4, *version_6)]
    # It is unknown which IPv4 and IPv6 addresses belong together, so only the larger family is read.
    family = version_4 if len(version_4) >= len(version_6) else version_6
    return [(address,) for address in sorted(family)]
