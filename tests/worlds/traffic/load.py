"""Draw a service's requests, and which of them fail, for every second of a world."""

import zlib

import numpy as np

from tests.worlds.record import Count
from tests.worlds.traffic.model import CLIENTS, RARE_PART, SERVERS
from tests.worlds.world import Event, Service, World

SECOND, SERVER, CLIENT, PART = range(4)
"""The axes of the arrays."""


class Load:
    """The requests of one service. They do not depend on who counts them, on other services or on the world's length."""

    def __init__(self, world: World, service: Service) -> None:
        self._world, self._service, self._traffic = world, service, service.traffic
        self._hosts = {source: list(self._traffic.hosts(source)) for source in (SERVERS, CLIENTS)}
        self._parts = list(self._traffic.parts)
        self._faults = world.happenings(("requests_fail", "background"), service.name)
        sent = self._sent()
        # What only clients see never arrives. What only servers see is retried with success by a proxy between them.
        dropped = self._failures(sent, seen_by={CLIENTS})
        arrived = sent - dropped
        failed = self._failures(arrived, seen_by={SERVERS, CLIENTS})
        hidden = self._failures(arrived - failed, seen_by={SERVERS})
        self._requests = {SERVERS: arrived.sum(CLIENT), CLIENTS: sent.sum(SERVER)}
        self._failed = {SERVERS: (failed + hidden).sum(CLIENT), CLIENTS: (failed + dropped).sum(SERVER)}
        slow = self._slow_among(arrived - failed - hidden)
        self._slow = {SERVERS: slow.sum(CLIENT), CLIENTS: slow.sum(SERVER)}

    def counted(self, source: str, host: str, since: float, until: float) -> dict[str, Count]:
        """Return what a host has counted in that time, by part."""
        cells = slice(int(since), int(until)), self._hosts[source].index(host)
        requests = self._requests[source][cells].sum(SECOND).tolist()
        failed = self._failed[source][cells].sum(SECOND).tolist()
        return dict(zip(self._parts, map(Count, requests, failed, strict=True), strict=True))

    def counted_slow(self, source: str, host: str, since: float, until: float) -> dict[str, int]:
        """Return the slow ones among the successes that a host has counted in that time, by part."""
        cells = slice(int(since), int(until)), self._hosts[source].index(host)
        return dict(zip(self._parts, self._slow[source][cells].sum(SECOND).tolist(), strict=True))

    def slow_log(self, source: str) -> list[int]:
        """Return the slow successes of each second."""
        hosts_and_parts = (1, 2)
        return self._slow[source].sum(hosts_and_parts).tolist()

    def log(self, source: str, part: str) -> list[Count]:
        """Return what all hosts of a source have counted in each second, of a part or of the whole service."""
        columns = [self._parts.index(part)] if part else slice(None)
        hosts_and_parts = (1, 2)
        requests = self._requests[source][..., columns].sum(hosts_and_parts).tolist()
        failed = self._failed[source][..., columns].sum(hosts_and_parts).tolist()
        return list(map(Count, requests, failed, strict=True))

    def _sent(self) -> np.ndarray:
        rates = self._rates()
        sent = self._random("sent").poisson(rates)
        if every := self._traffic.rare_every:  # like a cron job, it goes from the first client to the first server
            rare = self._parts.index(RARE_PART)
            sent[..., rare] = 0
            sent[every::every, 0, 0, rare] = rates[every::every, 0, 0, rare] > 0
        return sent

    def _rates(self) -> np.ndarray:
        rates = np.full(int(self._world.seconds), float(self._traffic.rate))
        for shares in (self._traffic.hosts(SERVERS), self._traffic.hosts(CLIENTS), self._traffic.parts):
            rates = np.multiply.outer(rates, list(shares.values()))
        for fault in self._faults:
            rates[self._cells(fault)] *= fault.storm
        for pause in self._world.happenings(("idle",), self._service.name):
            rates[self._cells(pause)] = 0.0
        return rates

    def _failures(self, requests: np.ndarray, seen_by: set[str]) -> np.ndarray:
        working = np.ones(requests.shape)
        for fault in self._faults:
            if set(fault.sources) == seen_by:
                working[self._cells(fault)] *= 1 - fault.share
        return self._random(" ".join(sorted(seen_by))).binomial(requests, 1 - working)

    def _slow_among(self, successes: np.ndarray) -> np.ndarray:
        fast = np.ones(successes.shape)
        for slowdown in self._world.happenings(("requests_slow",), self._service.name):
            fast[self._cells(slowdown)] *= 1 - slowdown.share
        return self._random("slow").binomial(successes, 1 - fast)

    def _cells(self, event: Event) -> tuple:
        """Return the index of the requests that an event concerns."""

        def one_or_all(names: list[str], name: str) -> int | slice:
            return names.index(name) if name in names else slice(None)

        return (
            slice(int(event.at), int(event.end)),
            one_or_all(self._hosts[SERVERS], event.host),
            one_or_all(self._hosts[CLIENTS], event.host),
            one_or_all(self._parts, event.part),
        )

    def _random(self, purpose: str) -> np.random.RandomState:
        """Return numpy's older kind of generator, because only that draws the same numbers in every version."""
        return np.random.RandomState(zlib.crc32(f"{self._world.seed} {self._service.name} {purpose}".encode()))
