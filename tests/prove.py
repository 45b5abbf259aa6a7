"""`make prove`: run the named parts of the proofs, or all of them, and print a table.

A part that passes leaves a stamp beside its log, and is skipped for as long as its fingerprint stays the same.
"""

import argparse
import asyncio
import shutil
import subprocess
import sys
import time
from collections import Counter
from dataclasses import dataclass, replace
from pathlib import Path
from xml.etree import ElementTree as ET

from tests.proof_fingerprints import take_fingerprints
from tests.proof_parts import LIVE, PARTS, SIMULATED, find_proof_files, names_part

LOGS = Path("build/proofs")

PASSED = "passed"
PASSED_BEFORE = "passed before"
FAILED = "FAILED"
NOT_RUN = "not run"
SOURCE_CHANGED = "source changed"

# The whole stack uses the default ports, so there can be only one. The tests of traffic share one trial.
# The other live parts mostly wait.
WORKERS = dict.fromkeys(SIMULATED, "auto") | {
    "kills": "3",
    "deployments": "3",
    "installations": "2",
    "traffic": "0",
    "logs": "0",
    "programs": "2",
    "stack": "0",
}


@dataclass(frozen=True)
class Row:
    """A line of the table."""

    part: str
    result: str
    tests: str
    time: str

    def __str__(self) -> str:
        return f"{self.part:<15}{self.result:<16}{self.tests:<34}{self.time:>7}"


def locate_log(part: str, fingerprint: str) -> Path:
    """Return the path of a part's log. Its report and its stamp differ only in the suffix."""
    return LOGS / part / f"{fingerprint}.log"


def build_command(part: str, report: Path) -> list[str]:
    """Return the command that runs a part, or nothing if no file names the part."""
    files = [str(path) for path in find_proof_files() if names_part(path, part)]
    if not files:
        return []
    # With -v, the log names a failing test at once, even if the run is then stopped.
    command = [sys.executable, "-m", "pytest", "-v", "-m", f'proof(part="{part}")', f"--junit-xml={report}"]
    # The tests in a file of installations share its containers or its cluster.
    distribution = "loadfile" if part == "installations" else "worksteal"
    command += ["-n", WORKERS[part], "--dist", distribution, *files]
    if part in LIVE:
        return command
    if shutil.which("chrt"):
        return ["chrt", "--idle", "0", *command]
    return ["nice", "-n", "19", *command]


def count_outcomes(report: Path) -> Counter[str]:
    """Count the tests of pytest's report by outcome. A run that crashed has left no report."""
    outcomes = Counter[str]()
    if not report.exists():
        return outcomes
    for test in ET.parse(report).iter("testcase"):
        skipped = test.find("skipped")
        if test.find("failure") is not None or test.find("error") is not None:
            outcomes["failed"] += 1
        elif skipped is None:
            outcomes["passed"] += 1
        elif skipped.get("type") == "pytest.xfail":
            outcomes["xfailed"] += 1
        else:
            outcomes["skipped"] += 1
    return outcomes


def format_time(seconds: float) -> str:
    """Return minutes and seconds."""
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


async def run_part(part: str, fingerprint: str) -> Row:
    """Run a part, unless it has passed with this fingerprint."""
    log_file = locate_log(part, fingerprint)
    stamp, report = log_file.with_suffix(".passed"), log_file.with_suffix(".xml")
    if stamp.exists():
        tests, duration = stamp.read_text().splitlines()
        return Row(part, PASSED_BEFORE, tests, duration)
    command = build_command(part, report)
    if not command:
        return Row(part, NOT_RUN, "none", format_time(0))

    print(f"{part}: started; its log is {log_file}", flush=True)
    log_file.parent.mkdir(parents=True, exist_ok=True)
    report.unlink(missing_ok=True)
    began = time.monotonic()
    with log_file.open("w") as log:
        process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        status = await process.wait()
    duration = format_time(time.monotonic() - began)
    outcomes = count_outcomes(report)
    tests = ", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common())

    if status != 0:
        result = FAILED
    elif outcomes["skipped"]:  # a program is missing
        result = NOT_RUN
    elif take_fingerprints([part])[part] != fingerprint:
        result = SOURCE_CHANGED
    else:
        result = PASSED
        stamp.write_text(f"{tests}\n{duration}\n")
    print(f"{part}: {result}", flush=True)
    return Row(part, result, tests, duration)


async def run_parts(fingerprints: dict[str, str]) -> list[Row]:
    """Run the live parts in turn, and beside them the simulated ones, which use the processor while the others wait."""

    async def run_in_turn(lane: tuple[str, ...]) -> list[Row]:
        return [await run_part(part, fingerprints[part]) for part in lane if part in fingerprints]

    simulated, live = await asyncio.gather(run_in_turn(SIMULATED), run_in_turn(LIVE))
    return simulated + live


def withdraw_outdated(rows: list[Row], fingerprints: dict[str, str]) -> list[Row]:
    """Take back the pass of a part whose page has changed while other parts, which do not read it, were running."""
    current = take_fingerprints(list(fingerprints))
    passed = [row.part for row in rows if row.result in (PASSED, PASSED_BEFORE)]
    outdated = [part for part in passed if current[part] != fingerprints[part]]
    return [replace(row, result=SOURCE_CHANGED) if row.part in outdated else row for row in rows]


def print_problems(log: Path) -> None:
    """Print the lines of pytest's summary that name failed and skipped tests."""
    print(f"\n{log}")
    for line in log.read_text(errors="replace").splitlines():
        if line.startswith(("FAILED ", "ERROR ", "SKIPPED ")):
            print(f"  {line}")


def main() -> int:
    """Return 0 if every part that was asked for has passed on this source."""
    parser = argparse.ArgumentParser(prog="python -m tests.prove", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parts = parser.parse_args().parts or list(PARTS)
    for part in parts:
        if part not in PARTS:
            parser.error(f"there is no part {part}; the parts are {', '.join(PARTS)}")
    # No part would collect such a file. In the other files, conftest.py checks each proof.
    for path in find_proof_files():
        if not any(names_part(path, part) for part in PARTS):
            parser.error(f"the proofs of {path} are in no part")

    print(f"The logs are in {LOGS}", flush=True)
    began = time.monotonic()
    fingerprints = take_fingerprints(parts)
    rows = asyncio.run(run_parts(fingerprints))
    if any(row.result != PASSED_BEFORE for row in rows):
        rows = withdraw_outdated(rows, fingerprints)

    unproved = [row.part for row in rows if row.result not in (PASSED, PASSED_BEFORE)]
    for part in unproved:
        if (log := locate_log(part, fingerprints[part])).exists():
            print_problems(log)
    print("", Row("part", "result", "tests", "time"), *rows, sep="\n")
    duration = format_time(time.monotonic() - began)
    print(f"{len(rows) - len(unproved)} of {len(rows)} parts have passed on this source; this run took {duration}.")
    return 1 if unproved else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("Stopped. The next run skips the parts that have passed.")
