"""``python -m tests.simulation``: run the store simulation for many seeds, or replay a single seed."""

import argparse
import json
import os
import sys
import time

from tests.simulation.store.mutations import MUTATIONS, apply_mutation
from tests.simulation.store.results import RunReport, RunTotals, format_failure
from tests.simulation.store.run import run
from tests.simulation.store.swarm import run_seeds

EPILOG = """
Example: .venv/bin/python -m tests.simulation --seeds 200
Example: .venv/bin/python -m tests.simulation --seed 17 --trace > seed-17.txt
Example: .venv/bin/python -m tests.simulation --seeds 200 --mutation one_fsync
Exit status: 0 all invariants held, 1 one was violated, 2 usage error.
"""


def build_parser() -> argparse.ArgumentParser:
    """Build the command-line parser."""
    argument_parser = argparse.ArgumentParser(
        prog="python -m tests.simulation",
        description="Run the bundled store in virtual time under faults drawn from a seed, and check its invariants.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    argument_parser.add_argument("--seed", type=int, help="run this one seed twice and report the result")
    argument_parser.add_argument(
        "--seeds", type=int, default=100, metavar="N", help="number of seeds to run (default: 100)"
    )
    argument_parser.add_argument("--first", type=int, default=1, metavar="K", help="first seed (default: 1)")
    argument_parser.add_argument(
        "--mutation", choices=sorted(MUTATIONS), help="inject this bug, which the checkers must find"
    )
    argument_parser.add_argument(
        "--trace", action="store_true", help="with --seed: print everything that happened, in order"
    )
    argument_parser.add_argument(
        "--processes", type=int, default=os.cpu_count() or 1, metavar="P", help="number of parallel processes"
    )
    argument_parser.add_argument("--keep-going", action="store_true", help="do not stop at the first seeds that fail")
    argument_parser.add_argument("--json", action="store_true", help="print one JSON object instead of a table")
    return argument_parser


def main(arguments: list[str] | None = None) -> int:
    """Run the command and return its exit status."""
    options = build_parser().parse_args(arguments)
    if options.seeds < 1 or options.processes < 1:
        build_parser().error("--seeds and --processes must be at least 1")
    totals = RunTotals()
    if options.seed is not None:
        _run_one_seed(options.seed, options.mutation, totals, trace=options.trace)
    else:
        _run_many_seeds(options, totals)
    if options.json:
        print(json.dumps(totals.summary(), indent=2))
    elif not options.trace:
        print(totals.format_table())
    return 1 if totals.failures else 0


def _run_one_seed(seed: int, mutation: str | None, totals: RunTotals, *, trace: bool) -> None:
    with apply_mutation(mutation):
        for keep_lines in (trace, False):
            report = run(seed, keeps_trace=keep_lines)
            if keep_lines:
                print("\n".join(report.lines))
            _record_report(report, mutation, totals)


def _run_many_seeds(options: argparse.Namespace, totals: RunTotals) -> None:
    seeds = range(options.first, options.first + options.seeds)
    began, total = time.monotonic(), 2 * len(seeds)
    for report in run_seeds(seeds, mutation=options.mutation, processes=options.processes):
        _record_report(report, options.mutation, totals)
        if sys.stderr.isatty():
            done = f"{totals.runs} of {total} runs, {len(totals.failures)} failed, {time.monotonic() - began:.0f} s"
            print(f"\r{done}\033[K", end="", file=sys.stderr, flush=True)
        if totals.failures and not options.keep_going:
            break
    if sys.stderr.isatty():
        print(file=sys.stderr)


def _record_report(report: RunReport, mutation: str | None, totals: RunTotals) -> None:
    if totals.add(report):
        print(format_failure(report.seed, totals.failures[report.seed], mutation), file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
