"""``fivenines health`` and the watchdog tell a working process from a frozen one."""

import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines_core.model.join_token import JoinToken
from tests.ports import free_port
from tests.processes import stop_fivenines

PROCESS = """
import asyncio, pathlib, sys, time
from fivenines.embedded.supervision import Supervision

async def main():
    async with Supervision("up", pathlib.Path(sys.argv[1])).started():
        print("started", flush=True)
        if await asyncio.to_thread(sys.stdin.readline) == "hang\\n":
            time.sleep(600)

asyncio.run(main())
"""
linux_only = pytest.mark.skipif(sys.platform != "linux", reason="the watchdog is for containers")


@pytest.fixture
def start(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    processes = []

    def start_process(state_dir=".fivenines", **variables):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        command = [sys.executable, "-c", PROCESS, state_dir]
        process = subprocess.Popen(command, env=os.environ | variables, text=True, **pipes)
        processes.append(process)
        assert process.stdout.readline() == "started\n"
        return process

    yield start_process
    for process in processes:
        with process:
            process.kill()


def health(*options):
    result = CliRunner().invoke(app, ["health", "--json", *options])
    return result.exit_code, [process["state"] for process in json.loads(result.stdout)["processes"]]


@pytest.mark.slow
def test_health_follows_a_process_through_a_crash_and_a_stop(start):
    assert health() == (1, [])
    process = start()
    assert health() == (0, ["healthy"])
    process.kill()
    process.wait()
    assert health() == (1, ["crashed"])
    process = start()
    assert health() == (0, ["healthy"])
    process.communicate()
    assert health() == (1, [])


@pytest.mark.slow
def test_one_frozen_process_makes_the_machine_unhealthy(start):
    start().send_signal(signal.SIGSTOP)
    start()
    status, states = health()
    assert (status, sorted(states)) == (1, ["frozen", "healthy"])


@pytest.mark.slow
@pytest.mark.parametrize("text", ["state_dir: state", "# state_dir: old\nstate_dir: 'state'", "state_dir: ${STATE}"])
def test_health_finds_the_configured_folder(start, monkeypatch, text):
    monkeypatch.setenv("STATE", "state")
    Path("old/health").mkdir(parents=True)
    Path("other.yaml").write_text(text)
    start("state")
    assert health("--config", "other.yaml") == (0, ["healthy"])


@pytest.mark.slow
def test_in_an_image_health_needs_no_option_no_valid_file_and_no_models(start, monkeypatch):
    monkeypatch.setenv("FIVENINES_HEALTH_DIR", "long" * 30)
    Path("fivenines.yaml").write_text("services: [")
    start("anywhere")
    command = [sys.executable, "-X", "importtime", "-m", "fivenines", "health"]
    result = subprocess.run(command, capture_output=True, text=True, check=True)
    assert "is healthy" in result.stdout
    assert "fivenines.config" not in result.stderr


@linux_only
@pytest.mark.slow
def test_the_watchdog_kills_only_a_process_that_stands_still(start):
    working, stopped, hanging = (start(FIVENINES_WATCHDOG_SECONDS="8") for _ in range(3))
    stopped.send_signal(signal.SIGSTOP)
    _, log = hanging.communicate("hang\n", timeout=120)
    assert "in main" in log
    assert hanging.returncode == stopped.wait(120) == -signal.SIGKILL
    assert working.poll() is None


@pytest.mark.slow
@pytest.mark.parametrize("command", ["join", "collector run --config shared.yaml"])
def test_canaries_and_separate_components_report_to_systemd_and_to_health(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    Path("shared.yaml").write_text(f"collector: {{port: {free_port()}}}")
    variables = {
        "NOTIFY_SOCKET": "./notify",
        "WATCHDOG_USEC": "1000000",
        "FIVENINES_URL": f"https://127.0.0.1:{free_port()}",
        "FIVENINES_TOKEN": JoinToken("a" * 32, "p" * 43).text,
    }
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("notify")
        manager.settimeout(120)
        arguments = [sys.executable, "-m", "fivenines", *command.split()]
        with subprocess.Popen(arguments, env=os.environ | variables) as process:
            try:
                assert [manager.recv(64) for _ in range(3)] == [b"READY=1", b"WATCHDOG=1", b"WATCHDOG=1"]
                assert health() == (0, ["healthy"])
            finally:
                stop_fivenines(process)
    assert health() == (1, [])
