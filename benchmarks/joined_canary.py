"""The memory and CPU of a joined canary with 100 HTTPS checks, started by ``join`` and by ``up`` (shell).

It has a real centre, loads the system's certificate authorities, and gets five changes of its checks.
"""

import contextlib
import json
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import yaml

from benchmarks.figures import Result
from benchmarks.target_files import certificate, free_port
from tests.processes import cpu_seconds, memory_bytes, running

CHECKS, EVERY_SECONDS, RELOADS, MEASURED_SECONDS = 100, 10, 5, 20.0
LIMIT_MB = 60.0
FIVENINES = [sys.executable, "-m", "fivenines"]


def run() -> Result:
    """Measure both ways of starting the canary."""
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as stack:
        folder = Path(name)
        certificate_file, key_file = map(str, certificate(folder))
        command = [sys.executable, "-m", "benchmarks.small_server", certificate_file, key_file]
        stack.enter_context(running(command, folder / "server.log"))
        centre = _Centre(folder, int(_wait_for(folder / "server.log", "\n")))
        authorities = folder / "authorities.pem"
        system_file = ssl.get_default_verify_paths().cafile
        authorities.write_text("".join(Path(file).read_text() for file in (system_file, certificate_file) if file))
        added = json.loads(centre.command("locations", "add", "far", "--json"))
        stack.enter_context(running([*FIVENINES, "up", "--config", str(centre.file)], folder / "centre.log"))
        _wait_for(folder / "centre.log", "Ctrl-C")
        figures = {}
        for words in (["join", added["url"], "--token", added["token"]], ["up"]):
            log, command = folder / f"{words[0]}.log", [*FIVENINES, *words, "--state-dir", str(folder / "far")]
            with running(command, log, SSL_CERT_FILE=str(authorities)) as pid:
                _wait_for(log, f"running {CHECKS} checks")
                for _ in range(RELOADS):
                    _wait_for(log, centre.replace_one_check())
                began = cpu_seconds((pid,))
                time.sleep(MEASURED_SECONDS)
                figures[f"{words[0]}_mb"] = memory_bytes((pid,)) / 1e6
                figures[f"{words[0]}_cpu_percent"] = (cpu_seconds((pid,)) - began) / MEASURED_SECONDS * 100
    ratio = LIMIT_MB / max(figures["join_mb"], figures["up_mb"])
    return Result(name="joined-canary", figures=figures, ratio=ratio, against=f"the limit of {LIMIT_MB:g} MB")


class _Centre:
    def __init__(self, folder: Path, target_port: int) -> None:
        self.file = folder / "fivenines.yaml"
        self._url, self._first = f"https://127.0.0.1:{target_port}", 0
        self._settings = {
            "state_dir": str(folder / "centre"),
            "gateway": {"listen": f"127.0.0.1:{free_port()}"},
            "canary": {"admin_ports": {"local": free_port()}},
        } | {section: {"port": free_port()} for section in ("collector", "cfa", "console")}
        self._write()

    def command(self, *words: str) -> str:
        return subprocess.check_output([*FIVENINES, *words, "--config", str(self.file)], text=True)

    def replace_one_check(self) -> str:
        """Reload with the oldest service replaced, and return the new one's name."""
        self._first += 1
        self._write()
        self.command("config", "reload")
        return f"site{self._first + CHECKS - 1}"

    def _write(self) -> None:
        services = {
            f"site{number}": {"url": f"{self._url}/{number}", "every": f"{EVERY_SECONDS}s", "from": "far"}
            for number in range(self._first, self._first + CHECKS)
        }
        self.file.write_text(yaml.safe_dump(self._settings | {"services": services}))


def _wait_for(log: Path, text: str) -> str:
    deadline = time.monotonic() + 120
    while text not in (content := log.read_text()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{log.name} lacks {text!r}:\n{content}")
        time.sleep(0.1)
    return content
