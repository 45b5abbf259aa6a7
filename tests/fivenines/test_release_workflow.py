"""The steps of the release workflow that need neither GitHub nor a registry."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from fivenines_core.model.release import __version__
from tests.architecture.source_tree import ROOT
from tests.dashboards.peers import program

WORKFLOWS = ROOT / ".github/workflows"
IMAGE = "registry.example.org/someone/monitor"


def run_step(name: str, folder: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    jobs = yaml.safe_load((WORKFLOWS / "release.yml").read_text())["jobs"].values()
    (script,) = (step["run"] for job in jobs for step in job.get("steps", []) if step.get("name") == name)
    command = [program("bash"), "-e", "-o", "pipefail", "-c", script]
    return subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=False)


def check_tag(output: Path, tag: str, registry: str = "registry.example.org") -> subprocess.CompletedProcess[str]:
    return run_step(
        "Check the tag and name the images",
        ROOT,
        GITHUB_OUTPUT=str(output),
        GITHUB_REF_NAME=tag,
        GITHUB_REPOSITORY="SomeOne/Monitor",
        REGISTRY=registry,
    )


@pytest.mark.peer("actionlint")
def test_the_workflows_pass_actionlint() -> None:
    subprocess.run([program("actionlint"), *WORKFLOWS.iterdir()], cwd=ROOT, check=True)


@pytest.mark.peer("bash")
def test_the_images_are_named_after_the_repository(tmp_path: Path) -> None:
    assert check_tag(tmp_path / "output", f"v{__version__}").returncode == 0
    assert (tmp_path / "output").read_text().split() == [f"version={__version__}", f"image={IMAGE}"]


@pytest.mark.peer("bash")
def test_a_tag_of_another_version_is_refused(tmp_path: Path) -> None:
    done = check_tag(tmp_path / "output", f"v{__version__}1")
    assert done.returncode == 1
    assert f"has version {__version__}." in done.stdout


@pytest.mark.peer("bash")
def test_a_missing_registry_is_explained(tmp_path: Path) -> None:
    done = check_tag(tmp_path / "output", f"v{__version__}", registry="")
    assert done.returncode == 1
    assert "variable REGISTRY" in done.stdout


@pytest.mark.peer("helm")
def test_the_packaged_chart_uses_the_published_images(tmp_path: Path) -> None:
    helm = program("helm")
    shutil.copytree(ROOT / "deploy/chart", tmp_path / "deploy/chart")
    done = run_step("Package the chart", tmp_path, IMAGE=IMAGE, VERSION="9.8.7")
    assert done.returncode == 0, done.stderr
    package = tmp_path / "build/release/fivenines-9.8.7.tgz"
    values = ["--set-literal=config=services: {shop: https://shop.example}", "--set=zones[0].name=az1"]
    rendered = subprocess.check_output([helm, "template", package, *values], text=True)
    assert set(re.findall(r'image: "?([^"\s]+)', rendered)) == {f"{IMAGE}:9.8.7", f"{IMAGE}-canary:9.8.7"}
