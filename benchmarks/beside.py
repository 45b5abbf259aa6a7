"""Run a benchmark on another commit, such as a release, and set its figures beside those of the working tree.

The other commit gets today's benchmarks, so that both do the same work. It keeps its own source and its own helpers in
``tests``, so it writes and reads its data in its own formats. Both use the libraries that are installed. If today's
benchmark uses names that the other commit lacks, that commit's own version of the benchmark runs instead.
"""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

from benchmarks.figures import Result

ROOT = Path(__file__).parent.parent
SETTING = "BENCH_BESIDE"


class CannotCompare(Exception):
    """The other commit is unknown, or the benchmark has failed on it."""


def tree_of(commit: str, *, with_todays_benchmarks: bool) -> Path:
    """Return a folder with the files of a commit."""
    command = ["git", "rev-parse", "--verify", "--quiet", "--end-of-options", f"{commit}^{{commit}}"]
    found = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if found.returncode:
        raise CannotCompare(
            f"{SETTING}: git knows no commit '{commit}'. In a shallow clone, run git fetch --unshallow."
        )
    full_name = found.stdout.strip()
    tree = ROOT / "build" / "beside" / full_name
    shutil.rmtree(tree / "benchmarks", ignore_errors=True)
    tree.mkdir(parents=True, exist_ok=True)
    archive = subprocess.run(["git", "archive", full_name], cwd=ROOT, capture_output=True, check=True)
    subprocess.run(["tar", "--extract"], cwd=tree, input=archive.stdout, check=True)
    if with_todays_benchmarks:
        shutil.rmtree(tree / "benchmarks", ignore_errors=True)
        shutil.copytree(
            ROOT / "benchmarks", tree / "benchmarks", ignore=shutil.ignore_patterns("results", "__pycache__")
        )
    # Otherwise only the other commit would be charged for compiling its modules.
    for folder in (tree, ROOT):
        packages = [str(marker.parent) for marker in folder.glob("*/__init__.py") if marker.parent.name != "tests"]
        subprocess.run([sys.executable, "-m", "compileall", "-qq", *packages], check=False)
    return tree


def run_on(commit: str, name: str) -> Result:
    """Return the result of a benchmark on another commit."""
    try:
        return _run_in(tree_of(commit, with_todays_benchmarks=True), name)
    except subprocess.CalledProcessError:
        print(f"today's {name} has failed on {commit}; running that commit's own version of it", file=sys.stderr)
    try:
        return _run_in(tree_of(commit, with_todays_benchmarks=False), name)
    except subprocess.CalledProcessError as error:
        raise CannotCompare(f"{name} has failed on {commit}, which may lack this benchmark.") from error


def _run_in(tree: Path, name: str) -> Result:
    environment = {key: value for key, value in os.environ.items() if key != SETTING}
    environment["PYTHONPATH"] = str(tree)
    command = [sys.executable, "-m", "benchmarks", name]
    subprocess.run(command, cwd=tree, env=environment, stdout=subprocess.DEVNULL, check=True)
    (written,) = (tree / "benchmarks" / "results").glob("*.json")
    return Result(**json.loads(written.read_text(encoding="utf-8")))


def compared(ours: Result, theirs: Result, commit: str) -> Result:
    """Return our result, with the other commit's figures and a table of both."""
    width = max(map(len, [*ours.figures, *ours.answers]))
    lines = [f"{'':<{width}}  {commit:>12}  {'working tree':>12}  {'ratio':>6}"]
    for name, value in ours.figures.items():
        other = theirs.figures.get(name)
        if other is not None:
            ratio = f"{value / other:.2f}" if other else "–"
            lines.append(f"{name:<{width}}  {other:>12,.2f}  {value:>12,.2f}  {ratio:>6}")
    for name, answer in ours.answers.items():
        verdict = "equal" if theirs.answers.get(name) == answer else "DIFFERENT"
        lines.append(f"{name:<{width}}  {theirs.answers.get(name, '–'):>12}  {answer:>12}  {verdict}")
    figures = ours.figures | {f"{name}_in_{commit}": value for name, value in theirs.figures.items()}
    return replace(ours, figures=figures, table="\n".join(lines))
