"""``fivenines budget`` for 1,000 services on the last day of a quarter, which is their window: time and CPU.

The alarm engine and the collector share a process, as in ``fivenines up``, and begin with the state of
:mod:`benchmarks.budget_state`. Their clock is set to its end. The feed is that of :mod:`benchmarks.many_services`.
"""

import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from benchmarks.budget_state import COUNTED, END, NAMES, write_config, write_state
from benchmarks.figures import Result, digest
from benchmarks.many_services import FAILING, Probes
from cfa import process as engine_process
from cfa.feeds.port import Feed
from cfa.services.live import COUNTS_REFRESH_SECONDS
from collector import process as collector_process
from fivenines.config import load
from fivenines.embedded import runtime
from fivenines.embedded.preflight import lock_state_dir
from fivenines.embedded.resolved import save
from tests.processes import cpu_seconds, memory_bytes, running

ROUNDS = 3
PAUSE_SECONDS = COUNTS_REFRESH_SECONDS + 1
"""So long that the ledger has been read again, after which the alarm engine reuses no service's downtime."""
PATIENCE_SECONDS = 900


async def serve(path: Path) -> None:
    """Run the alarm engine, and a collector that only answers its queries."""
    config = load(path)
    began = time.monotonic()

    def clock() -> float:
        return END + time.monotonic() - began

    async def collectors(*_: object) -> Feed:
        return Probes(NAMES, clock)

    ports = collector_process.Ports(clock=clock)
    with lock_state_dir(config.state_dir, console_url=""):
        save(config.state_dir, config, config)  # as ``up`` does, so that the command need not load the configuration
        async with ports.listen(collector_process.build(config.collector, ports)):
            await engine_process.run(config.cfa, None, engine_process.Ports(collectors=collectors, clock=clock))


def ask(path: Path, *options: str) -> str:
    """Return what the command prints."""
    command = [sys.executable, "-m", "fivenines", "budget", "--config", str(path), *options]
    # An installed package has its bytecode, even where the environment forbids writing any.
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": str(path.parent / "bytecode")}
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False).stdout


def wait_for_accounts(path: Path) -> str:
    """Wait until the engine has read the ledger, and return a digest of what the healthy services have spent."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(json.JSONDecodeError):  # the engine does not listen yet
            answer = json.loads(ask(path, "--json"))
            spent = {
                service["name"]: [account["spent"] for account in service["accounts"].values()]
                for service in answer["services"]
            }
            if not answer["not_measured"]:
                assert sum(len(each) for each in spent.values() if all(each)) == len(NAMES) + len(COUNTED)
                return digest([spent[name] for name in NAMES[FAILING:]])
        time.sleep(1)
    raise TimeoutError


def measure_command(path: Path, engine: int) -> dict[str, float]:
    """Return the cost of one run. The engine's CPU includes what it does besides."""
    before_pause = cpu_seconds((engine,))
    time.sleep(PAUSE_SECONDS)
    engine_before = cpu_seconds((engine,))
    before = os.times()
    assert ask(path).count("quarter") == len(NAMES) + len(COUNTED)
    after = os.times()
    return {
        "command_s": after.elapsed - before.elapsed,
        "command_cpu_s": after.children_user + after.children_system - before.children_user - before.children_system,
        "engine_cpu_s": cpu_seconds((engine,)) - engine_before,
        "unasked_core_percent": 100 * (engine_before - before_pause) / PAUSE_SECONDS,
    }


def run() -> Result:
    """Write the quarter into a temporary folder, and measure."""
    with tempfile.TemporaryDirectory(prefix="fivenines-budget-") as folder:
        path = Path(folder, "fivenines.yaml")
        write_config(path)
        write_state(load(path))
        with running([sys.executable, "-m", "benchmarks.budget", str(path)], Path(folder, "log")) as engine:
            began = time.monotonic()
            answers = {"spent": wait_for_accounts(path)}
            figures = {"first_answer_s": time.monotonic() - began}
            rounds = [measure_command(path, engine) for _ in range(ROUNDS)]
            figures |= {name: statistics.median(each[name] for each in rounds) for name in rounds[0]}
            figures |= {"engine_mb": memory_bytes((engine,)) / 1e6, "load": os.getloadavg()[0]}
    return Result(name="budget", figures=figures, ratio=None, against="nothing: the goal is a second", answers=answers)


if __name__ == "__main__":
    runtime.keep_heap_small(large_bytes=1024 * 1024)  # these three as in ``up``
    runtime.tune_gc()
    runtime.run(serve(Path(sys.argv[1])))
