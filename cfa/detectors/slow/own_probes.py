"""Take our own probes out of the servers' durations, so that they do not hide a quiet service's slow requests (pure).

One probe that stayed among them would be a fast request, and hold back a page. So a probe is not matched to a count by
its time or its duration, which a canary and a server see differently. Each count takes the oldest probes that wait.
"""

from collections.abc import Iterator
from math import inf

import msgspec

from cfa.detectors.slow.report import Counts
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.wire.traffic import MIN_FRACTION_OF_PROBES, OTHER

WAIT_SECONDS = 10.0
"""A server's count waits so long for the results of the probes that it includes."""
EXPIRY_SECONDS = 15.0
"""A probe from so long before a count's time is in none that will still come."""
KEPT_SECONDS = 150.0
"""Without any count, a probe waits for a minute between two samples, a minute of delay, and a margin."""
FADE_FACTOR = 0.99


def possible_probes(service: MonitoredService, part: str, counts: Counts, probes_max: int | None) -> int:
    """Return how many of our probes a server's count of a part may include. ``probes_max`` is that of its reading."""
    # Which tenant has them is a guess. A tenant with slow responses keeps its fast ones.
    is_likely_tenant = service.may_count_probes_as_a_tenant and not counts.slow
    if not is_likely_tenant and part not in (*service.probed_parts.values(), OTHER):
        return 0
    return counts.total if probes_max is None else min(counts.total, probes_max)


class HeldCounts(msgspec.Struct, array_like=True):
    """A server's count. Those without probes wait too, so that one sample stays in one tick."""

    counts: Counts
    possible_probes: int


class CountedProbes(msgspec.Struct, omit_defaults=True):
    """A service's latest probes, and the servers' counts that wait for them."""

    probes: list[Counts] = []
    """Those that no count has taken yet, the oldest first."""
    held: list[HeldCounts] = []
    is_slow_run: bool = False
    """True while the latest real request was slow."""
    settled: float = 0.0
    found: float = 0.0
    """The recent probes that no longer wait, and how many of them the counts had room for."""

    def add(self, probes: Counts) -> None:
        """Note probes that have succeeded."""
        self.probes.append(probes)

    def release(self, now: float) -> Iterator[Counts]:
        """Apply a tick, and yield the counts that have waited for long enough, without the probes."""
        self.settled *= FADE_FACTOR
        self.found *= FADE_FACTOR
        self.probes = [each for each in self.probes if now - each.until < KEPT_SECONDS]
        due = [held for held in self.held if now - held.counts.until >= WAIT_SECONDS]
        self.held = [held for held in self.held if now - held.counts.until < WAIT_SECONDS]
        yield from (held.counts for held in due if not held.possible_probes)
        for held in filter(lambda held: held.possible_probes, due):
            counts = held.counts
            fast, slow = self._without_probes(counts, held.possible_probes)
            # Servers that count fewer requests than we send do not count ours, and must keep their fast ones.
            do_servers_count_probes = self.found >= MIN_FRACTION_OF_PROBES * self.settled
            yield Counts(counts.since, counts.until, fast + slow, slow) if do_servers_count_probes else counts

    def _without_probes(self, counts: Counts, possible_probes: int) -> tuple[int, int]:
        """Return the fast and the slow requests of a count that were no probes."""
        expired = [each for each in self.probes if each.until < counts.since - EXPIRY_SECONDS]
        self.probes = self.probes[len(expired) :]
        # A slow probe that never showed up among the fast requests was slow at the server too.
        slow = counts.slow - min(counts.slow, possible_probes, sum(each.slow for each in expired))
        self.settled += sum(each.total for each in expired)
        self.found += counts.slow - slow
        surely_real = max(0, counts.total - counts.slow - possible_probes)
        fast = self._take_off(counts.total - counts.slow - surely_real, arrived_by=counts.until)
        # The results of its last probes may have come after the count. They are taken early only where it matters.
        if (slow or self.is_slow_run) and fast <= sum(each.total for each in self.probes):
            fast = self._take_off(fast, arrived_by=inf)
        fast += surely_real
        if fast or slow:
            self.is_slow_run = not fast
        return fast, slow

    def _take_off(self, fast: int, arrived_by: float) -> int:
        """Return how many fast requests are left after the oldest probes."""
        while fast and self.probes and self.probes[0].until <= arrived_by:
            probes = self.probes.pop(0)
            taken = min(fast, probes.total)
            fast -= taken
            self.settled += taken
            self.found += taken
            if left := probes.total - taken:
                self.probes.insert(0, Counts(probes.since, probes.until, left, min(left, probes.slow)))
        return fast
