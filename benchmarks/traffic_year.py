"""How often the traffic of a service that exactly meets its objective raises a ticket or a page in a year.

The requests and failures are those of :mod:`benchmarks.counted_year`, with each series as a route of one service.
Wherever a route or the service has enough failed requests for a window of the paging rule, or for the ticket about
standing errors, the real detector and the service's alerts judge them, after the day that came before.
"""

import numpy as np
from msgspec import structs

from benchmarks.counted_year import BEGIN, RATES, SERIES, Stack
from cfa.config import CfaConfig
from cfa.detectors.traffic.findings import standing
from cfa.detectors.traffic.model import thresholds
from cfa.engine import handover
from cfa.engine.evaluator import Evaluator
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.paging_limits import WINDOWS, serious_share
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings

SERVERS = structs.replace(SERIES[0], operation=OperationClass.CHECK, resource="api")
ROUTES = [f"route-{number}" for number in range(len(SERIES))]
DAY_TICKS = DAY_SECONDS // TICK_SECONDS
EARLIER_COUNTS = 12
"""The day before a suspicious time is played as so many counts."""
TRAILING_TICKS = int(thresholds.STANDING_WAIT_SECONDS + 2 * standing.REVIEW_SECONDS) // TICK_SECONDS


class Service(Stack):
    """The same weeks, as the traffic of one service."""

    def suspicious(self) -> list[int]:
        """Return the ticks in which a subject has the least number and share of failures that could matter."""
        limits = [(each.seconds, each.failures, serious_share(self.allowed, each.seconds)) for each in WINDOWS]
        limits.append((DAY_SECONDS, thresholds.STANDING_FAILURES, thresholds.STANDING_FACTOR * self.allowed))
        subjects = [(self.row == row, rate) for row, rate in enumerate(RATES.tolist())]
        subjects.append((self.row >= 0, int(RATES.sum())))
        found: set[int] = set()
        for is_own, rate in subjects:
            ticks = self.tick[is_own]
            so_far = np.append(0, self.bad[is_own].cumsum())
            for seconds, failures, share in limits:
                in_window = so_far[1:] - so_far[ticks.searchsorted(ticks - seconds // TICK_SECONDS)]
                found.update(ticks[in_window >= max(failures, share * rate * seconds)].tolist())
        return sorted(found)

    def _live(self, suspicious: int, tick: int) -> int:
        service = MonitoredService(name="api", objective=1 - self.allowed, part_labels={"servers": "route"})
        evaluator = Evaluator(CfaConfig.model_validate({"inventory": Inventory({"api": service})}))
        length = DAY_TICKS // EARLIER_COUNTS
        for start in range(tick - DAY_TICKS, tick, length):
            self._ingest(evaluator, start, length)

        last_tick = suspicious + TRAILING_TICKS
        while tick <= last_tick or evaluator.alerts.monitors.of("api").alerts:
            at = self._ingest(evaluator, tick, 1)
            events = evaluator.triage.process_events(handover.tick_traffic(evaluator, at))
            self._record(events + evaluator.triage.review_all(at))
            tick += 1
        return tick

    def _ingest(self, evaluator: Evaluator, tick: int, length: int) -> int:
        """Pass on the requests of so many ticks as one count, and return the time at which they end."""
        first, end = self.tick.searchsorted([tick, tick + length])
        bad = np.bincount(self.row[first:end], self.bad[first:end], len(ROUTES)).astype(int)
        good = RATES * TICK_SECONDS * length - bad
        counts = {
            outcome: {route: count for route, count in zip(ROUTES, numbers.tolist(), strict=True) if count}
            for outcome, numbers in ((Outcome.SUCCESS, good), (Outcome.SERVER_FAULT, bad))
        }
        at = BEGIN + (tick + length) * TICK_SECONDS
        parts = PartReadings(series=SERVERS, at=at - 1, counts=counts, covered_seconds=length * TICK_SECONDS)
        entry = FeedEntry(cursor=1, received_at=at, host="router", zone="az1", source=Source.SERVER, by_part=(parts,))
        handover.ingest_traffic(evaluator, entry, at)
        return at
