"""Delay against false pages: our policy at several settings, and the rules of others, on the same simulated probes.

One node (a zone × endpoint) is asked once a second by a host in each of three zones, so three probes a second. A tool
that judges one prober's results (Gatus, cloudprober) runs in each zone and pages when any of the three does; a tool
that reads counters (the multi-window rules of the SRE workbook, CloudWatch) reads those of all three. False pages are
counted on nodes that exactly meet their objective and scaled to 10,000 nodes and a year; delays are medians from the
moment that a share begins to fail, after a day without failure. A rule pages when it becomes true.
"""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from math import log

import numpy as np
from numpy.typing import NDArray

from benchmarks.figures import Result
from cfa.config.policy import SECONDS_PER_YEAR
from cfa.statistics.evidence import SequentialTest
from cfa.statistics.impact import (
    FailureTrend,
    SeverityInputs,
    budget_burned,
    decide_severity,
    latest_failure_run,
    max_failures_in_burst,
    projected_budget_burn,
)

HOSTS = 3
NODES = 10_000
SETTINGS = (0.1, 1.0, 10.0, 100.0, 1_000.0)
SHARES = (("100 %", 1.0), ("50 %", 0.5), ("10 %", 0.1), ("1 %", 0.01), ("0.1 %", 0.001), ("14.4 ×", None))
TRIALS = 200
FALSE_NODES = 200
AGAIN = 0.3
DAY = 86_400
HORIZON_SECONDS = 40 * DAY

Floats = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Stream:
    """Failed probes of one node: seconds (each host asks once in each), and by which host; in order."""

    at: Floats
    host: NDArray[np.int64]
    seconds: float


def stream(rng: np.random.Generator, share: float, again: float, seconds: float, most: int = 10**9) -> Stream:
    """Failures of three hosts with probability ``share``, in bursts of one host by ``again``; at most about ``most``."""
    found = []
    for host in range(HOSTS):
        begins = share * (1 - again) / (1 - share) if share < 1 else 1.0
        count = int(min(most, 1.2 * share * seconds + 60))
        waits = np.where(rng.random(count) < again, 0, rng.geometric(begins, count))
        at = np.cumsum(waits + 1) - 1.0 - (waits[0] > 0)
        at = at[at < seconds] + host / HOSTS
        found.append((at, np.full(len(at), host)))
    at, hosts = np.concatenate([a for a, _ in found]), np.concatenate([h for _, h in found])
    order = np.argsort(at, kind="stable")
    return Stream(at[order], hosts[order], seconds)


Rule = Callable[[Stream, float], Floats]
"""Pages of a stream, given p0."""


def edges(at: Floats, holds: NDArray[np.bool_], quiet: float) -> Floats:
    """When a rule becomes true, if it is true at the failures that ``holds`` marks and for ``quiet`` seconds after."""
    true = at[holds]
    return true[np.diff(true, prepend=-np.inf) > quiet]


def within(at: Floats, seconds: float) -> NDArray[np.int64]:
    """Failures in the ``seconds`` up to and including each."""
    return np.arange(1, len(at) + 1) - np.searchsorted(at, at - seconds, side="right")


def workbook(s: Stream, p0: float) -> Floats:
    """14.4 × over 1 h and 5 m, or 6 × over 6 h and 30 m: the page rows, evaluated at every probe."""
    met = np.zeros(len(s.at), np.bool_)
    for factor, long, short in ((14.4, 3_600, 300), (6.0, 21_600, 1_800)):
        met |= (within(s.at, long) >= factor * p0 * HOSTS * long) & (within(s.at, short) >= factor * p0 * HOSTS * short)
    return edges(s.at, met, 300.0)


def cloudwatch(s: Stream, _: float) -> Floats:
    """3 of 5 periods of a minute with a failure."""
    minutes = np.unique(s.at // 60)
    met = within(minutes, 5) >= 3
    return edges((minutes + 1) * 60, met, 120.0)


def k_of_n(k: int, n: int) -> Rule:
    """``k`` of the last ``n`` probes of one host failed."""

    def rule(s: Stream, _: float) -> Floats:
        pages = [edges(at := s.at[s.host == host], within(at, n) >= k, float(n - k + 1)) for host in range(HOSTS)]
        return np.sort(np.concatenate(pages))

    return rule


OTHERS: dict[str, Rule] = {
    "SRE workbook, 14.4 × and 6 ×": workbook,
    "CloudWatch, 3 of 5 minutes": cloudwatch,
    "Gatus, 3 in a row": k_of_n(3, 3),
    "cloudprober, 1 of 1": k_of_n(1, 1),
    "cloudprober, 3 of 5": k_of_n(3, 5),
}


class Ours:
    """The detector's arrays and the page gates over many streams at once: the k-th failure of all of them in one step."""

    def __init__(self, streams: list[Stream], p0: float) -> None:
        self.p0, self.streams = p0, streams
        self.evidence = SequentialTest()
        self.evidence.reserve([p0] * len(streams))
        for host in range(HOSTS):
            self.evidence.host_index(str(host))
        width = max(len(s.at) for s in streams)
        self.probe = np.full((len(streams), width), -1, np.int64)
        for row, s in enumerate(streams):
            self.probe[row, : len(s.at)] = np.rint(s.at * HOSTS).astype(np.int64)
        self.last = np.full(len(streams), -1, np.int64)
        base = log(NODES * HOSTS * SECONDS_PER_YEAR)
        self.thresholds = np.array([base - log(allowed) for allowed in SETTINGS])
        self.pages = np.zeros(len(SETTINGS), np.int64)
        self.first = np.full((len(SETTINGS), len(streams)), np.inf)
        self.told = np.zeros((len(SETTINGS), len(streams)), np.bool_)

    def prime(self, seconds: int) -> None:
        """So long without a failure."""
        counts = np.zeros((len(self.streams), 2), np.int64)
        counts[:, 0] = seconds
        for host in range(HOSTS):
            self.evidence.add_successes(counts, host, -1.0)

    def run(self, *, until_all_paged: bool) -> None:
        """All failures; or as many as the strictest setting needs."""
        for k in range(self.probe.shape[1]):
            rows = np.nonzero(self.probe[:, k] >= 0)[0]
            self._step(rows, self.probe[rows, k], k)
            if until_all_paged and np.isfinite(self.first).all():
                return

    def _step(self, rows: NDArray[np.int64], probe: NDArray[np.int64], k: int) -> None:
        for host in range(HOSTS):
            counts = np.zeros((len(self.streams), 2), np.int64)
            counts[rows, 0] = (probe - 1 - host) // HOSTS - (self.last[rows] - host) // HOSTS
            self.evidence.add_successes(counts, host, 0.0)
        self.last[rows] = probe
        for host in range(HOSTS):
            of_host = rows[probe % HOSTS == host]
            self.evidence.add_failures(of_host.astype(np.int32), 0, host, 1, self.last[of_host] / HOSTS)
        log_m = self.evidence.log_evidence()[:, 0]
        self.told &= log_m >= (self.thresholds - log(100))[:, None]
        wanted = (log_m >= self.thresholds[:, None]) & ~self.told
        for row in np.intersect1d(np.nonzero(wanted.any(axis=0))[0], rows):
            if self._is_material(int(row), k, float(log_m[row])):
                now = wanted[:, row]
                self.told[now, row] = True
                self.pages[now] += 1
                self.first[now, row] = np.minimum(self.first[now, row], self.last[row] / HOSTS)

    def _is_material(self, row: int, k: int, log_m: float) -> bool:
        at = self.probe[row, max(0, k - 600) : k + 1] / HOSTS
        now, recent = at[-1], at[at > at[-1] - 180.0]
        since, bad, good = self.evidence.change_point(row, 0)
        seconds = np.arange(np.floor(now) - 180.0, np.floor(now) + 1)
        bads = np.bincount((np.floor(recent) - seconds[0]).astype(np.int64), minlength=len(seconds)).astype(np.int32)
        goods = np.where(seconds >= 0, HOSTS - bads, 0).astype(np.int32)
        seen = seconds >= min(0.0, since)
        course = FailureTrend(
            failures=bad,
            attempts=bad + good,
            tail=0,
            worst=max_failures_in_burst(recent, np.ones(len(recent), np.int32)),
            seconds=now - since,
        )
        decision = decide_severity(
            SeverityInputs(
                kind="zone_endpoint",
                log_evidence=log_m,
                log_threshold=0.0,
                run=latest_failure_run(seconds[seen], goods[seen], bads[seen], now),
                span=now - since,
                burned=budget_burned(bad, bad + good, self.p0, float(HOSTS)),
                projected_burn=projected_budget_burn(course, self.p0),
            )
        )
        return decision.severity == "page"


def false_pages(p0: float, again: float, rng: np.random.Generator) -> dict[str, float]:
    """False pages of each policy in a year of 10,000 nodes at exactly the objective."""
    streams = [stream(rng, p0, again, SECONDS_PER_YEAR) for _ in range(FALSE_NODES)]
    scale = NODES / FALSE_NODES
    found = {name: sum(len(rule(s, p0)) for s in streams) * scale for name, rule in OTHERS.items()}
    ours = Ours(streams, p0)
    ours.run(until_all_paged=False)
    return found | {_ours(a): float(n) * scale for a, n in zip(SETTINGS, ours.pages, strict=True)}


def delays(p0: float, share: float, rng: np.random.Generator) -> dict[str, float]:
    """Median seconds to the page of each policy; infinity when most streams had none within forty days."""
    seconds = min(HORIZON_SECONDS, 3_000 / share)
    streams = [stream(rng, share, share, seconds) for _ in range(TRIALS)]
    found = {name: float(np.median([_first(rule(s, p0)) for s in streams])) for name, rule in OTHERS.items()}
    ours = Ours(streams, p0)
    ours.prime(DAY)
    ours.run(until_all_paged=True)
    return found | {_ours(a): float(np.median(first)) for a, first in zip(SETTINGS, ours.first, strict=True)}


def _ours(allowed: float) -> str:
    return f"fivenines, {allowed:g} a year"


def _first(pages: Floats) -> float:
    return float(pages[0]) if len(pages) else float("inf")


def run() -> Result:
    """The table of both objectives."""
    figures: dict[str, float] = {}
    lines: list[str] = []
    for p0 in (1e-4, 1e-5):
        rng = np.random.default_rng([7, int(1 / p0)])
        independent, bursty = false_pages(p0, p0, rng), false_pages(p0, AGAIN, rng)
        print(f"{p0:g}: false pages counted", file=sys.stderr)
        by_share = {name: delays(p0, share or 14.4 * p0, rng) for name, share in SHARES}
        lines.append(
            f"objective {100 * (1 - p0):g} %: false pages a year of 10,000 nodes, and median seconds to the page"
        )
        lines.append(f"{'':<30}{'independent':>13}{'bursty':>12}" + "".join(f"{name:>10}" for name, _ in SHARES))
        for policy in (*map(_ours, SETTINGS), *OTHERS):
            waits = [by_share[name][policy] for name, _ in SHARES]
            shown = "".join(f"{w:>10,.0f}" if np.isfinite(w) else f"{'never':>10}" for w in waits)
            lines.append(f"{policy:<30}{independent[policy]:>13,.0f}{bursty[policy]:>12,.0f}{shown}")
            key = f"{policy} at {p0:g}"
            figures |= {f"false pages, {key}": independent[policy], f"false pages in bursts, {key}": bursty[policy]}
            figures |= {
                f"seconds to page {name}, {key}": w
                for (name, _), w in zip(SHARES, waits, strict=True)
                if np.isfinite(w)
            }
        lines.append("")
    seen = FALSE_NODES / NODES
    lines.append(
        f"0 false pages: none in {FALSE_NODES} node-years, so fewer than {3 / seen:,.0f} (95 %); see false-pages for the promise itself"
    )
    ours = max(figures[f"false pages in bursts, {_ours(1.0)} at {p0:g}"] for p0 in (1e-4, 1e-5))
    theirs = figures[f"false pages in bursts, {next(iter(OTHERS))} at 1e-05"]
    return Result(
        name="operating-curve",
        figures=figures,
        ratio=theirs / max(1.0, ours),
        against="false pages of the SRE workbook's page rules at 99.999 %, failures in bursts, with false_pages_per_year: 1",
        table="\n".join(lines),
    )
