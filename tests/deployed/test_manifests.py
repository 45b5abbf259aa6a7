"""Both sets of Kubernetes manifests have what every set-up needs."""

from pathlib import Path
from typing import Any

import pytest
import yaml

DEPLOY = Path(__file__).parents[2] / "deploy"
pytestmark = pytest.mark.parametrize("folder", ["kubernetes", "locations/kubernetes"])


def objects_in(folder: str) -> list[dict[str, Any]]:
    """Like kubectl, this does not enter folders."""
    files = [path for path in (DEPLOY / folder).glob("*.yaml") if path.is_file()]
    return [one for file in files for one in yaml.safe_load_all(file.read_text()) if "kind" in one]


def test_deleting_the_manifests_deletes_no_history(folder: str) -> None:
    kinds = {one["kind"] for one in objects_in(folder)}
    assert kinds.isdisjoint({"Namespace", "PersistentVolumeClaim"})


def test_every_server_takes_variables_and_has_all_probes(folder: str) -> None:
    workloads = [one for one in objects_in(folder) if one["kind"] in ("StatefulSet", "Deployment")]
    assert workloads
    for workload in workloads:
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        assert {"startupProbe", "readinessProbe", "livenessProbe"} <= container.keys()
        assert container["envFrom"][0]["secretRef"]["optional"], "an older installation has no such Secret"
