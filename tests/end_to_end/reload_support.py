"""A running instance whose configuration a test can change."""

import json
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
import yaml
from typer.testing import CliRunner

from fivenines.cli import app
from tests.ports import free_port
from tests.processes import stop_fivenines
from tests.site import Site

FIVENINES = str(Path(sys.executable).parent / "fivenines")


def until(condition: Callable[[], object], seconds: float = 90) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with suppress(OSError):
            if condition():
                return
        time.sleep(0.05)
    pytest.fail("it did not happen")


class Setup:
    """A file with ports of its own, and the processes that run by it."""

    def __init__(self, folder: Path, **settings: Any) -> None:
        self.file, self.state = folder / "fivenines.yaml", folder / ("a-long-name-" * 9)
        self.settings: dict[str, Any] = {part: {"port": free_port()} for part in ("collector", "cfa", "console")}
        self.settings |= {"state_dir": str(self.state), "canary": {"admin_ports": {"local": free_port()}}, **settings}
        self.write()

    def write(self, **changes: Any) -> None:
        """The first settings with ``changes``, which are merged into a part's section."""
        merged = {key: self.settings[key] | changes[key] for key in changes.keys() - {"services", "notify"}}
        self.file.write_text(yaml.safe_dump(self.settings | changes | merged))

    @contextmanager
    def running(self, *command: str, **options: Any) -> Iterator[subprocess.Popen[bytes]]:
        """From when it takes reloads."""
        with subprocess.Popen([*command, "--config", str(self.file)], cwd=self.file.parent, **options) as process:
            try:
                until(lambda: process.poll() or any(map(Path.exists, self.state.glob(f"reload/*.{process.pid}.sock"))))
                assert process.returncode is None
                yield process
            finally:
                stop_fivenines(process)

    def reload(self, status: int, **changes: Any) -> dict[str, Any]:
        """Return the first process's response to the changed file."""
        self.write(**changes)
        done = CliRunner().invoke(app, ["config", "reload", "--json", "--config", str(self.file)])
        assert done.exit_code == status, done.output
        return dict(json.loads(done.stdout)["processes"][0])

    def get(self, part: str, path: str) -> str:
        """At the part's first port."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.settings[part]['port']}{path}", timeout=30) as answer:
            return str(answer.read().decode())

    def successful(self, part: str = "collector") -> bool:
        """The metric."""
        return self.get(part, "/metrics").split("\nfivenines_config_last_reload_successful ")[1][0] == "1"


def failures(setup: Setup, service: str) -> int:
    rows = json.loads(setup.get("cfa", "/v1/status"))["availability"]
    return sum(row["month"]["bad"] for row in rows if row["scope"] == {"service": service})


def notifications(hook: Site, notify: str) -> list[dict[str, Any]]:
    return [body["incident"] for _, body in hook.posts if body["notify"] == notify]
