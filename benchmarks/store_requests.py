"""The bundled store beside dynalite and moto, under one load generator in the same run.

A rate per core is the requests answered for each CPU second of all processes of a store.
One generator sends signed requests to the stores in turn. dynalite neither replicates nor checks signatures.
"""

import asyncio
import contextlib
import itertools
import os
import shutil
import statistics
import sys
import tempfile
from collections import defaultdict
from collections.abc import Awaitable
from dataclasses import dataclass, field
from pathlib import Path

import uvloop

from benchmarks import one_client, store_cases
from benchmarks.figures import Result
from benchmarks.load import Crowd, Heard, percentile
from benchmarks.store_cases import Case
from benchmarks.stores import STORES, Missing, Running, cache
from tests.processes import cpu_seconds, fsync_seconds, memory_bytes

ROUNDS = int(os.environ.get("BENCH_ROUNDS", "3"))
SECONDS = float(os.environ.get("BENCH_SECONDS", "2"))
SUSTAINED_SECONDS = 10 * SECONDS
"""Long enough to include what a store does later: archiving and compacting its log."""
WARM_UP_SECONDS = float(os.environ.get("BENCH_WARM_UP_SECONDS", "2"))
MANY, FEW = 256, 16
"""Connections at capacity, and for the same once more with few."""
SHARE = 0.5
"""The open loop's share of the capacity that the closed loop has just shown."""
LOW_RATE = 200.0
"""Requests a second that every store is asked alike."""
TARGETS = {"capacity": 1.0, "few": 0.6}
"""The share of dynalite's rate per core that PutItem and GetItem should reach."""
_NAMES = {"put": "PutItem", "get": "GetItem, strong"}
_LOADS = {
    "capacity": f"{MANY} connections",
    "few": f"{FEW} connections",
    "half": "half of capacity",
    "low": f"{LOW_RATE:.0f} a second",
    "sustained": f"{MANY} for {SUSTAINED_SECONDS:.0f} s",
}
_COLUMNS = {
    "cpu_us": ("CPU µs each", 0),
    "per_second": ("a second", 0),
    "p50_ms": ("p50 ms", 1),
    "p99_ms": ("p99 ms", 1),
}


@dataclass(slots=True)
class Cell:
    """One case on one store: what each round has measured, by name of the figure."""

    figures: dict[str, list[float]] = field(default_factory=lambda: defaultdict(list))

    def add(self, when: str, heard: Heard, cpu: float) -> None:
        """A round's measurements; ``when`` names the load."""
        figures = {
            "per_core_second": heard.answers / cpu,
            "cpu_us": cpu / heard.answers * 1e6,
            "per_second": heard.answers / heard.seconds,
            "failures": len(heard.failures),
        }
        if heard.latencies:
            figures |= {f"p{share}_ms": percentile(heard.latencies, share / 100) * 1e3 for share in (50, 99)}
        for name, value in figures.items():
            self.figures[f"{when}_{name}"].append(value)

    def median(self, name: str) -> float:
        """Of all rounds."""
        return statistics.median(self.figures[name])

    def shown(self, name: str, digits: int = 0) -> str:
        """Median (minimum–maximum)."""
        values = self.figures[name]
        spread = f" ({min(values):.{digits}f}–{max(values):.{digits}f})" if len(values) > 1 else ""
        return f"{self.median(name):.{digits}f}{spread}"


Key = tuple[str, str]
"""Store and case."""


class _Driver:
    """Puts one store under load and records the figures in ``cells``."""

    def __init__(self, store: Running, cells: dict[Key, Cell]) -> None:
        self.store, self._cells = store, cells
        self.few, self.many = Crowd(store.addresses, FEW), Crowd(store.addresses, MANY)

    async def record(self, case: Case, when: str, load: Awaitable[Heard]) -> Heard:
        store = self.store
        before = cpu_seconds(store.pids)
        heard = await load
        used = cpu_seconds(store.pids) - before
        if not heard.answers:
            raise Missing(f"{store.name} answers nothing: {heard.failures[:1]}")
        if heard.failures:
            print(f"  {store.name}: {len(heard.failures)} failures, such as: {heard.failures[0]}", file=sys.stderr)
        self._cells.setdefault((store.name, case.name), Cell()).add(when, heard, used)
        return heard

    async def round(self, case: Case, number: int) -> None:
        question = case.question
        for when, crowd in (("few", self.few), ("capacity", self.many)):
            await crowd.closed(question, SECONDS / 10)
            heard = await self.record(case, when, crowd.closed(question, SECONDS))
        if number == ROUNDS:
            for when, rate in (("half", SHARE * heard.answers / heard.seconds), ("low", LOW_RATE)):
                await self.record(case, when, self.many.open(question, per_second=rate, seconds=SECONDS, seed=number))


async def _rounds(drivers: list[_Driver], cases: list[Case]) -> None:
    turns = [(driver, case) for case in cases for driver in drivers if driver.store.name in case.stores]
    for driver, case in turns:
        await driver.many.closed(case.question, WARM_UP_SECONDS)
    for number in range(1, ROUNDS + 1):
        print(f"  {', '.join(case.name for case in cases)}: round {number} of {ROUNDS}", file=sys.stderr)
        for driver, case in turns:
            await driver.round(case, number)


async def measure(
    stores: list[Running], plain: list[Case], features: list[Case]
) -> tuple[dict[Key, Cell], dict[str, float]]:
    """All cells of all stores, and what each store uses at rest."""
    cells: dict[Key, Cell] = {}
    drivers = [_Driver(store, cells) for store in stores]
    for driver in drivers:
        if not driver.store.table_exists:
            await store_cases.create_table(driver.few)
        for case in plain:
            await driver.few.each(case.question)
    await _rounds(drivers, plain)
    put = plain[0]
    for driver in drivers:
        if driver.store.name in put.stores:
            await driver.record(put, "sustained", driver.many.closed(put.question, SUSTAINED_SECONDS))
            await store_cases.create_indexed_table(driver.few)
    rest = await _at_rest(stores)
    await _rounds(drivers, features)
    for driver in drivers:
        driver.few.close()
        driver.many.close()
    return cells, rest


async def _at_rest(stores: list[Running]) -> dict[str, float]:
    figures: dict[str, float] = {}
    await asyncio.sleep(1.0)
    before = {store.name: cpu_seconds(store.pids) for store in stores}
    await asyncio.sleep(2 * SECONDS)
    for store in stores:
        figures[f"{store.name}_rest_cores"] = (cpu_seconds(store.pids) - before[store.name]) / (2 * SECONDS)
        figures[f"{store.name}_memory_mb"] = memory_bytes(store.pids) / 1e6
    return figures


def _figures(cells: dict[Key, Cell]) -> dict[str, float]:
    figures: dict[str, float] = {}
    for (store, case), cell in cells.items():
        for name, values in cell.figures.items():
            key = f"{store}_{case}_{name}"
            figures |= {key: cell.median(name), f"{key}_min": min(values), f"{key}_max": max(values)}
    return figures


def ratios(cells: dict[Key, Cell], when: str) -> dict[str, float]:
    """By case: the store's rate per core divided by dynalite's, in the same rounds."""
    name = f"{when}_per_core_second"
    return {
        case: cells["store", case].median(name) / theirs.median(name)
        for (store, case), theirs in cells.items()
        if store == "dynalite" and name in theirs.figures
    }


def _table(cells: dict[Key, Cell], cases: list[Case], rest: dict[str, float]) -> str:
    titles = "".join(f"{title:>22}" for title, _ in _COLUMNS.values())
    lines = [f"{'':30}{titles}  failed  of dynalite's rate per core"]
    for case, (when, load), store in itertools.product(cases, _LOADS.items(), STORES):
        cell = cells.get((store, case.name))
        if cell is None or f"{when}_cpu_us" not in cell.figures:
            continue
        if case.title not in lines:
            lines.append(case.title)
        shown = "".join(f"{cell.shown(f'{when}_{name}', digits):>22}" for name, (_, digits) in _COLUMNS.items())
        ratio = ratios(cells, when).get(case.name) if store == "store" else None
        failed = sum(cell.figures[f"{when}_failures"])
        lines.append(f"  {load:<18}{store:<10}{shown}{failed:>8.0f}" + (f"  {ratio:.2f}" if ratio else ""))
    lines += [
        f"{name} at rest: {rest[f'{name}_rest_cores']:.3f} cores, {rest[f'{name}_memory_mb']:.0f} MB"
        for name in STORES
        if f"{name}_rest_cores" in rest
    ]
    return "\n".join(lines)


def _verdict(cells: dict[Key, Cell], plain: list[Case]) -> str:
    return "\n".join(
        f"{case.title}, {_LOADS[when]}: {ratio:.2f} of dynalite's rate per core, "
        f"{'meets' if ratio >= target else 'MISSES'} the target of {target}"
        for when, target in TARGETS.items()
        for case in plain
        if (ratio := ratios(cells, when).get(case.name))
    )


def run() -> Result:
    """Start the stores that can be had, measure, end them."""
    plain, features = store_cases.plain_cases(), store_cases.feature_cases()
    folder = Path(tempfile.mkdtemp(prefix="store-", dir=cache()))
    try:
        fsync = fsync_seconds(folder)
        with contextlib.ExitStack() as stack:
            stores: list[Running] = []
            for name, start in STORES.items():
                try:
                    stores.append(stack.enter_context(start(folder)))
                except Missing as reason:
                    if name == "store":
                        raise
                    print(f"  without {name}: {reason}", file=sys.stderr)
            cells, rest = uvloop.run(measure(stores, plain, features))
            asked = one_client.measure(stores, [store_cases.item(number) for number in range(store_cases.KEYS)])
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    against = {
        f"rate_per_core_to_dynalite_{case}_{when}": value
        for when in _LOADS
        for case, value in ratios(cells, when).items()
    }
    against |= {
        f"rate_per_core_to_{name}_{operation}_100b_one_client": value
        for name in STORES
        if name != "store"
        for operation, value in one_client.ratios(asked, name).items()
    }
    at_capacity = ratios(cells, "capacity")
    return Result(
        name="store",
        figures=against | rest | {"fsync_ms": fsync * 1e3} | _figures(cells) | one_client.figures(asked),
        ratio=min((at_capacity[case.name] for case in plain if case.name in at_capacity), default=None),
        against=f"dynalite, rate per core at capacity ({MANY} connections); the least of writes and strong reads at both sizes",
        table=f"{_table(cells, plain + features, rest)}\n{one_client.table(asked, _NAMES)}\n{_verdict(cells, plain)}",
    )
