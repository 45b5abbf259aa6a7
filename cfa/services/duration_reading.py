"""Read the durations behind the latency accounts from the ledger, once or again and again (shell)."""

from collections.abc import Iterator
from math import inf

from cfa.budgets.availability import span_of
from cfa.budgets.durations import Durations
from cfa.budgets.latency import needed_time
from cfa.services.chunks import chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.masks import Mask
from cfa.uptime.recorder import RESEAL_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import interval_of, whole_intervals

REST_SECONDS = 10.0


async def read_durations(
    durations: Durations, calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int
) -> None:
    """Read whole intervals for all services that have a latency objective."""
    masks = [mask for _, mask in _masks(calculator)]
    for since, until in split(start, end, chunk_seconds(calculator.inventory, "locations")):
        # Only the larger sums by location can tell apart the requests that work on one zone excuses.
        needs_zones = any(mask.names_hosts and mask.start < until and since < mask.end for mask in masks)
        totals = await ledger.totals("locations" if needs_zones else "latency", since, until, "large")
        durations.put(totals, calculator, since, until)


def _masks(calculator: UptimeCalculator) -> Iterator[tuple[str, Mask]]:
    for service in calculator.inventory.with_latency():
        for mask in calculator.masks_of(service.name):
            yield service.name, mask


class LiveDurations:
    """The durations of the services' windows. They are read once, and after that only where they may have changed."""

    def __init__(self) -> None:
        self.durations = Durations()
        """It is empty until the first read has ended."""
        self.read_at = -inf
        self._masks: set[tuple[str, Mask]] = set()
        self._exclusions: list[LedgerExclusion] = []
        self._corrected: list[tuple[float, float]] = []
        """For each recent change of the ledger's exclusions, when it was seen and where the exclusion begins."""

    async def read(self, calculator: UptimeCalculator, ledger: LedgerSource, valid_until: float) -> None:
        """Read what is due. The ledger has had no new counts before ``valid_until`` since the last read."""
        at = calculator.at
        services = calculator.inventory.with_latency()
        masks = set(_masks(calculator))
        changed_from = min(self._masks_changed_from(masks, valid_until), self._corrected_from(calculator))
        if not services or (at - self.read_at < REST_SECONDS and changed_from == inf):
            return
        oldest, _ = min(needed_time(span_of(calculator, service.name), at) for service in services)
        # A window of the calendar may be three days longer after its turn.
        oldest -= 3 * DAY_SECONDS
        start, end = whole_intervals(max(oldest, min(valid_until, changed_from)), at)
        durations = Durations() if self.read_at == -inf else self.durations
        await read_durations(durations, calculator, ledger, start, end)
        durations.forget_before(oldest)
        self.durations = durations
        self._corrected = [(seen_at, since) for seen_at, since in self._corrected if at < seen_at + RESEAL_SECONDS]
        self._masks = masks
        self.read_at = at

    def _masks_changed_from(self, masks: set[tuple[str, Mask]], valid_until: float) -> float:
        """Return the start of the earliest mask that is new or gone. One that merely grows is neither."""
        old = {(service, mask.until(valid_until)) for service, mask in self._masks}
        new = {(service, mask.until(valid_until)) for service, mask in masks}
        return min((mask.start for _, mask in old ^ new), default=inf)

    def _corrected_from(self, calculator: UptimeCalculator) -> float:
        """Return the start of the exclusions that were just made or undone. The ledger takes a while to mark them."""
        if self.read_at != -inf:
            changed = (each for each in calculator.exclusions if each not in self._exclusions)
            self._corrected += [(calculator.at, interval_of(each.start)) for each in changed]
        self._exclusions = calculator.exclusions
        return min((since for _, since in self._corrected), default=inf)
