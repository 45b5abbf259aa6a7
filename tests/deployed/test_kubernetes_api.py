"""A real API server accepts the chart and the manifests, and keeps what must outlive them. No pod runs here."""

import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.deployed.control_plane import Cluster, control_plane
from tests.deployed.engine import Engine, wait_for
from tests.deployed.images import unpack_last_release
from tests.deployed.kubernetes_guide import (
    INGRESS_NGINX,
    PUSHING,
    ROOT,
    SHIPPERS_POLICY,
    ZONES,
    commands,
    values,
    write_values,
)

pytestmark = pytest.mark.proof(part="installations")
INSTALL = commands("Install")[0]
(UPGRADE,) = commands("Change the configuration")


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    shutil.copytree(ROOT / "deploy", tmp_path / "deploy", ignore=shutil.ignore_patterns("secrets"))
    with control_plane(Engine(tmp_path, dict(os.environ))) as started:
        yield started


def secret(cluster: Cluster, name: str) -> dict[str, str]:
    return cluster.by_name("secrets")[f"fivenines-{name}"]["data"]


def size_of(cluster: Cluster, claim: str) -> str:
    return cluster.by_name("pvc")[claim]["spec"]["resources"]["requests"]["storage"]


def test_the_chart_keeps_its_claims_and_secrets_over_upgrade_and_reinstall(cluster: Cluster, tmp_path: Path) -> None:
    shell = cluster.shell
    write_values(tmp_path, values("Open the console", "Metrics"))
    shell.run(INSTALL)
    cluster.wait_for_pods(4)
    refused = shell.call("kubectl", "-n", "fivenines", "run", "unconfined", "--image=fivenines")
    assert 'violates PodSecurity "restricted' in refused.stderr
    secrets = {name: secret(cluster, name) for name in ("certificate", "tokens", "metrics")}
    claims = cluster.uids("pvc")
    assert len(claims) == 5

    first_pods = cluster.uids("pods")
    cluster.set_status("pvc/fivenines-centre", {"phase": "Bound"})
    write_values(tmp_path, values("Open the console", "Metrics", "Secrets", "Grow a volume"))
    shell.run(UPGRADE)
    wait_for("pods that never were ready to be replaced", lambda: len(cluster.uids("pods") - first_pods) == 4)
    assert {name: secret(cluster, name) for name in secrets} == secrets
    assert size_of(cluster, "fivenines-centre") == "40Gi"

    uninstall, delete_everything = commands("Uninstall")
    shell.run(uninstall)
    cluster.wait_for_pods(0)
    shell.run(INSTALL)
    cluster.wait_for_pods(4)
    assert cluster.uids("pvc") == claims
    assert secret(cluster, "tokens") == secrets["tokens"]
    assert secret(cluster, "certificate") == secrets["certificate"]

    shell.run(uninstall + delete_everything)
    assert cluster.objects("pvc,secrets") == []


def test_an_upgrade_replaces_a_deleted_token_or_certificate(cluster: Cluster, tmp_path: Path) -> None:
    def replaced_after(command: str) -> set[str]:
        before = secret(cluster, "tokens")
        cluster.shell.run(f"kubectl -n fivenines {command}\n{UPGRADE}")
        return {zone for zone, token in secret(cluster, "tokens").items() if token != before[zone]}

    write_values(tmp_path, values())
    cluster.shell.run(INSTALL)
    assert replaced_after("""patch secret fivenines-tokens --patch '{"data": {"eu-west-1a": null}}'""") == {
        "eu-west-1a"
    }
    assert replaced_after("delete secret fivenines-certificate") == ZONES


def test_the_manifests_apply_over_released_ones_and_leave_their_claims(
    cluster: Cluster, tmp_path_factory: pytest.TempPathFactory
) -> None:
    shell = cluster.shell
    *_, grow, delete_joined = commands("Plain manifests")
    *_, delete_separate = commands("Separate components")
    apply = """
        kubectl apply --filename deploy/kubernetes/namespace.yaml
        kubectl apply --filename deploy/kubernetes
        kubectl apply --kustomize deploy/locations/kubernetes
    """
    released = tmp_path_factory.mktemp("released")
    unpack_last_release(released)
    shell.run(f"cd '{released}'\n{apply}")
    shell.run(apply)
    wait_for("all claims", lambda: len(cluster.uids("pvc")) == 9)
    claims = cluster.uids("pvc")
    shell.run(delete_joined + delete_separate)
    cluster.wait_for_pods(0)
    assert cluster.uids("pvc") == claims
    assert "fivenines" in cluster.by_name("namespaces")

    cluster.set_status("pvc/state-centre-0", {"phase": "Bound"})
    shell.run(grow + apply)
    cluster.wait_for_pods(11)
    assert size_of(cluster, "state-centre-0") == "40Gi"


def test_the_shipper_for_ingress_nginx_is_admitted_and_gets_the_token(cluster: Cluster, tmp_path: Path) -> None:
    shell = cluster.shell
    (make_token,) = commands(PUSHING)
    start_shippers, _ = commands(INGRESS_NGINX)
    shell.run(f"kubectl create namespace fivenines\n{make_token}{start_shippers}")
    get = "kubectl -n fivenines-logs get --output json"
    template = json.loads(shell.run(f"{get} daemonset shipper"))["spec"]["template"]
    assert json.loads(shell.run(f"{get} secret senders"))["data"] == cluster.by_name("secrets")["senders"]["data"]

    # Without a node, a DaemonSet makes no pod.
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shipper"}, "spec": template["spec"]}
    (tmp_path / "pod.json").write_text(json.dumps(pod))
    wait_for("the namespace's service account", lambda: json.loads(shell.run(f"{get} serviceaccounts"))["items"])
    shell.run("kubectl -n fivenines-logs create --filename pod.json")

    (tmp_path / "policy.yaml").write_text(SHIPPERS_POLICY)
    shell.run("kubectl apply --filename policy.yaml")
    (rule,) = cluster.by_name("networkpolicies")["log-shippers"]["spec"]["ingress"]
    (sender,) = rule["from"]
    labels = cluster.by_name("namespaces")["fivenines-logs"]["metadata"]["labels"]
    assert sender["namespaceSelector"]["matchLabels"].items() <= labels.items()
