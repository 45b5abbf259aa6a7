"""Random requests through the real engine and the ledger's sums, beside the downtime that they truly amount to."""

from collections import Counter
from dataclasses import dataclass

import numpy as np

from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.excuses import Excuse
from cfa.uptime.part_calculator import PartCalculator
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import FeedEntry, PartReadings, ScrapeState, Series
from fivenines_core.wire.traffic import UNSPLIT
from tests.cfa.detectors.checks.story import Story
from tests.cfa.detectors.traffic.story import COUNTED, ROLES
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.world import START

SERVICE = "api"
PER_SECOND = {"acme": 30, "birch": 15, "cedar": 4, "dune": 1, "elm": 0.15}
BALANCER = {"scrape": "10.0.0.2:9090", "total": "requests_total", "bad": 'code="500"'}


@dataclass(frozen=True)
class Fault:
    """A ``share`` of the requests of some ``parts``, or of all, fails. Their callers make ``retries`` times as many."""

    start: int
    end: int
    share: float = 1.0
    parts: tuple[str, ...] = ()
    retries: int = 1
    is_at_balancer: bool = False
    fails_checks: bool = False


class TrueStory(Story):
    """Servers count by tenant. If ``every`` has clients, they are a balancer that knows no tenants."""

    def __init__(self, faults, *, every=None, per_second=PER_SECOND, excluded=None, seed=0) -> None:
        self.every = every or {"servers": 10}
        super().__init__({SERVICE: {"counters": COUNTED} | ({"clients": BALANCER} if "clients" in self.every else {})})
        self.faults = faults
        self.excluded = excluded
        """A part that has planned work throughout."""
        self.unreadable = range(0)
        self.parts = list(per_second)
        self._rates = np.array(list(per_second.values()))
        self._random = np.random.default_rng(seed)
        # Requests and failures are evenly spaced from a random phase, so that the truth has no noise of its own.
        self._owed = self._random.random((3, len(self.parts)))
        self._uncounted = {source: np.zeros((2, len(self.parts)), int) for source in ROLES}
        self._counted_until = dict.fromkeys(ROLES, 0)
        self._phases = {source: self._random.integers(seconds) for source, seconds in self.every.items()}
        self._ledger = CountedLedger()
        self.truth = Counter()

    def play_until(self, second: int) -> TrueStory:
        """Let time pass."""
        while self.second < second:
            faults = [each for each in self.faults if each.start <= self.second < each.end]
            self._serve(faults)
            for source, seconds in self.every.items():
                is_read = source == "clients" or self.second not in self.unreadable
                if self.second % 10 == 0:
                    role, _ = ROLES[source]
                    state = ScrapeState(target=f"api/{source}", zone="", role=role, up=is_read, at=START + self.second)
                    self._receive("servers", targets=(state,))
                if is_read and self.second % seconds == self._phases[source]:
                    self._sample(source)
            self.run(1, lambda _, faults=faults: any(each.fails_checks for each in faults))
        return self

    def _serve(self, faults) -> None:
        retries, passed_on, answered = np.ones((3, len(self.parts)))
        for fault in faults:
            is_hit = np.isin(self.parts, fault.parts) if fault.parts else slice(None)
            retries[is_hit] = np.maximum(retries[is_hit], fault.retries)
            working = passed_on if fault.is_at_balancer else answered
            working[is_hit] *= 1 - fault.share
        requests = self._whole(0, self._rates * retries)
        lost = self._whole(1, requests * (1 - passed_on))
        failed = self._whole(2, (requests - lost) * (1 - answered))
        self._uncounted["servers"] += [requests - lost - failed, failed]
        self._uncounted["clients"] += [requests - lost - failed, lost + failed]

        shares = (1 - passed_on * answered) * [part != self.excluded for part in self.parts]
        self.truth.update(dict(zip(self.parts, shares.tolist(), strict=True)))
        are_checks_down = any(fault.fails_checks for fault in faults)
        self.truth[SERVICE] += 1 if are_checks_down else np.average(shares, weights=self._rates * retries)

    def _whole(self, row: int, amounts):
        whole, self._owed[row] = np.divmod(self._owed[row] + amounts, 1)
        return whole.astype(int)

    def _sample(self, source: str) -> None:
        counts = {}
        for outcome, row in zip((Outcome.SUCCESS, Outcome.SERVER_FAULT), self._uncounted[source].tolist(), strict=True):
            by_part = zip(self.parts, row, strict=True) if source == "servers" else [(UNSPLIT, sum(row))]
            if any(row):
                counts[outcome] = {part: count for part, count in by_part if count}
        _, counted_by = ROLES[source]
        parts = PartReadings(
            series=Series(
                source=counted_by, host=f"api/{source}", zone="", operation=OperationClass.CHECK, resource=SERVICE
            ),
            at=int(START) + self.second,
            counts=counts,
            covered_seconds=self.second + 1 - self._counted_until[source],
        )
        self._uncounted[source][:] = 0
        self._counted_until[source] = self.second + 1
        self._ledger.add(parts.readings())
        if counts:
            self._receive(source, by_part=(parts,))

    def _receive(self, source: str, **fields) -> None:
        _, counted_by = ROLES[source]
        at = START + self.second + 0.4
        self._plan(
            self.evaluator.step(FeedEntry(cursor=0, received_at=at, host="c", zone="", source=counted_by, **fields))
        )

    async def calculators(self) -> tuple[UptimeCalculator, PartCalculator]:
        """Return the calculators of the service and of its parts, for the whole story."""
        period = (interval_of(START), int(START) + self.second)
        windows = [Excuse(*period, {"table": f"api/{self.excluded}"})] if self.excluded else []
        calculator = UptimeCalculator(
            self.config.cfa.inventory, self.evaluator.uptime_record(period[0], windows), period[1]
        )
        await read_shares(calculator, self._ledger, *period)
        parts = PartCalculator(
            calculator, await read_part_counts(self._ledger, calculator, [SERVICE], *period), SERVICE, period
        )
        return calculator, parts

    async def rows(self) -> dict[str, list]:
        """Return the rows of downtime of the service, and of each part."""
        calculator, parts = await self.calculators()
        timelines = {SERVICE: calculator.timeline(SERVICE)} | {part: parts.timeline(part) for part in self.parts}
        return {name: timeline.rows(*parts.period) for name, timeline in timelines.items()}

    async def downtime(self) -> dict[str, float]:
        """Return the sum of those rows."""
        return {name: sum(row.downtime_seconds for row in rows) for name, rows in (await self.rows()).items()}
