"""``make bench``: run all benchmarks, or the named ones; a table on standard output and a JSON file each.

With ``BENCH_BESIDE=COMMIT``, each runs on that commit first, and the table compares the two.
"""

import os
import sys
from importlib import import_module

from benchmarks import beside
from benchmarks.figures import Result

MODULES = {
    "budget": "budget",
    "bulk-counters": "bulk_counters",
    "judgement-step": "judgement_step",
    "canary-cost": "canary_cost",
    "joined-canary": "joined_canary",
    "collectors-killed": "collectors_killed",
    "dead-service": "dead_service",
    "commands": "commands",
    "console": "console",
    "customers": "customers",
    "discovery": "discovery",
    "locations": "locations.live",
    "logs": "logs",
    "status-pages": "status_pages",
    "store": "store_requests",
    "table-engine": "table_engine",
    "report-tables": "report_tables",
    "false-pages": "false_pages",
    "page-delay": "page_delay",
    "past": "past",
    "prometheus-counters": "prometheus_counters",
    "many-parts": "many_parts",
    "noise": "noise",
    "time-to-page": "time_to_page",
    "traffic": "traffic",
    "traffic-noise": "traffic_noise.command",
    "trends": "trends",
    "watching": "watching",
    "weekly-report": "weekly_report",
}
"""Only a benchmark that runs is imported, because an older commit may lack what another one needs."""


def measure(name: str) -> Result:
    """Run one benchmark, beside another commit if one is named."""
    run = import_module(f"benchmarks.{MODULES[name]}").run
    commit = os.environ.get(beside.SETTING)
    if not commit:
        print(f"{name} …", file=sys.stderr)
        return run()
    print(f"on {commit}:", file=sys.stderr)
    theirs = beside.run_on(commit, name)
    print(f"on the working tree:\n{name} …", file=sys.stderr)
    return beside.compared(run(), theirs, commit)


def main(names: list[str]) -> int:
    """Exit status 2 for an unknown name, or a commit that cannot be compared."""
    names = [name.replace("_", "-") for name in names]
    unknown = [name for name in names if name not in MODULES]
    if unknown:
        print(f"no benchmark {', '.join(unknown)}; there is: {', '.join(MODULES)}", file=sys.stderr)
        return 2
    for name in names or MODULES:
        try:
            result = measure(name)
        except beside.CannotCompare as error:
            print(error, file=sys.stderr)
            return 2
        result.write()
        if result.table:
            print(result.table)
        figures = "" if result.table else "  ".join(f"{key} {value:.4g}" for key, value in result.figures.items())
        ratio = f"{result.ratio:.2f} ×" if result.ratio is not None else "–"
        print(f"{result.name:<16} {ratio:>10}  against {result.against}")
        if figures:
            print(f"{'':<16} {'':>10}  {figures}")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
