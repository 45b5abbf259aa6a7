"""The alert rules of other monitors, rewritten here so that they can be replayed on the same faults (pure).

Each rule watches one service, and sends a page and an all-clear. Only probes that start during a fault are simulated.
"""

import math
import random
from bisect import bisect_right
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

from benchmarks.noise_worlds import History
from tests.simulated_monitor.faults import RESPONSE_SECONDS, Message, MessageKind, Network

BURN_RULES = ((14.4, 3_600, 300), (6.0, 21_600, 1_800))
"""The SRE workbook's paging rules: burn rate, long window and short window in seconds."""


@dataclass(frozen=True, slots=True)
class Probes:
    """One service's probes. Probe ``n`` starts at ``offset + n × interval``; ``ends`` has those during faults."""

    interval: float
    offset: float
    ends: dict[int, float]
    failed: set[int]

    def ended_at(self, number: int) -> float:
        """Return the time at which a probe's result is known."""
        return self.ends.get(number, self.offset + number * self.interval + RESPONSE_SECONDS)


Changes = Iterator[tuple[float, MessageKind]]


def consecutive(probes: Probes, *, failures: int, successes: int) -> Changes:
    """Page after ``failures`` failed probes in a row, and resolve after ``successes`` good ones in a row."""
    is_firing, streak = False, 0
    for number in sorted(probes.failed):
        streak = streak + 1 if number - 1 in probes.failed else 1
        if not is_firing and streak >= failures:
            is_firing = True
            yield probes.ended_at(number), "page"
        if is_firing and not any(number + ahead in probes.failed for ahead in range(1, successes + 1)):
            is_firing = False
            yield probes.ended_at(number + successes), "resolved"


def burn_rate(probes: Probes, *, objective: float) -> Changes:
    """Alert while both windows of a rule burn the error budget at least at its rate."""
    failed = sorted(probes.failed)

    def is_burning(number: int, rate: float, *windows: int) -> bool:
        lengths = (round(seconds / probes.interval) for seconds in windows)
        return all(
            bisect_right(failed, number) - bisect_right(failed, number - length) > rate * (1 - objective) * length
            for length in lengths
        )

    lengths = {0, *(round(seconds / probes.interval) for _, *windows in BURN_RULES for seconds in windows)}
    was_firing = False
    # A count changes only when a failure enters or leaves a window.
    for number in sorted({number + length for number in failed for length in lengths}):
        is_firing = any(is_burning(number, *rule) for rule in BURN_RULES)
        if is_firing != was_firing:
            yield probes.ended_at(number), "page" if is_firing else "resolved"
        was_firing = is_firing


@dataclass(frozen=True, slots=True)
class Peer:
    """Another monitor: how it probes, and when it notifies."""

    name: str
    interval_seconds: float
    timeout_seconds: float
    rule: Callable[[Probes], Changes]

    def replay(self, world: History) -> list[Message]:
        """Return the messages that this monitor would send, one for each service and change."""
        network, rng, messages = Network(world.faults), random.Random(0), []
        for service in range(world.services):
            probes = self._probe(world, network, service, rng.uniform(0, self.interval_seconds))
            messages += [Message(at, kind, (service,)) for at, kind in self.rule(probes) if at < world.seconds]
        return sorted(messages, key=lambda message: message.at)

    def _probe(self, world: History, network: Network, service: int, offset: float) -> Probes:
        probes = Probes(self.interval_seconds, offset, {}, set())
        for fault in (fault for fault in world.faults if fault.service in (service, None)):
            first, last = (math.ceil((at - offset) / self.interval_seconds) for at in (fault.start, fault.end))
            for number in range(first, last):
                response = network.request(service, offset + number * self.interval_seconds, self.timeout_seconds)
                probes.ends[number] = response.ended_at
                if response.failure:
                    probes.failed.add(number)
        return probes


GATUS = Peer("Gatus", 60, 10, partial(consecutive, failures=3, successes=2))
PEERS = (
    Peer("burn rate, 99.99 %", 15, 10, partial(burn_rate, objective=0.9999)),
    Peer("Uptime Kuma", 60, 48, partial(consecutive, failures=1, successes=1)),
    Peer("burn rate, 99.9 %", 15, 10, partial(burn_rate, objective=0.999)),
    # Two minutes lie between the first and the ninth scrape.
    Peer("Prometheus, for: 2m", 15, 10, partial(consecutive, failures=9, successes=1)),
    GATUS,
)
