"""The scripts in .ci/, and the workflow that runs them."""

import os
import re
import signal
import subprocess
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from tests.architecture.source_tree import ROOT
from tests.dashboards.peers import program

FORBIDDEN = 101
"""The exit status with which a policy forbids starting a service."""


def read_jobs() -> dict:
    return yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]


def test_the_workflow_runs_every_stage():
    script = (ROOT / ".ci/run").read_text()
    jobs = read_jobs()
    in_workflow = {"test"}
    assert jobs["test"]["steps"][-1]["run"] == ".ci/run test"
    for job in (jobs["python-only"], jobs["real-peers"]):
        in_workflow.update(" ".join(job["strategy"]["matrix"]["stages"]).split())
    assert set(re.findall(r"^ +stage (\S+)", script, re.MULTILINE)) == in_workflow
    assert set(re.search(r"^stages=\((.*)\)", script, re.MULTILINE)[1].split()) == in_workflow


def test_the_workflow_tests_the_oldest_and_the_newest_python():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    versions = re.findall(r"Python :: (3\.\d+)", " ".join(project["classifiers"]))
    assert project["requires-python"] == f">={versions[0]}"
    assert read_jobs()["test"]["strategy"]["matrix"]["python"] == sorted({versions[0], versions[-1]})


@pytest.mark.peer("bash")
def test_an_unknown_stage_is_refused():
    done = subprocess.run([program("bash"), ROOT / ".ci/run", "tests"], capture_output=True, text=True, check=False)
    assert done.returncode == 2
    assert "there is no stage 'tests'" in done.stderr


@pytest.fixture(params=["absent", "file", "link", "broken link"])
def policy(request, tmp_path) -> Path:
    """The path of a machine's own policy for starting services."""
    path = tmp_path / "policy-rc.d"
    if request.param == "file":
        path.write_text("#!/bin/sh\nexit 0\n")
        path.chmod(0o750)
    if request.param == "link":
        (tmp_path / "target").write_text("#!/bin/sh\nexit 0\n")
    if request.param in ("link", "broken link"):
        path.symlink_to("target")
    return path


def describe_files(folder: Path) -> dict[str, tuple]:
    files = {}
    for path in folder.iterdir():
        content = path.readlink() if path.is_symlink() else path.read_text()
        files[path.name] = (content, path.lstat().st_mode, path.lstat().st_mtime_ns)
    return files


def without_services(policy: Path, *command: str | Path) -> list[str | Path]:
    return [program("bash"), ROOT / ".ci/without-services", policy, *command]


@contextmanager
def endless_installation(policy: Path) -> Iterator[subprocess.Popen]:
    command = without_services(policy, "sh", "-c", "echo started; exec cat")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as process:
        assert process.stdout.readline() == b"started\n"
        yield process


@pytest.mark.peer("bash")
@pytest.mark.parametrize("status", [0, 100])
def test_the_policy_is_put_back_whether_the_installation_succeeds_or_fails(policy, status):
    before = describe_files(policy.parent)
    assert subprocess.call(without_services(policy, "sh", "-c", f"exit {status}")) == status
    assert describe_files(policy.parent) == before


@pytest.mark.peer("bash")
def test_services_are_forbidden_during_the_installation(policy):
    assert subprocess.call(without_services(policy, policy)) == FORBIDDEN


@pytest.mark.peer("bash")
@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT, signal.SIGTERM])
def test_the_policy_is_put_back_after_an_interruption(policy, number):
    before = describe_files(policy.parent)
    with endless_installation(policy) as process:
        os.killpg(process.pid, number)
    assert describe_files(policy.parent) == before


@pytest.mark.peer("bash")
def test_the_next_run_puts_back_the_policy_after_a_kill(policy):
    before = describe_files(policy.parent)
    with endless_installation(policy) as process:
        os.killpg(process.pid, signal.SIGKILL)
    subprocess.run(without_services(policy, "true"), check=True)
    assert describe_files(policy.parent) == before
