"""Commands import only what they need, and find a running `up` without loading its file."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from fivenines.clients.running import find_running
from fivenines.config import load
from fivenines.embedded.in_process import PROGRAMS
from fivenines.embedded.preflight import lock_state_dir
from fivenines.embedded.resolved import save
from fivenines.embedded.wiring import resolve_monitoring
from tests.ports import free_port

QUICK_COMMANDS = (
    "status",
    "incidents",
    "incidents ack i-1 --team web",
    "downtime",
    "silence list",
    "silence add --scope service=shop --for 1h",
    "maintenance add --scope service=shop --for 1h",
    "notice list",
    "subscribers",
    "users",
    "gate --since 5m",
    "mitigation",
    "drill page",
)
RUN_COMMANDS = """
import sys
from typer.testing import CliRunner
from fivenines.cli import app

for command in ("--help", "locations --json=yes"):  # the second imports the command, and stops there
    CliRunner().invoke(app, command, catch_exceptions=False)
for command in sys.argv[1:]:
    output = CliRunner().invoke(app, command, catch_exceptions=False).output
    assert "Cannot reach the alarm engine" in output, (command, output)
print(*sys.modules)
"""


def imported_by(*modules):
    code = f"import sys, fivenines.cli, {', '.join(modules)}; print(*sys.modules)"
    return set(subprocess.check_output([sys.executable, "-c", code], cwd=Path(__file__).parents[2], text=True).split())


@pytest.mark.slow
def test_status_imports_neither_the_configuration_nor_a_server() -> None:
    assert not imported_by("fivenines.commands.on_call.status") & {"pydantic", "yaml", "aiohttp", "numpy", "asyncio"}


@pytest.mark.slow
def test_commands_that_talk_to_a_running_up_do_not_import_the_configuration(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yaml").write_text(f"services: {{shop: 'http://127.0.0.1:1/'}}\ncfa: {{port: {free_port()}}}")
    config = load(None)
    command = [sys.executable, "-c", RUN_COMMANDS, *QUICK_COMMANDS]
    environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[2]), "USER": "ann"}
    with lock_state_dir(config.state_dir, ""):
        save(config.state_dir, config, resolve_monitoring(config, config.state_dir.resolve()))
        imported = set(subprocess.check_output(command, env=environment, text=True, timeout=120).split())
    # pydantic is missing here because typer imports it.
    assert not imported & {"fivenines.config", "fivenines_core.model.settings", "yaml", "aiohttp", "numpy"}


@pytest.mark.slow
def test_up_imports_nothing_for_the_demo_the_history_or_pages_that_nobody_has_opened() -> None:
    unwanted = {"cryptography", "pyarrow", "jinja2", "rich", "botocore", "fivenines.practice", "cluster.storage"}
    unwanted |= {"fivenines.backup", "fivenines.embedded.gateway", "fivenines.embedded.auto_reload"}
    assert not imported_by("fivenines.commands.running.up", *PROGRAMS) & unwanted


@pytest.mark.parametrize("line", ["", "state_dir: data  # kept here", "state_dir: 'my data'"])
def test_a_running_up_is_found_by_its_file_and_only_while_it_runs(tmp_path, monkeypatch, line) -> None:
    monkeypatch.chdir(tmp_path)
    text = f"{line}\nservices: {{shop: 'http://127.0.0.1:1/'}}\ncfa: {{port: 4711}}\n"
    for name in ("fivenines.yaml", "other.yaml"):
        Path(name).write_text(text)
    Path("fivenines.yaml").rename("first.yaml")
    Path("fivenines.yaml").symlink_to("first.yaml")
    config = load(None)
    assert find_running(None) is None
    with lock_state_dir(config.state_dir, "http://console"):
        save(config.state_dir, config, resolve_monitoring(config, config.state_dir.resolve()))
        assert find_running(None).instance.engine_url == "http://127.0.0.1:4711"
        assert find_running(Path("other.yaml")) is None
        Path("fivenines.yaml").unlink()  # as when a ConfigMap's link is swapped
        Path("fivenines.yaml").write_text(f"{text}half: [edited")
        assert find_running(tmp_path / "fivenines.yaml") is not None
    assert find_running(None) is None

    with subprocess.Popen(["true"]) as killed:
        pass
    for path in (config.state_dir / "lock", config.state_dir / "running.json"):
        path.write_text(json.dumps(json.loads(path.read_text() or "{}") | {"pid": killed.pid}))
    assert find_running(None) is None
