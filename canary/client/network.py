"""Apply injected network faults (delay, loss, isolation) to one canary host's traffic (shell)."""

import asyncio
import errno
import os
import random
from collections.abc import Callable, Mapping

from canary.client.faults import NO_EFFECT, Fault, NetworkEffect, Party, is_sick, network_effect, skew_seconds
from canary.client.path import PathMap


class Network:
    """The fault injection point for one host's messages. Without active faults it costs one comparison per message."""

    def __init__(self, host: Party, faults: Mapping[str, Fault], paths: PathMap, seed: object = None) -> None:
        self._host = host
        self.faults = faults
        """The active faults by id; almost always empty."""
        self.paths = paths
        self._random = random.Random(f"{host.name}/{seed}")
        self._seeded_fault: Fault | None = None
        self._random_by_direction: dict[str, random.Random] = {}

    @property
    def sick(self) -> bool:
        """True if a fault blocks all of this host's traffic except its reports to collectors."""
        return bool(self.faults) and is_sick(self.faults.values(), self._host.name)

    @property
    def skew_seconds(self) -> float:
        """The injected skew of the host's wall clock."""
        return skew_seconds(self.faults.values(), self._host.name) if self.faults else 0.0

    def refuse_if_sick(self) -> None:
        """Raise "network unreachable" if the host is cut off. Self-checks fail at once this way, while probes hang."""
        if self.sick:
            raise OSError(errno.ENETUNREACH, os.strerror(errno.ENETUNREACH))

    async def name_service(self) -> None:
        """Let a DNS query pass, or hang forever if the host is cut off."""
        if self.sick:
            await _hang()

    async def outbound(self, address: str) -> None:
        """Wait out the injected delay of a message to ``address``. Never returns if the message is lost."""
        if self.faults:  # an empty dict: the usual case, and the probes' hot path
            await self._apply_faults(address, outbound=True)

    async def inbound(self, address: str) -> None:
        """Wait out the injected delay of a response from ``address``. Never returns if the response is lost."""
        if self.faults:
            await self._apply_faults(address, outbound=False)

    async def _apply_faults(self, address: str, *, outbound: bool) -> None:
        if self.sick:
            await _hang()
        effect = self._effect(address, outbound=outbound)
        if effect.delay_seconds:
            await asyncio.sleep(effect.delay_seconds)
        if effect.lost:
            await _hang()

    def _effect(self, address: str, *, outbound: bool) -> NetworkEffect:
        router = self.paths.party_at(address)
        if router is None:
            return NO_EFFECT
        ends = (self._host, router) if outbound else (router, self._host)
        return network_effect(self.faults.values(), *ends, self._random_source(f"{ends[0].name}>{ends[1].name}"))

    def _random_source(self, direction: str) -> Callable[[], float]:
        """Return the random source for drops.

        A seeded drop fault has its own sequence for each direction, which restarts whenever the fault is installed.
        """
        seeded = next((f for f in self.faults.values() if f.kind == "drop" and f.seed is not None), None)
        if seeded is None:
            return self._random.random
        if seeded is not self._seeded_fault:
            self._seeded_fault, self._random_by_direction = seeded, {}
        if direction not in self._random_by_direction:
            self._random_by_direction[direction] = random.Random(f"{seeded.seed}/{direction}")
        return self._random_by_direction[direction].random


async def _hang() -> None:
    """Wait until the attempt's deadline cancels the task."""
    await asyncio.get_running_loop().create_future()
