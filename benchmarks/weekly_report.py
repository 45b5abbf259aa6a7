"""The weekly report of 200 services with a year in the ledger, in the default formats: CPU time and peak memory.

    python -m benchmarks.weekly_report [FOLDER]    # with a folder, the year is written there once and kept

The year is that of :mod:`benchmarks.trends`, stored as ``fivenines up`` stores it. This process is the collector, and
the report has a process of its own, as beside an alarm engine.
"""

import json
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

from benchmarks.figures import Result
from benchmarks.trends import END, SERVICES
from cfa.reports.generating.compute import incidents_needed_from
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.generating.order import Order
from cfa.reports.generating.stored_incidents import read_incidents
from cfa.reports.model.period import Period
from cfa.services.reading import read_record
from collector import process
from fivenines.config import load
from tests.ports import free_port

NOW = END + 8 * 3600
_WRITE_YEAR = "import sys, pathlib, benchmarks.trends as b; b.write_year(pathlib.Path(sys.argv[1]))"


async def publish(folder: Path) -> dict[str, float]:
    """Write the last week's report into ``folder``, as the schedule does, and check that it has every probe."""
    config, state, port = load(folder / "fivenines.yaml"), folder / ".fivenines", free_port("127.0.0.1")
    own = {"port": port, "data_dir": state / "collector"}
    collector = process.build(config.collector.model_copy(update=own), process.Ports())
    engine = config.cfa.model_copy(update={"collector": f"http://127.0.0.1:{port}"})
    week = Period.last_week(NOW, engine.report_zone)
    async with process.Ports().listen(collector):
        idle_kib, before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss, os.times()
        incidents = read_incidents(
            state / "cfa" / "cfa.sqlite",
            engine.inventory,
            incidents_needed_from(week, NOW),
            week.end,
            titled_from=week.start,
        )
        record = read_record(
            state / "cfa" / "cfa.sqlite", engine.region, engine.inventory, incidents_needed_from(week, NOW), NOW
        )
        await run_in_child(
            "publish", Order(engine, engine.default_report, week, NOW, incidents, record), folder / week.name
        )
        after, busy_kib = os.times(), resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    await collector.close()
    report = json.loads((folder / week.name / f"fivenines-{week.name}.json").read_bytes())
    assert [line["n"] for line in report["totals"]] == [7 * 24 * 60] * SERVICES
    return {
        "cpu_s": sum(after[:4]) - sum(before[:4]),
        "report_cpu_s": sum(after[2:4]) - sum(before[2:4]),
        "collector_and_engine_cpu_s": sum(after[:2]) - sum(before[:2]),
        "report_peak_mb": resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * 1024 / 1e6,
        "collector_growth_mb": (busy_kib - idle_kib) * 1024 / 1e6,
        "files_mb": sum(file.stat().st_size for file in (folder / week.name).iterdir()) / 1e6,
        "load": os.getloadavg()[0],
    }


def measure(root: Path) -> Result:
    """Write the year unless it is there, and measure. Each step has its own process, to keep peaks of memory apart."""
    folder, checkout = root / "sqlite", Path(__file__).parents[1]
    if not (folder / "fivenines.yaml").exists():
        subprocess.run([sys.executable, "-c", _WRITE_YEAR, folder], cwd=checkout, check=True)
    program = (
        "import asyncio, json, pathlib, sys, benchmarks.weekly_report as b;"
        "print(json.dumps(asyncio.run(b.publish(pathlib.Path(sys.argv[1])))))"
    )
    figures = json.loads(subprocess.check_output([sys.executable, "-c", program, folder], cwd=checkout))
    return Result(name="weekly-report", figures=figures, ratio=None, against="nothing: the goal is 15 s and 250 MB")


def run() -> Result:
    """Write the year into a temporary folder, and measure."""
    with tempfile.TemporaryDirectory(prefix="fivenines-report-") as folder:
        return measure(Path(folder))


if __name__ == "__main__":
    print((measure(Path(sys.argv[1]).absolute()) if sys.argv[1:] else run()).figures)
