"""The chart mounts access logs as the guide says."""

import re

import pytest
import yaml

from tests.deployed.kubernetes_guide import ROOT, values
from tests.deployed.test_chart import pod_of, render

pytestmark = pytest.mark.peer("helm")


def test_the_centre_may_read_the_volume_of_logs() -> None:
    guide = (ROOT / "docs/guide/logs.md").read_text(encoding="utf-8")
    (chosen,) = map(yaml.safe_load, re.findall(r"# values.yaml\n([^`]+)", guide))
    pod = pod_of(render(values() | chosen)["StatefulSet/mon-centre"])
    assert {"name": "logs", **chosen["centre"]["logVolume"]} in pod["volumes"]
    assert {"name": "logs", "mountPath": "/var/log/access", "readOnly": True} in pod["containers"][0]["volumeMounts"]
    assert pod["securityContext"]["supplementalGroups"] == [4]
    assert pod["securityContext"]["runAsNonRoot"]
