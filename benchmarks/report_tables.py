"""The weekly report of 100,000 tables that are all active in every interval, from a running collector, in all formats."""

import asyncio
import csv
import os
import resource
import socket
import sys
import tempfile
import time
from pathlib import Path

import numpy as np

from benchmarks.figures import Result
from cfa.config import CfaConfig
from cfa.config.report import FORMATS, ReportConfig
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from collector import process
from collector.config import CollectorConfig
from collector.dynamodb.bulk.admission import AdmissionLimits
from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.dictionary import DIMENSIONS, make_keys
from collector.dynamodb.bulk.storage import CounterStorage

TABLES = 100_000
SHAPE = {"vantage": "customer", "host": "lb", "zone": "az1", "operation": "write", "level": "attempt"}


def write(folder: Path, week: Period, tables: int) -> None:
    """A week of counters, sealed by the collector's own code; ``truth.npy`` gets each table's requests and failures."""
    storage, dice = CounterStorage(folder / "counters", AdmissionLimits()), np.random.default_rng(5)
    names = storage.admission.dictionary
    shape = names.shapes.intern([tuple(SHAPE.get(name) for name in DIMENSIONS)])
    names.register(make_keys(np.array(names.tables.intern(f"table-{n:06}" for n in range(tables))), np.array(shape)))
    load, truth = dice.integers(20, 2000, tables), np.zeros((2, tables), dtype=np.int64)
    for start in week.starts_until(week.end):
        good, bad = load + dice.integers(0, 8, tables), np.zeros(tables, dtype=np.int64)
        bad[dice.integers(0, tables, tables // 1000 + 1)] = dice.integers(1, 20)
        storage.seal(start, IntervalCounts({"success": good, "server_fault": bad}), 0)
        truth += [good + bad, bad]
    storage.write_checkpoint(storage.begin_checkpoint(forget_before=0))
    storage.close()
    np.save(folder / "truth.npy", truth)


async def measure(folder: Path, week: Period) -> dict[str, float]:
    """This process is the collector; the report has a process of its own, as beside an alarm engine."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    url, ready = f"http://127.0.0.1:{port}", asyncio.Event()
    collector = asyncio.create_task(process.run(CollectorConfig(data_dir=folder, port=port), ready))
    await asyncio.wait_for(ready.wait(), 120)
    config = CfaConfig(collector=url, counters_feed=url, report=ReportConfig(formats=FORMATS))
    before = os.times()
    await run_in_child("publish", Order(config, config.default_report, week, time.time(), []), folder / week.name)
    after = os.times()
    collector.cancel()
    await asyncio.gather(collector, return_exceptions=True)
    with (folder / week.name / f"fivenines-{week.name}-totals.csv").open(encoding="utf-8-sig") as file:
        lines = sorted(csv.DictReader(file), key=lambda line: line["scope"])
    assert [[int(line[name]) for line in lines] for name in ("n", "bad")] == np.load(folder / "truth.npy").tolist()
    return {
        "tables": len(lines),
        "wall_s": after.elapsed - before.elapsed,
        "collector_cpu_s": sum(after[:2]) - sum(before[:2]),
        "report_cpu_s": sum(after[2:4]) - sum(before[2:4]),
        "collector_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024,
        "report_mib": resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024,
        "load": os.getloadavg()[0],
    }


def run() -> Result:
    """Write the week, report it, and compare every table's line with what was written."""
    week = Period.last_week(time.time())
    with tempfile.TemporaryDirectory(prefix="fivenines-report-") as folder:
        print("  writing 202 million rows", file=sys.stderr)
        write(Path(folder), week, TABLES)
        figures = asyncio.run(measure(Path(folder), week))
    return Result(name="report-tables", figures=figures, ratio=None, against="60 s and 2 GiB")
