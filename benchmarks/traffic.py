"""The cost of counting every tenant's requests: `fivenines up` beside Prometheus, with the same metrics pages.

Five services have three replicas each, which are scraped every two seconds (:mod:`benchmarks.tenant_pages`).
Prometheus evaluates one burn-rate rule by tenant, over five minutes and an hour, every ten seconds. That rule gets
dearer until its hour is full, so a short run favours Prometheus. The Alertmanager that it needs to page is left out.

All programs run together for five minutes, which includes all periodic writes. CPU and memory are those of the whole
program, from /proc. At the end, the ledger must have exactly the requests that the pages have shown.

``BENCH_ROWS`` selects the tenants of a service, ``200`` or ``2000``. ``BENCH_PROGRAMS=fivenines`` leaves Prometheus
out, and ``BENCH_SECONDS`` changes how long is measured. ``BENCH_REFUSALS`` is the share of requests that get a 4xx.
``BENCH_HISTOGRAMS=1`` adds durations, and a latency objective.
"""

import contextlib
import json
import secrets
import sys
import tempfile
import time
import urllib.request
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from benchmarks.figures import Result
from benchmarks.target_files import free_port
from benchmarks.tenant_pages import COUNTER, HAS_HISTOGRAMS, HISTOGRAM, Replica, serving
from benchmarks.watching import PROMETHEUS, TOGETHER_SECONDS, WARM_UP_SECONDS, selected
from fivenines_core.io.secret_file import bearer_header
from tests.processes import cpu_seconds, memory_bytes, running

ROWS = ["200", "2000"]
SERVICES = 5
REPLICAS = 3
SCRAPE_SECONDS = 2
PAGING_SHARE = 14.4 * 0.0001


@dataclass
class Case:
    """One program with its own replicas. ``port`` is that of the collector, or of Prometheus."""

    tenants: int
    program: str
    port: int = field(default_factory=free_port)
    pid: int = 0
    folder: Path = Path()
    replicas: list[Replica] = field(default_factory=list)
    figures: dict[str, float] = field(default_factory=dict)

    def totals(self) -> dict[str, float]:
        """Return the totals so far, scaled so that their growth per second is the figure of the same name."""
        return {
            "pages_per_second": sum(replica.pages for replica in self.replicas),
            "core_percent": cpu_seconds((self.pid,)) * 100,
        }


def fivenines_command(case: Case, targets: dict[str, list[str]]) -> list[str]:
    """Write the configuration, and return the command."""
    token_file = case.folder / "token"
    token_file.write_text(secrets.token_hex())
    counters = {"total": COUNTER, "bad": 'code=~"5.."', "part": "tenant", "parts_max": case.tenants}
    services: dict[str, dict[str, Any]]
    services = {name: {"counters": {"scrape": addresses, **counters}} for name, addresses in targets.items()}
    if HAS_HISTOGRAMS:
        timed = {"duration": HISTOGRAM}
        services = {name: {"counters": each["counters"] | timed, "slow": "500 ms"} for name, each in services.items()}
    config = {
        "services": services,
        "state_dir": str(case.folder / "state"),
        "canary": {"admin_ports": {"local": free_port()}},
        "collector": {"port": case.port, "scrape_interval_seconds": SCRAPE_SECONDS, "token_file": str(token_file)},
        "cfa": {"port": free_port()},
        "console": {"port": free_port()},
    }
    path = case.folder / "fivenines.yaml"
    path.write_text(json.dumps(config), encoding="utf-8")
    return [sys.executable, "-m", "fivenines", "up", "--quiet", "--config", str(path)]


def prometheus_command(case: Case, targets: dict[str, list[str]]) -> list[str]:
    """Write the configuration, and return the command."""
    assert PROMETHEUS
    rule = {"alert": "BurnRate", "expr": f"{_burns('5m')} and {_burns('1h')}"}
    (case.folder / "rules.yml").write_text(json.dumps({"groups": [{"name": "tenants", "rules": [rule]}]}))
    config = {
        "global": {"scrape_interval": f"{SCRAPE_SECONDS}s", "evaluation_interval": "10s"},
        "rule_files": ["rules.yml"],
        "scrape_configs": [
            {"job_name": name, "static_configs": [{"targets": addresses}]} for name, addresses in targets.items()
        ],
    }
    (case.folder / "prometheus.yml").write_text(json.dumps(config))
    return [
        PROMETHEUS,
        f"--config.file={case.folder}/prometheus.yml",
        f"--storage.tsdb.path={case.folder}/data",
        f"--web.listen-address=127.0.0.1:{case.port}",
    ]


def _burns(window: str) -> str:
    failed = f'sum by (job, tenant) (rate({COUNTER}{{code=~"5.."}}[{window}]))'
    total = f"sum by (job, tenant) (rate({COUNTER}[{window}]))"
    return f"({failed} / {total} > {PAGING_SHARE:g})"


COMMANDS = {"fivenines": fivenines_command} | ({"prometheus": prometheus_command} if PROMETHEUS else {})


def start(case: Case, stack: contextlib.ExitStack) -> None:
    """Start a case's replicas and its program, until ``stack`` is closed."""
    case.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    case.replicas = [Replica(case.tenants, seed) for seed in range(SERVICES * REPLICAS)]
    addresses = [stack.enter_context(serving(replica)) for replica in case.replicas]
    targets = {f"service-{number}": addresses[number::SERVICES] for number in range(SERVICES)}
    command = COMMANDS[case.program](case, targets)
    case.pid = stack.enter_context(running(command, case.folder / "log"))


def check_counts(case: Case, since: float) -> None:
    """Stop the requests, and raise unless the ledger has all of them."""
    for replica in case.replicas:
        replica.is_idle = True
    time.sleep(3 * SCRAPE_SECONDS)
    query = f"start={since - 300:.0f}&end={time.time() + 300:.0f}&vantage=server&by=zone"
    headers = bearer_header(case.folder / "token")
    request = urllib.request.Request(f"http://127.0.0.1:{case.port}/v1/intervals?{query}", headers=headers)
    with urllib.request.urlopen(request) as response:
        counted = sum(sum(row["counts"].values()) for row in json.load(response))
    shown = sum(replica.requests for replica in case.replicas)
    if counted != shown:
        raise RuntimeError(f"with {case.tenants} tenants, the ledger has {counted} requests instead of {shown}")


def measure(cases: list[Case]) -> None:
    """Run the cases at the same time, and fill in their figures."""
    started_at = time.time()
    with contextlib.ExitStack() as stack:
        for case in cases:
            start(case, stack)
        time.sleep(WARM_UP_SECONDS)
        for case in cases:
            if not case.replicas[0].pages:
                raise RuntimeError(f"{case.program} does not scrape:\n{(case.folder / 'log').read_text()}")
        before = [case.totals() for case in cases]
        time.sleep(TOGETHER_SECONDS)
        for case, earlier in zip(cases, before, strict=True):
            case.figures = {name: (total - earlier[name]) / TOGETHER_SECONDS for name, total in case.totals().items()}
            case.figures["mb"] = memory_bytes((case.pid,)) / 1e6
        for case in cases:
            if case.program == "fivenines":
                check_counts(case, started_at)


def run() -> Result:
    """Measure the selected rows."""
    programs = selected("BENCH_PROGRAMS", list(COMMANDS))
    cases = [Case(int(row), program) for row in selected("BENCH_ROWS", ROWS) for program in programs]
    measure(cases)

    lines = ["tenants              pages/s  % of a core  MB resident"]
    figures = {}
    for case in cases:
        cells = "{pages_per_second:9.1f}{core_percent:13.1f}{mb:13.0f}".format(**case.figures)
        lines.append(f"{case.tenants:<9}{case.program:<10}{cells}")
        if case.figures["pages_per_second"] < 0.95 * SERVICES * REPLICAS / SCRAPE_SECONDS:
            lines[-1] += "  missed scrapes; do not compare it"
        figures |= {f"{case.program}_{name}_{case.tenants}": value for name, value in case.figures.items()}
    ours = figures.get("fivenines_core_percent_200")
    theirs = figures.get("prometheus_core_percent_200")
    return Result(
        name="traffic",
        figures=figures,
        ratio=theirs / ours if ours and theirs else None,
        against=f"CPU of Prometheus with a burn-rate rule, {SERVICES} services of 200 tenants",
        table="\n".join(lines),
    )
