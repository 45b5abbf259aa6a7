"""``make bench``: run all benchmarks, or the named ones; a table on standard output and a JSON file each."""

import sys
from collections.abc import Callable

from benchmarks import (
    bulk_counters,
    canary_cost,
    collectors_killed,
    commands,
    console,
    customers,
    dead_service,
    false_pages,
    joined_canary,
    judgement_step,
    logs,
    many_parts,
    noise,
    page_delay,
    past,
    prometheus_counters,
    report_tables,
    status_pages,
    store_requests,
    table_engine,
    time_to_page,
    traffic,
    trends,
    watching,
    weekly_report,
)
from benchmarks.figures import Result
from benchmarks.locations import live as locations
from benchmarks.traffic_noise import command as traffic_noise

BENCHMARKS: dict[str, Callable[[], Result]] = {
    "bulk-counters": bulk_counters.run,
    "judgement-step": judgement_step.run,
    "canary-cost": canary_cost.run,
    "joined-canary": joined_canary.run,
    "collectors-killed": collectors_killed.run,
    "dead-service": dead_service.run,
    "commands": commands.run,
    "console": console.run,
    "customers": customers.run,
    "locations": locations.run,
    "logs": logs.run,
    "status-pages": status_pages.run,
    "store": store_requests.run,
    "table-engine": table_engine.run,
    "report-tables": report_tables.run,
    "false-pages": false_pages.run,
    "page-delay": page_delay.run,
    "past": past.run,
    "prometheus-counters": prometheus_counters.run,
    "many-parts": many_parts.run,
    "noise": noise.run,
    "time-to-page": time_to_page.run,
    "traffic": traffic.run,
    "traffic-noise": traffic_noise.run,
    "trends": trends.run,
    "watching": watching.run,
    "weekly-report": weekly_report.run,
}


def main(names: list[str]) -> int:
    """Exit status 2 for an unknown name."""
    names = [name.replace("_", "-") for name in names]
    unknown = [name for name in names if name not in BENCHMARKS]
    if unknown:
        print(f"no benchmark {', '.join(unknown)}; there is: {', '.join(BENCHMARKS)}", file=sys.stderr)
        return 2
    for name in names or BENCHMARKS:
        print(f"{name} …", file=sys.stderr)
        result = BENCHMARKS[name]()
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
