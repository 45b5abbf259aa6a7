"""The real fivenines, with the settings that `watch` writes."""

import signal
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from fivenines_core.wire.categories import Outcome
from tests.end_to_end.conftest import FIVENINES, start
from tests.end_to_end.polling import _counted, _query, eventually
from tests.ports import free_port

Counts = Counter[tuple[str, str]]
"""Requests by the name of the part, and by "good" or "bad"."""


class Monitor:
    """An installation in a folder, on free ports, for the one service `api`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._ports: dict[str, Any] = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
        self._ports["canary"] = {"admin_ports": {"local": free_port()}}
        self._file = folder / "fivenines.yaml"
        self._file.write_text(yaml.safe_dump(self._ports))
        self.otlp_endpoint = f"http://127.0.0.1:{self._ports['collector']['port']}/v1/otlp/v1/metrics"

    def watch(self, *options: str) -> str:
        """Let `watch` write the settings, and return its output."""
        command = [*FIVENINES, "watch", "--name", "api", *options, "--no-start"]
        done = subprocess.run(command, cwd=self._folder, capture_output=True, text=True, timeout=120, check=False)
        output = done.stdout + done.stderr
        assert done.returncode == 0, output
        print(output, self._file.read_text(), sep="\n")  # pytest shows it if the counts are wrong
        return output

    @contextmanager
    def running(self) -> Iterator[None]:
        """Run `fivenines up`."""
        stack = start(self._folder)
        try:
            yield
        finally:
            stack.stop(signal.SIGTERM)

    def read_token(self) -> str:
        """Return the token for pushes, which the first start writes."""
        return (self._folder / ".fivenines/secrets/collector_token").read_text().strip()

    def wait_for_scrape(self) -> None:
        """Wait until the metrics page has been read anew."""
        now = time.time()
        eventually(lambda: any(target["up"] and target["at"] > now for target in self._targets()), self._targets)

    def _targets(self) -> list[dict[str, Any]]:
        return _query(self._folder, self._ports, "/v1/targets")

    def wait_for_counts(self, requests: int) -> Counts:
        """Return the stored counts a while after they have reached this number, so that any surplus shows too."""
        eventually(lambda: self._read_counts().total() >= requests, self._read_counts)
        time.sleep(12)
        return self._read_counts()

    def _read_counts(self) -> Counts:
        counts = Counts()
        for name, outcomes in _counted(self._folder, self._ports, total=0).items():
            for outcome, requests in outcomes.items():
                if outcome == Outcome.SUCCESS:
                    counts[name, "good"] += requests
                elif Outcome(outcome).is_bad:
                    counts[name, "bad"] += requests
        return counts
