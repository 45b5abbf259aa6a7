"""Measure how long a failure of one zone × endpoint takes to page and to resolve, at the threshold of 10,000 nodes.

Three zones with one canary host each probe each zone × endpoint once a second, and more often after a failure; see
:mod:`benchmarks.region`. ``BENCH_SEEDS`` limits the runs of each case.
"""

import os
import sys
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from statistics import median
from typing import NamedTuple

from benchmarks.figures import Result
from benchmarks.region import HURT, Region
from canary.config import CanaryConfig


class Case(NamedTuple):
    """A ratio of failing probes, with the number of runs, the time allowed for a page and the median to reach."""

    ratio: float
    seeds: int
    timeout_seconds: float
    target_seconds: float


class Delays(NamedTuple):
    """The seconds to the first incident, to the page, and from the failure's end to the resolution."""

    ticket: float
    page: float
    end: float
    is_scope_right: bool


CASES = (Case(1.0, 60, 60.0, 3.0), Case(0.1, 60, 300.0, 40.0), Case(0.01, 40, 1_800.0, 360.0))
OBJECTIVES = (0.9999, 0.99999)
AFTER_PAGE_SECONDS = 60.0
"""A failure lasts this long after its page."""
HEADING = "objective  failing  seeds  ticket p50  page p50     p90  target  resolve p50     p90  scope right"


def measure(objective: float, case: Case, seed: int) -> Delays:
    """Run one failure in virtual time."""
    close = CanaryConfig().close_probes_per_second
    region = Region(case.ratio, 1.0, seed, burst=True, close=close, objective=objective, ends=AFTER_PAGE_SECONDS)
    region.run(case.timeout_seconds + 300.0)
    is_scope_right = region.scope == {"zone": HURT[0], "endpoint": HURT[1]}
    return Delays(region.opened_at, region.paged_at, region.resolved_after, is_scope_right)


def summarize(runs: list[Delays]) -> dict[str, float]:
    """Return the medians, the 90th percentiles and the ratio of right scopes."""
    pages, ends = sorted(run.page for run in runs), sorted(run.end for run in runs)
    return {
        "ticket_p50": median(run.ticket for run in runs),
        "page_p50": median(pages),
        "page_p90": pages[int(0.9 * len(runs))],
        "end_p50": median(ends),
        "end_p90": ends[int(0.9 * len(runs))],
        "named": sum(run.is_scope_right for run in runs) / len(runs),
    }


def run() -> Result:
    """Measure each case at each objective."""
    figures: dict[str, float] = {}
    lines, worst = [HEADING], float("inf")
    with ProcessPoolExecutor(2) as pool:
        for objective, case in product(OBJECTIVES, CASES):
            seeds = min(case.seeds, int(os.environ.get("BENCH_SEEDS", case.seeds)))
            row = summarize(list(pool.map(partial(measure, objective, case), range(seeds))))
            figures |= {f"{name}_{objective:g}_{case.ratio:g}": value for name, value in row.items()}
            worst = min(worst, case.target_seconds / row["page_p50"])
            lines.append(
                f"{objective * 100:<9g}{case.ratio:>9.0%}{seeds:>7}{row['ticket_p50']:>12.1f}{row['page_p50']:>10.1f}"
                f"{row['page_p90']:>8.1f}{case.target_seconds:>8.0f}{row['end_p50']:>13.1f}{row['end_p90']:>8.1f}"
                f"{row['named']:>13.0%}"
            )
            print(lines[-1], file=sys.stderr)
    return Result(
        name="page-delay",
        figures=figures,
        ratio=worst,
        against="3 s, 40 s and 6 min for 100, 10 and 1 % (the least of target ÷ median)",
        table="\n".join(lines),
    )
