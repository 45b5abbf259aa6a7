"""The cost of a report from an access log: `fivenines report --log` beside GoAccess, on the same file.

The log has 30 days of 200 tenants, in the combined format with the host and the duration. The programs run one after
the other under GNU time, and each must count every line. GoAccess keeps its default panels, so it also counts visitors,
paths and browsers, which fivenines does not. On Debian, install the packages ``goaccess`` and ``time``.

``BENCH_ROWS`` sets the number of lines, five million by default, which take 1.2 GB in the temporary folder.
``BENCH_PROGRAMS=fivenines`` leaves GoAccess out.

Then :mod:`benchmarks.log_following` runs. ``BENCH_PARTS`` selects ``report``, ``follow`` or ``flood``.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from benchmarks import log_following
from benchmarks.figures import Result
from benchmarks.log_lines import log_lines
from benchmarks.watching import selected

LINES = 5_000_000
HOST_WEIGHTS = [1 / rank for rank in range(1, 201)]
Figures = dict[str, float]


def measure(command: list[str], folder: Path) -> tuple[Figures, str]:
    """Run a command, and return its cost and its messages."""
    usage = folder / "usage"
    # The peak memory of a direct child would be at least that of this process.
    timed = ["time", "--format=%e %U %S %M", f"--output={usage}", *command]
    ended = subprocess.run(timed, capture_output=True, text=True, check=False)
    if ended.returncode:
        raise RuntimeError(f"{' '.join(command)} failed:\n{ended.stderr}")
    wall, user, system, peak_kib = map(float, usage.read_text().split())
    return {"seconds": wall, "cpu_seconds": user + system, "peak_mb": peak_kib * 1024 / 1e6}, ended.stderr


def run_fivenines(log: Path) -> Figures:
    """Return the cost, and the number of lines that were understood."""
    options = ["--log", str(log), "--part", "host", "--out", str(log.parent / "reports")]
    cost, messages = measure([sys.executable, "-m", "fivenines", "report", *options], log.parent)
    counts = re.findall(r"(?m)^  (?:good|failed|left out) +([\d,]+)", messages)
    return cost | {"lines": sum(int(count.replace(",", "")) for count in counts)}


def run_goaccess(log: Path) -> Figures:
    """Return the cost, and the number of lines that were understood."""
    report = log.parent / "goaccess.json"
    formats = ['--log-format=%v %h %^[%d:%t %^] "%r" %s %b "%R" "%u" %T', "--date-format=%d/%b/%Y", "--time-format=%T"]
    command = ["goaccess", str(log), "--no-global-config", "--no-progress", *formats, f"--output={report}"]
    cost, _ = measure(command, log.parent)
    return cost | {"lines": json.loads(report.read_text())["general"]["valid_requests"]}


PROGRAMS = {"fivenines": run_fivenines} | ({"goaccess": run_goaccess} if shutil.which("goaccess") else {})


def report() -> Result:
    """Measure the selected programs."""
    programs = selected("BENCH_PROGRAMS", list(PROGRAMS))
    rows = os.environ.get("BENCH_ROWS") or str(LINES)
    if not rows.isdecimal() or not int(rows):
        raise SystemExit("BENCH_ROWS: give a number of lines, such as 50000")
    if not shutil.which("time"):
        raise SystemExit("this benchmark needs GNU time; on Debian: sudo apt-get install time")
    lines = int(rows)

    table = ["                 lines  seconds  CPU seconds  peak MB"]
    figures = {}
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "access.log")
        with log.open("w", encoding="utf-8") as file:
            file.writelines(log_lines(lines, HOST_WEIGHTS))
        for program in programs:
            measured = PROGRAMS[program](log)
            if measured["lines"] != lines:
                raise RuntimeError(f"{program} counted {measured['lines']:,} lines instead of {lines:,}")
            cells = "{lines:12,}{seconds:9.1f}{cpu_seconds:13.1f}{peak_mb:9.0f}".format(**measured)
            table.append(f"{program:<10}{cells}")
            figures |= {f"{program}_{name}": value for name, value in measured.items()}
    ours = figures.get("fivenines_seconds")
    theirs = figures.get("goaccess_seconds")
    return Result(
        name="logs",
        figures=figures,
        ratio=theirs / ours if ours and theirs else None,
        against=f"wall time of GoAccess, {lines:,} lines of {len(HOST_WEIGHTS)} tenants",
        table="\n".join(table),
    )


PARTS = {"report": report, "follow": log_following.beside_mtail, "flood": log_following.flood}


def run() -> Result:
    """Run the selected parts. The ratio is that of the first."""
    results = [PARTS[name]() for name in selected("BENCH_PARTS", list(PARTS))]
    figures = {name: value for result in results for name, value in result.figures.items()}
    return replace(results[0], figures=figures, table="\n\n".join(result.table for result in results))
