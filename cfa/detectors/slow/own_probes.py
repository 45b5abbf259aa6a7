"""Take our own probes out of the servers' durations, so that they do not hide a quiet service's slow requests (pure)."""

from collections.abc import Iterator

import msgspec

from cfa.detectors.slow.report import Counts
from cfa.detectors.traffic.counts.own_probes import OwnProbes
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import MIN_FRACTION_OF_PROBES, OTHER

WAIT_SECONDS = 5.0
"""A server's count waits so long for the results of the probes that it includes."""
FADE_FACTOR = 0.99


def may_include_probes(service: MonitoredService, part: str, counts: Counts) -> bool:
    """Return whether a server's count of a part may include our probes."""
    # Which tenant has them is a guess. A tenant with slow responses keeps its fast ones.
    is_likely_tenant = service.may_count_probes_as_a_tenant and not counts.slow
    return is_likely_tenant or part in (*service.probed_parts.values(), OTHER)


class HeldCounts(msgspec.Struct, array_like=True):
    """A server's count. Those without probes wait too, so that one sample stays in one tick."""

    counts: Counts
    counted_until: Timestamp
    """Its end by the server's own time."""
    may_include_probes: bool


class CountedProbes(msgspec.Struct, omit_defaults=True):
    """A service's latest probes, and the servers' counts that wait for them."""

    probes: OwnProbes = msgspec.field(default_factory=OwnProbes)
    """The fast probes are its ``good``, and the slow ones its ``bad``."""
    held: list[HeldCounts] = []
    sent: float = 0.0
    found: float = 0.0
    """The recent probes, and how many of them the counts had room for."""

    def add(self, at: float, probes: Counts) -> None:
        """Note probes that have succeeded."""
        self.probes.add(at, good=probes.total - probes.slow, bad=probes.slow)
        self.sent += probes.total

    def release(self, now: float) -> Iterator[Counts]:
        """Apply a tick, and yield the counts that have waited for long enough, without the probes."""
        self.sent *= FADE_FACTOR
        self.found *= FADE_FACTOR
        due = [held for held in self.held if now - held.counts.until >= WAIT_SECONDS]
        self.held = [held for held in self.held if now - held.counts.until < WAIT_SECONDS]
        yield from (held.counts for held in due if not held.may_include_probes)
        for held in filter(lambda held: held.may_include_probes, due):
            counts = held.counts
            fast, slow = self._without_probes(held)
            self.found += counts.total - fast - slow
            # Servers that count fewer requests than we send do not count ours, and must keep their fast ones.
            do_servers_count_probes = self.found >= MIN_FRACTION_OF_PROBES * self.sent
            yield Counts(counts.since, counts.until, fast + slow, slow) if do_servers_count_probes else counts

    def _without_probes(self, held: HeldCounts) -> tuple[int, int]:
        """Return the fast and the slow requests of a count that were no probes."""
        counts = held.counts
        since = held.counted_until - counts.seconds
        fast, _ = self.probes.take_off(counts.total - counts.slow, 0, (since, held.counted_until))
        # A probe that was slow for a distant canary was fast at the server. Left in, it would hold back every page.
        _, fast = self.probes.take_off(0, fast, (since, held.counted_until))
        # Only one that has had time to show up among the fast requests was slow at the server too.
        _, slow = self.probes.take_off(0, counts.slow, (since, held.counted_until - WAIT_SECONDS))
        return fast, slow
