"""The CPU time and memory that one tick of the counter detector needs, for ten thousand to a million tables.

``BENCH_TABLES`` (10000,100000,1000000) and ``BENCH_TICKS`` (16) change the sizes.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from benchmarks.figures import Result

TABLES = tuple(int(n) for n in os.environ.get("BENCH_TABLES", "10000,100000,1000000").split(","))
TICKS = int(os.environ.get("BENCH_TICKS", "16"))


def run() -> Result:
    """Measure each size in a process of its own."""
    with tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIR")) as name:
        folder = Path(name)
        sizes = {tables: _measure(tables, folder / str(tables)) for tables in TABLES}
        figures = {f"{name}_{tables}": value for tables, one in sizes.items() for name, value in one.items()}
    small, large = (sizes[tables]["tick_cpu_seconds"] / tables for tables in (TABLES[0], TABLES[-1]))
    figures["cpu_per_table_largest_to_smallest"] = large / small
    return Result(name="table-engine", figures=figures, ratio=None, against="nothing", table=_table(sizes))


def _measure(tables: int, folder: Path) -> dict[str, float]:
    command = [sys.executable, "-m", "benchmarks.table_engine_child", str(tables), str(TICKS), str(folder)]
    done = subprocess.run(command, check=True, stdout=subprocess.PIPE, cwd=Path(__file__).parents[1])
    found: dict[str, float] = json.loads(done.stdout)
    return found


def _table(sizes: dict[int, dict[str, float]]) -> str:
    names = (
        "counters", "collector_cpu_seconds", "feed_cpu_seconds", "judging_cpu_seconds", "tick_cpu_seconds",
        "tick_cpu_seconds_worst", "counts_mib", "rss_peak_mib",
    )  # fmt: skip
    lines = [f"{'tables':<28}" + "".join(f"{tables:>14,}" for tables in sizes)]
    lines += [f"{name:<28}" + "".join(f"{one[name]:>14,.4g}" for one in sizes.values()) for name in names]
    return "\n".join(lines)
