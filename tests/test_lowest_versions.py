"""The fast tests pass with the lowest versions that pyproject.toml allows, of the dependencies and of the extras."""

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from tests.architecture.source_tree import ROOT

pytestmark = pytest.mark.proof(part="installations")


def list_lowest_versions() -> list[str]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    requirements = list(project["dependencies"])
    for extra in project["optional-dependencies"].values():
        requirements.extend(extra)
    return [line.replace(">=", "==", 1) for line in requirements]


def install(python: Path, *arguments: str) -> None:
    pip = [sys.executable, "-m", "pip", "--python", python, "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, "install", "--no-compile", *arguments], cwd=ROOT, check=True)


def test_the_fast_tests_pass_with_the_lowest_versions(tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path], check=True)
    python = tmp_path / "bin/python"
    install(python, "--require-hashes", "--requirement", "requirements/dev.txt")
    # In a step of their own, because pip would refuse them together with a test tool that asks for a newer one.
    install(python, *list_lowest_versions())
    install(python, "--no-build-isolation", "--no-deps", "--editable", ".")

    # One process of low priority, because the part's other proofs run beside it, on a real clock.
    command = ["nice", python, "-m", "pytest", "-q", "--tb=short", "-m", "not slow and not proof"]
    unless_hung = ["-o", "faulthandler_timeout=600", "-o", "faulthandler_exit_on_timeout=true"]
    subprocess.run([*command, *unless_hung], cwd=ROOT, check=True)
