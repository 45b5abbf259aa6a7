"""The cost of following an access log of 1,000 equally busy tenants: `fivenines up` beside mtail, and in a flood.

All programs follow the same file at the same time, and must count every line. One mtail keeps what fivenines does: the
requests by tenant and status, and a histogram of their durations. A second one leaves the durations out. The CPU time
of an `up` without a log is taken off ours, which includes the worker, the ledger and the alarm engine.
"""

import contextlib
import json
import os
import re
import secrets
import shutil
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import cycle, islice, pairwise
from pathlib import Path
from typing import Any

from benchmarks.figures import Result
from benchmarks.log_lines import HOSTS, log_lines
from benchmarks.target_files import free_port
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from tests.processes import cpu_seconds, memory_bytes, running

SECONDS = int(os.environ.get("BENCH_SECONDS", "300"))
START_SECONDS = 15
BATCH_LINES = 500
FOLLOWED_RATE = 5_000
FLOOD_RATE = 50_000
FLOOD_SECONDS = 60
_TIME = "TIME"
_MTAIL_START = r'^(?P<host>[^. ]+)\S* \S+ \S+ \S+ \[[^\]]+\] "[^"]*" (?P<status>\d{3}) '
MTAIL_PROGRAMS = {
    "mtail": rf"""counter requests by host, status
histogram seconds by host buckets {", ".join(str(bound / 1000) for bound in LATENCY_BOUNDS_MS)}
/{_MTAIL_START}\d+ "[^"]*" "[^"]*" (?P<duration>\d+\.\d+)$/ {{
  requests[$host][$status]++
  seconds[$host] = $duration
}}
""",
    "mtail without durations": f"counter requests by host, status\n/{_MTAIL_START}/ {{\n  requests[$host][$status]++\n}}\n",
}


class GrowingLog:
    """A file to which lines are appended with the present time."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.lines = 0
        lines = [re.sub(r"\[.*?\]", _TIME, line) for line in log_lines(200 * BATCH_LINES, [1.0] * len(HOSTS))]
        usual = iter([line.replace('" 503 ', '" 200 ') for line in lines])
        self._batches = cycle(["".join(islice(usual, BATCH_LINES)) for _ in range(200)])
        path.touch()

    def append(self, at: float) -> None:
        """Append one batch."""
        with self.path.open("a") as file:
            file.write(next(self._batches).replace(_TIME, time.strftime("[%d/%b/%Y:%H:%M:%S +0000]", time.gmtime(at))))
        self.lines += BATCH_LINES

    def write(self, rate: int, seconds: int) -> None:
        """Append so many lines a second."""
        began_at = time.time()
        for written in range(0, rate * seconds, BATCH_LINES):
            time.sleep(max(0.0, began_at + written / rate - time.time()))
            self.append(time.time())


@contextlib.contextmanager
def probed_site() -> Iterator[tuple[str, list[float]]]:
    """Yield a URL, and the times at which it is asked for."""
    times: list[float] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            times.append(time.time())
            self.send_response_only(204)
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/", times
        server.shutdown()


class Instance:
    """An `up` that checks a site every second, and follows a ``log`` if it is given one."""

    def __init__(self, stack: contextlib.ExitStack, log: Path | None) -> None:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        url, self.probe_times = stack.enter_context(probed_site())
        self._port = free_port()
        self._token = folder / "token"
        self._token.write_text(secrets.token_hex())
        services: dict[str, object] = {"site": {"url": url, "every": "1s"}}
        if log:
            services["api"] = {
                "clients": {"log": str(log), "part": "host", "part_pattern": "^([^.]+)", "parts_max": len(HOSTS)}
            }
        config = {
            "services": services,
            "state_dir": str(folder / "state"),
            "canary": {"admin_ports": {"local": free_port()}},
            "collector": {"port": self._port, "token_file": str(self._token)},
            "cfa": {"port": free_port()},
            "console": {"port": free_port()},
        }
        (folder / "fivenines.yaml").write_text(json.dumps(config))
        command = [sys.executable, "-m", "fivenines", "up", "--quiet", "--config", str(folder / "fivenines.yaml")]
        self.pids = (stack.enter_context(running(command, folder / "log")),)

    def get(self, path: str) -> Any:
        """Ask its collector."""
        request = urllib.request.Request(f"http://127.0.0.1:{self._port}{path}", headers=bearer_header(self._token))
        with urllib.request.urlopen(request) as response:
            return json.load(response)

    def counted(self) -> int:
        """Return the requests in its ledger."""
        rows = self.get(
            f"/v1/intervals?start={time.time() - 7200:.0f}&end={time.time() + 300:.0f}&vantage=customer&by=zone"
        )
        return sum(sum(row["counts"].values()) for row in rows)

    def worst_probe_delay_ms(self, since: float) -> float:
        """Return by how much the longest time between two probes has exceeded their second."""
        return 1000 * max(later - earlier - 1 for earlier, later in pairwise(self.probe_times) if earlier >= since)


def _start_mtail(stack: contextlib.ExitStack, program: str, log: Path, port: int) -> int:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (folder / "tenants.mtail").write_text(program)
    options = [f"--progs={folder / 'tenants.mtail'}", f"--logs={log}", "--address=127.0.0.1", f"--port={port}"]
    pid: int = stack.enter_context(running(["mtail", "--logtostderr", *options], folder / "log"))
    return pid


def _counted_by_mtail(port: int) -> int:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as response:
        return sum(int(float(line.split()[-1])) for line in response if line.startswith(b"requests{"))


def _require_all(log: GrowingLog, program: str, counted: int) -> None:
    if counted != log.lines:
        raise RuntimeError(f"{program} counted {counted:,} lines instead of {log.lines:,}")


def beside_mtail() -> Result:
    """Measure the CPU time for 5,000 lines a second."""
    if not shutil.which("mtail"):
        raise SystemExit("this benchmark needs mtail; on Debian: sudo apt-get install mtail")
    with contextlib.ExitStack() as stack:
        log = GrowingLog(Path(stack.enter_context(tempfile.TemporaryDirectory()), "access.log"))
        ours = Instance(stack, log.path)
        idle = Instance(stack, None)
        ports = {name: free_port() for name in MTAIL_PROGRAMS}
        pids: dict[str, tuple[int, ...]] = {
            name: (_start_mtail(stack, MTAIL_PROGRAMS[name], log.path, port),) for name, port in ports.items()
        }
        time.sleep(START_SECONDS)
        log.write(FOLLOWED_RATE, START_SECONDS)
        pids |= {"fivenines": ours.pids, "fivenines without a log": idle.pids}
        before = {name: cpu_seconds(own) for name, own in pids.items()}
        log.write(FOLLOWED_RATE, SECONDS)
        percent = {name: 100 * (cpu_seconds(own) - before[name]) / SECONDS for name, own in pids.items()}
        table = [f"{name:<25}{percent[name]:12.1f}{memory_bytes(own) / 1e6:13.0f}" for name, own in pids.items()]
        time.sleep(8)
        _require_all(log, "fivenines", ours.counted())
        for name, port in ports.items():
            _require_all(log, name, _counted_by_mtail(port))
    return Result(
        name="logs",
        figures={f"following_core_percent_{name.replace(' ', '_')}": value for name, value in percent.items()},
        ratio=percent["mtail"] / (percent["fivenines"] - percent["fivenines without a log"]),
        against=f"CPU of mtail, {FOLLOWED_RATE:,} lines a second",
        table="\n".join([f"{FOLLOWED_RATE:,} lines a second      % of a core  MB resident", *table]),
    )


def flood() -> Result:
    """Write 50,000 lines a second, and then as many again at once, and time the probes."""
    with contextlib.ExitStack() as stack:
        log = GrowingLog(Path(stack.enter_context(tempfile.TemporaryDirectory()), "access.log"))
        ours = Instance(stack, log.path)
        idle = Instance(stack, None)
        time.sleep(START_SECONDS)
        began_at = time.time()
        cpu_before = cpu_seconds(ours.pids)
        log.write(FLOOD_RATE, FLOOD_SECONDS)
        figures = {
            "flood_core_percent": 100 * (cpu_seconds(ours.pids) - cpu_before) / FLOOD_SECONDS,
            "flood_seconds_behind": (log.lines - ours.counted()) / FLOOD_RATE,
        }
        for _ in range(FLOOD_RATE * FLOOD_SECONDS // BATCH_LINES):
            log.append(began_at + FLOOD_SECONDS)
        warnings: list[str] = []
        while ours.counted() < log.lines and time.time() < began_at + 5 * FLOOD_SECONDS:
            warnings += [warning for target in ours.get("/v1/targets") for warning in target["warnings"]]
            time.sleep(2)
        _require_all(log, "fivenines", ours.counted())
        figures["flood_worst_probe_delay_ms"] = ours.worst_probe_delay_ms(began_at)
        figures["flood_worst_probe_delay_ms_without_a_log"] = idle.worst_probe_delay_ms(began_at)
    table = [f"{name.replace('_', ' '):<45}{value:8.1f}" for name, value in figures.items()]
    return Result(name="logs", figures=figures, ratio=None, against="", table="\n".join([*table, *warnings[:1]]))
