"""Running ``fivenines watch`` as a process."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from tests.ports import free_port

FIVENINES = str(Path(sys.executable).parent / "fivenines")


@contextmanager
def watching(folder: Path, *arguments: str) -> Iterator[str]:
    """`fivenines watch` as a user runs it, beside whatever else is up here; what it prints until it is ready."""
    ports = {part: {"port": free_port()} for part in ("collector", "cfa", "console")}
    own = {**ports, "canary": {"admin_ports": {"local": free_port()}}}
    (folder / "fivenines.yaml").write_text(yaml.safe_dump(own))
    command = [FIVENINES, "watch", *arguments]
    with (folder / "errors").open("w") as errors:
        process = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=errors, text=True)
    assert process.stdout is not None
    try:
        output = ""
        for line in process.stdout:
            output += line
            if "Stop" in line:
                break
        else:
            pytest.fail(f"it did not start:\n{output}{(folder / 'errors').read_text()}")
        assert f"http://127.0.0.1:{ports['console']['port']}" in output
        yield output
    finally:
        process.send_signal(signal.SIGINT)
        process.wait(60)
        process.stdout.close()
