"""How often a fleet that exactly meets its objective raises a ticket or a page in a year: the one promised number.

Half of it is the canaries', half the counters' (:mod:`benchmarks.counted_year`). The same counts are judged twice: as those of tables, and
as a service's traffic (:mod:`benchmarks.traffic_year`). The worse of the two goes into the total.

Canaries: 10,000 series with the real detector's arrays (:class:`cfa.statistics.evidence.SequentialTest`) and the real gates
(:func:`cfa.dynamodb.statistics.impact.decide_severity`), one probe a second of each. Independent failures, and bursts: a failure is followed by a failure
with probability 0.3 while the share of failures stays that of the objective. Only failures are simulated one by one: the k-th of all series
at once; successes between them go in closed form.
"""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from math import log

import numpy as np
from numpy.typing import NDArray

from benchmarks.counted_year import Stack
from benchmarks.figures import Result
from benchmarks.probe_streams import Chain, Ints
from benchmarks.traffic_year import Service
from cfa.config import CfaConfig
from cfa.config.policy import RETENTION_SECONDS, SECONDS_PER_YEAR
from cfa.dynamodb.probes.recovery import successes_needed
from cfa.dynamodb.statistics.impact import (
    FailureTrend,
    SeverityDecision,
    SeverityInputs,
    budget_burned,
    decide_severity,
    latest_failure_run,
    max_failures_in_burst,
    projected_budget_burn,
)
from cfa.statistics.evidence import SequentialTest, shared_threshold

SERIES = 10_000
SEEDS = {1e-4: (1, 2, 3), 1e-5: tuple(range(1, 10))}
"""By p0 = 1 − objective; at five nines a year has a tenth of the failures, and costs a tenth."""
COUNTED_SEEDS = (1, 2, 3)

PROMISED = CfaConfig().false_pages_each
"""False pages a year that canaries may cause, and counters."""

AGAIN = 0.3
REMEMBERED = 64
"""Failures of each series that the gates can look back on."""

CALIBRATION = (0.0, log(10), log(100), log(1_000))
"""Thresholds lower by so much, at which crossings are frequent enough to be counted."""


@dataclass
class Fleet:
    """Series as nodes × two sides, each on its own clock; ``recent`` are the times of its last failures."""

    allowed: float
    chain: Chain
    rng: np.random.Generator
    series: int = SERIES
    tickets: int = 0
    pages: int = 0
    failures: int = 0
    crossings: Ints = field(default_factory=lambda: np.zeros(len(CALIBRATION), np.int64))

    def __post_init__(self) -> None:
        nodes = self.series // 2
        self.evidence = SequentialTest()
        self.evidence.reserve([self.allowed] * nodes)
        self.host = self.evidence.host_index("canary")
        self.clock = np.zeros((nodes, 2), np.int64)
        self.recent = np.full((REMEMBERED, nodes, 2), -1e9)
        self.open = np.zeros((nodes, 2), np.bool_)
        self.paged = np.zeros((nodes, 2), np.bool_)
        self.above = np.zeros((len(CALIBRATION), nodes, 2), np.bool_)
        self.step_number = 0

    def run(self, seconds: float) -> None:
        """All series until their clocks have passed ``seconds``."""
        gaps = self.chain.first(self.rng, self.clock.shape)
        alive = self.clock + gaps < seconds
        while alive.any():
            self.step(np.where(alive, gaps, 0), alive)
            gaps = self.chain.gaps(self.rng, self.clock.shape)
            alive &= self.clock + gaps < seconds  # a series whose next failure is later has none any more

    def step(self, gaps: Ints, alive: NDArray[np.bool_]) -> None:
        """The next failure of every series that is ``alive``, after so many successes."""
        self.clock += gaps
        self.evidence.add_successes(gaps, self.host, self.clock.astype(np.float64))
        for node, side in np.argwhere(self.open & alive):
            self._perhaps_over(int(node), int(side), int(gaps[node, side]))
        slot = self.recent[self.step_number % REMEMBERED]
        for side in (0, 1):
            nodes = np.nonzero(alive[:, side])[0].astype(np.int32)
            at = self.clock[nodes, side].astype(np.float64)
            self.evidence.add_failures(nodes, side, self.host, 1, at)
            slot[nodes, side] = at
        self.step_number += 1
        self.failures += int(alive.sum())
        self.clock += 1
        self._judge(alive)

    def _perhaps_over(self, node: int, side: int, gap: int) -> None:
        _, bad, good = self.evidence.change_point(node, side)
        if gap >= successes_needed(bad / max(1, bad + good)):
            self._close(node, side)

    def _close(self, node: int, side: int) -> None:
        self.open[node, side] = self.paged[node, side] = False
        keep = np.ones(self.evidence.size, np.bool_)
        keep[node] = False
        self.evidence.reset(keep)

    def _judge(self, alive: NDArray[np.bool_]) -> None:
        log_m = self.evidence.log_evidence()
        base = self.evidence.log_threshold(PROMISED)
        for i, lower in enumerate(CALIBRATION):
            above = log_m >= base - lower
            self.crossings[i] += int((above & ~self.above[i]).sum())
            self.above[i] = above | (self.above[i] & (log_m >= base - lower - log(100)))
        threshold = shared_threshold(log_m, base)
        for node, side in np.argwhere(alive & (log_m >= threshold)):
            self._look(int(node), int(side), float(log_m[node, side]), threshold)

    def _look(self, node: int, side: int, log_m: float, threshold: float) -> None:
        if not self.open[node, side]:
            self.open[node, side] = True
            self.tickets += 1
        if not self.paged[node, side] and self.decide(node, side, log_m, threshold).severity == "page":
            self.paged[node, side] = True
            self.pages += 1

    def decide(self, node: int, side: int, log_m: float, threshold: float) -> SeverityDecision:
        """The page gates of one series, which is taken to be a zone × endpoint that has a budget of its own."""
        now = float(self.clock[node, side])
        since, bad, good = self.evidence.change_point(node, side)
        at = np.arange(now - min(RETENTION_SECONDS, now), now)
        failed = np.isin(at, self.recent[:, node, side])
        run = latest_failure_run(at, (~failed).astype(np.int32), failed.astype(np.int32), now)
        last = float(self.recent[:, node, side].max())
        course = FailureTrend(
            failures=bad,
            attempts=bad + good,
            tail=0,
            worst=max_failures_in_burst(at, failed.astype(np.int32)),
            seconds=now - since,
        )
        return decide_severity(
            SeverityInputs(
                kind="zone_endpoint",
                log_evidence=log_m,
                log_threshold=threshold,
                run=run,
                span=last - since,
                burned=budget_burned(bad, bad + good, self.allowed, 1.0),
                projected_burn=projected_budget_burn(course, self.allowed),
            )
        )


def upper_bound(events: int, confidence: float = 0.95) -> float:
    """The exact (Clopper–Pearson, for a Poisson mean: Garwood) upper bound of the expected number of ``events``."""
    from scipy.stats import chi2  # noqa: PLC0415 (slow to import)

    return float(chi2.ppf(confidence, 2 * (events + 1)) / 2)


@dataclass
class Tally:
    """What some simulated years brought; ``crossed``: how often the lower thresholds were, of those times that are promised."""

    name: str
    years: float = 0.0
    failures: int = 0
    tickets: int = 0
    pages: int = 0
    crossed: tuple[float, ...] = ()

    def most(self, confidence: float = 0.95) -> float:
        """So many pages a year are to be expected at most."""
        return upper_bound(self.pages, confidence) / self.years

    def line(self) -> str:
        """A row of the table."""
        many = "  ".join(f"{one:.2f}" for one in self.crossed)
        return f"{self.name:<32}{self.years:>6g}{self.failures:>12,}{self.tickets:>9}{self.pages:>7}{self.most():>21.2f}{many:>26}"


def summed(name: str, parts: Sequence[Tally]) -> Tally:
    """All parts as one."""
    return Tally(name, *(sum(getattr(one, key) for one in parts) for key in ("years", "failures", "tickets", "pages")))


def canaries(series: int, years: float) -> Iterator[Tally]:
    """Each objective, by chance and in bursts."""
    for allowed, seeds in SEEDS.items():
        for name, again in (("independent", allowed), ("bursty", AGAIN)):
            fleets = []
            for seed in seeds:
                rng = np.random.default_rng([seed, int(1 / allowed)])
                fleets.append(Fleet(allowed, Chain(share=allowed, again=again), rng, series))
                fleets[-1].run(SECONDS_PER_YEAR * years)
            parts = [Tally("", years * series / SERIES, one.failures, one.tickets, one.pages) for one in fleets]
            tally = summed(f"canaries, {name}, {1 - allowed:.3%}", parts)
            promised = PROMISED * np.exp(CALIBRATION) * tally.years
            tally.crossed = tuple((sum(one.crossings for one in fleets) / promised).tolist())
            yield tally


def counters(who: str, kind: type[Stack], years: float) -> Iterator[Tally]:
    """A small stack's, by chance and in bursts, fail-overs included."""
    for name, again in (("independent", None), ("bursty", AGAIN)):
        parts = []
        for seed in COUNTED_SEEDS:
            stack = kind(np.random.default_rng(seed), weeks=round(52 * years), again=again)
            stack.live()
            parts.append(Tally("", years, int(stack.bad.sum()), stack.tickets, stack.pages))
        yield summed(f"{who}, {name}, 99.990%", parts)


def run(series: int = SERIES, years: float = 1.0) -> Result:
    """Tickets and pages of every setting, and the bounds of what is to be expected in a year."""
    found: dict[str, list[Tally]] = {}
    for who, tallies in (
        ("canaries", canaries(series, years)),
        ("counters", counters("counters", Stack, years)),
        ("traffic", counters("traffic", Service, years)),
    ):
        found[who] = []
        for tally in tallies:
            print(tally.line(), file=sys.stderr)
            found[who].append(tally)
    return result(found["canaries"], found["counters"], found["traffic"])


def result(asked: Sequence[Tally], counted: Sequence[Tally], traffic: Sequence[Tally]) -> Result:
    """The table and the figures; both halves' bounds hold together with 95 % when each does with 97.5 %."""
    all_canaries = summed("all canaries", asked)
    all_counts = summed("all counters", counted), summed("all traffic", traffic)
    bound = all_canaries.most(0.975) + max(tally.most(0.975) for tally in all_counts)
    every = [*asked, *counted, *traffic, all_canaries, *all_counts]
    figures = {f"{key}: {one.name}": float(getattr(one, key)) for one in every for key in ("years", "tickets", "pages")}
    figures |= {f"pages a year at most: {one.name}": one.most() for one in every}
    head = (
        f"{'':<32}{'years':>6}{'failures':>12}{'tickets':>9}{'pages':>7}{'≤ pages/year (95 %)':>21}{'calibration':>26}"
    )
    return Result(
        name="false-pages",
        figures=figures | {"pages_per_year_bound": bound},
        ratio=1 / bound,
        against="the promise of one false page a year for canaries and counters together (upper 95 % bound of what is to be expected)",
        table="\n".join(
            [
                head,
                *(one.line() for one in every),
                f"{'together':<66}{bound:>21.2f}",
                "calibration: crossings ÷ those promised, at thresholds for 0.5, 5, 50 and 500 false alarms a year",
            ]
        ),
    )
