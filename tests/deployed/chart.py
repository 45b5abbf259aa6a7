"""Render the chart with Helm, without a cluster."""

import base64
import os
import subprocess
from pathlib import Path
from typing import Any

import yaml

from fivenines.config import Config, load
from fivenines.config.origin import NO_COMPONENT
from tests.dashboards.peers import program
from tests.deployed.control_plane import Object
from tests.deployed.kubernetes_guide import (
    ROOT,
)

CHART = ROOT / "deploy/chart"


def helm_template(chosen: dict[str, Any], *options: str) -> subprocess.CompletedProcess[str]:
    """Render the release `mon` with these values, whatever Helm's exit status."""
    command = [program("helm"), "template", "mon", CHART, "--values", "-", "--kubeconfig", os.devnull, *options]
    return subprocess.run(command, input=yaml.safe_dump(chosen), capture_output=True, text=True, check=False)


def render(chosen: dict[str, Any], *options: str) -> dict[str, Object]:
    """The objects, by KIND/NAME."""
    done = helm_template(chosen, *options)
    assert done.returncode == 0, done.stderr
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(done.stdout) if one}


def pod_of(workload: Object) -> Object:
    """The specification of a workload's pods."""
    return workload["spec"]["template"]["spec"]


def configuration(objects: dict[str, Object], folder: Path) -> Config:
    """The centre's settings, loaded from a copy of the ConfigMap in the folder."""
    for name, text in objects["ConfigMap/mon-config"]["data"].items():
        (folder / name).write_text(text)
    for name, encoded in objects["ConfigMap/mon-config"].get("binaryData", {}).items():
        (folder / name).write_bytes(base64.b64decode(encoded))
    return load(folder / "fivenines.yaml", NO_COMPONENT)
