"""Start a real ``fivenines up --listen`` on one core, and read what it uses (shell). Linux only."""

import contextlib
import json
import os
import ssl
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.request import urlopen

from typer.testing import CliRunner

from benchmarks.locations.fleet import CHECKS, EVERY_SECONDS
from benchmarks.target_files import free_port
from fivenines.cli import app
from fivenines_core.model.join_token import JoinToken
from tests.processes import running
from tests.simulated_monitor.scenario import service_name

START_SECONDS = 120.0
SEAL_AFTER_SECONDS = 10
"""Instead of ten minutes, so that intervals are sealed during the run."""


@dataclass(frozen=True, slots=True)
class Centre:
    """A running centre. ``urls`` has the address of each component, and ``tokens`` the token of each location."""

    pid: int
    state_dir: Path
    urls: dict[str, str]
    tokens: dict[str, JoinToken]
    tls: ssl.SSLContext

    def written_bytes(self) -> int:
        """Return the bytes that the process has sent to the disk so far."""
        fields = dict(line.split(": ") for line in Path(f"/proc/{self.pid}/io").read_text().splitlines())
        return int(fields["write_bytes"])


@contextlib.contextmanager
def running_centre(folder: Path, names: list[str], webhook: str) -> Iterator[Centre]:
    """Add the locations, and run the centre for the duration of the block. Its own canary has no check."""
    ports = {name: free_port() for name in ("gateway", "collector", "cfa", "console")}
    path, state_dir = folder / "fivenines.yaml", folder / "state"
    settings = {
        "state_dir": str(state_dir),
        "canary": {"admin_ports": {"local": free_port()}},
        "gateway": {"listen": f"127.0.0.1:{ports['gateway']}"},
        "collector": {"port": ports["collector"], "seal_after_seconds": SEAL_AFTER_SECONDS},
        "cfa": {"port": ports["cfa"], "destinations": [{"kind": "webhook", "name": "bench", "url": webhook}]},
        "console": {"port": ports["console"]},
    }
    path.write_text(json.dumps(settings | {"services": {"first": "http://first.example/"}}))
    tokens = {name: _add_location(path, name) for name in names}
    services = {
        name: {"url": f"http://{name}.example/", "every": EVERY_SECONDS, "from": names}
        for name in map(service_name, range(CHECKS))
    }
    path.write_text(json.dumps(settings | {"services": services}, indent=1))
    urls = {name: f"http{'s' * (name == 'gateway')}://127.0.0.1:{port}" for name, port in ports.items()}
    program = [
        "taskset",
        "--cpu-list",
        str(max(os.sched_getaffinity(0))),
        str(Path(sys.executable).parent / "fivenines"),
    ]
    with running([*program, "up", "--quiet", "--config", str(path)], folder / "fivenines.log") as pid:
        yield Centre(pid, state_dir, urls, tokens, _wait_for_start(urls, folder / "fivenines.log"))


def _add_location(config: Path, name: str) -> JoinToken:
    result = CliRunner().invoke(app, ["locations", "add", name, "--token-only", "--config", str(config)])
    if result.exit_code:
        raise ValueError(f"cannot add {name}: {result.output}") from result.exception
    return JoinToken.parse(result.stdout)


def _wait_for_start(urls: dict[str, str], log: Path) -> ssl.SSLContext:
    """Wait until all components respond, and return a context that trusts the gateway's own certificate."""
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            for url in (f"{urls['collector']}/ready", f"{urls['cfa']}/v1/locations", f"{urls['console']}/metrics"):
                urlopen(url, timeout=5).close()
            port = int(urls["gateway"].rpartition(":")[2])
            tls = ssl.create_default_context(cadata=ssl.get_server_certificate(("127.0.0.1", port)))
            tls.check_hostname = False
            return tls
        time.sleep(0.5)
    raise TimeoutError(f"the centre did not start:\n{log.read_text()[-2000:]}")
