"""Replay real logs through the alarm engine's rules for slow responses, and count the pages and tickets.

    python -m benchmarks.slow_noise FOLDER

FOLDER holds a file ``NAME.csv.gz`` for each log, with the columns ``second``, ``duration_ms`` and ``status``. Each is
replayed at two objectives, with a round limit near the matching percentile. Then stretches of 20 minutes that have at
least 20 requests are made slow, one at a time. The detector, the service's alert and triage are the engine's own. The
stages that look at failures are left out, which makes a year take seconds.
"""

import argparse
import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from statistics import mean, median

import numpy as np
from numpy.typing import NDArray

from cfa.config import CfaConfig
from cfa.engine import handover
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.recovery_reasons import SLOWER
from fivenines.config import parse
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series

EPOCH = 1_800_000_000
TICK, MINUTE, HOUR, WEEK = 10, 60, 3_600, 604_800
OBJECTIVES = (0.99, 0.95)
PLANT_SECONDS = 20 * MINUTE
GRACE_SECONDS = 5 * MINUTE
LEAST_PLANTED = 20
SERIES = Series(source=Source.SERVER, host="log", zone="", operation=OperationClass.CHECK, resource="api/requests")

type Seconds = NDArray[np.int64]
type Flags = NDArray[np.bool_]


def config_for(limit_ms: float, objective: float) -> CfaConfig:
    """Return the configuration of one service with this latency objective."""
    counters = {"scrape": "192.0.2.1:9090", "total": "seconds_count", "bad": 'code=~"5.."', "duration": "seconds"}
    service = {"counters": counters, "slow": {"limit": f"{limit_ms:g} ms", "objective": objective}}
    return parse(json.dumps({"services": {"api": service}}), "benchmark.yaml").cfa


def round_limit(durations_ms: NDArray[np.float64], objective: float) -> float:
    """Return the round number that is nearest to the objective's percentile."""
    numbers = np.outer(10 ** np.arange(7), [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8]).ravel()
    return float(numbers[np.abs(np.log(numbers / np.quantile(durations_ms, objective))).argmin()])


def replay(config: CfaConfig, seconds: Seconds, is_slow: Flags, until: int) -> Iterator[IncidentEvent]:
    """Yield the events for requests at these seconds."""
    evaluator = Evaluator(config)
    monitor = evaluator.alerts.monitors.of("api")
    slots, firsts, totals = np.unique(seconds // TICK, return_index=True, return_counts=True)
    slow_counts = np.add.reduceat(is_slow.astype(np.int64), firsts).tolist()
    ends = ((slots + 1) * TICK).tolist()
    slow_at = -HOUR
    for end, next_end, total, slow in zip(ends, [*ends[1:], until], totals.tolist(), slow_counts, strict=True):
        evaluator.require_slowness().ingest(_entry(EPOCH + end - 1, total, slow), EPOCH + end - 1)
        slow_at = end if slow else slow_at
        at = end
        # A pause is played only while time alone can change something.
        while at == end or (at < next_end and (monitor.slow.alert or at - slow_at <= 2 * GRACE_SECONDS)):
            yield from evaluator.triage.process_events(handover.tick_slowness(evaluator, EPOCH + at))
            at += 3 * TICK if at - end < 2 * GRACE_SECONDS else 10 * MINUTE


def _entry(at: int, total: int, slow: int) -> FeedEntry:
    latency = (total - slow, *[0] * (len(LATENCY_BOUNDS_MS) - 1), slow)
    reading = Reading(series=SERIES, at=at, counts={Outcome.SUCCESS: total}, latency=latency, covered_seconds=TICK)
    return FeedEntry(cursor=0, received_at=at, host="collector", zone="", source=Source.SERVER, readings=(reading,))


def noise(config: CfaConfig, seconds: Seconds, is_slow: Flags) -> dict[str, float]:
    """Return the pages, the tickets and their updates in a week."""
    counts = Counter[str]()
    for event in replay(config, seconds, is_slow, until=0):
        counts["pages"] += event.event == "paged"
        counts["tickets"] += event.event == "opened" and event.incident.severity == "ticket"
        counts["updates"] += event.reason == SLOWER
    return {name: counts[name] * WEEK / int(seconds[-1]) for name in ("pages", "tickets", "updates")}


def planted_delays(config: CfaConfig, seconds: Seconds, is_slow: Flags, plants: int) -> Iterator[float | None]:
    """Yield the minutes from each planted slowdown's first request to its page, or None if there was none."""
    starts = np.arange(HOUR, seconds[-1] - PLANT_SECONDS, MINUTE)
    requests = np.searchsorted(seconds, starts + PLANT_SECONDS) - np.searchsorted(seconds, starts)
    for start in np.random.default_rng(1).choice(starts[requests >= LEAST_PLANTED], plants).tolist():
        until = start + PLANT_SECONDS + GRACE_SECONDS
        first, last = np.searchsorted(seconds, [start - PLANT_SECONDS, until]).tolist()
        near = slice(max(0, first - 1), last)  # with the request before, however long ago it was
        is_planted = (seconds[near] >= start) & (seconds[near] < start + PLANT_SECONDS)
        events = replay(config, seconds[near], is_slow[near] | is_planted, until + TICK)
        paged_at = next((event.at - EPOCH for event in events if event.event == "paged"), None)
        if paged_at is None:
            yield None
        elif paged_at >= start:  # a real page before it would prove nothing
            yield (paged_at - seconds[near][is_planted][0]) / MINUTE


def main() -> None:
    """Print a line for each log and objective, and the means of the logs."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--plants", type=int, default=50, help="the slowdowns to plant in each log")
    options = parser.parse_args()
    for objective in OBJECTIVES:
        rates = []
        for path in sorted(options.folder.glob("*.csv.gz")):
            rows = np.loadtxt(path, delimiter=",", skiprows=1)
            seconds, durations_ms, _ = rows[rows[:, 2] < 400].T
            limit_ms = round_limit(durations_ms, objective)
            log = (config_for(limit_ms, objective), seconds.astype(np.int64), durations_ms > limit_ms)
            rates.append(noise(*log))
            delays = list(planted_delays(*log, options.plants))
            found = [delay for delay in delays if delay is not None]
            planted = f"{len(found)} of {len(delays)} planted page, after {median(found or [0]):.1f} min"
            print(f"{objective:.0%} {path.name} at {limit_ms:g} ms: {_text(rates[-1])}; {planted}", flush=True)
        print(f"{objective:.0%} mean: {_text({name: mean(each[name] for each in rates) for name in rates[0]})}")


def _text(rates: dict[str, float]) -> str:
    return ", ".join(f"{rate:.2f} {name}" for name, rate in rates.items()) + " a week"


if __name__ == "__main__":
    main()
