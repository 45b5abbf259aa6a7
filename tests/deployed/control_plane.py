"""A real Kubernetes API server with its controllers, which enforces the `restricted` policy. It has no node."""

import json
import secrets
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from tests.dashboards.peers import program
from tests.deployed.engine import Engine, wait_for
from tests.ports import free_port

Object = dict[str, Any]

ADMISSION = """
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration:
      apiVersion: pod-security.admission.config.k8s.io/v1
      kind: PodSecurityConfiguration
      defaults: {enforce: restricted}
"""

# What a cluster's administrator provides. A ServiceMonitor's fields are not checked.
ADD_ONS = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""
CONTROLLERS = "statefulset,deployment,replicaset,job,serviceaccount,namespace,garbagecollector,pvc-protection"


@dataclass(frozen=True)
class Cluster:
    """In ``shell``, kubectl and helm know only this cluster."""

    shell: Engine
    api_server: subprocess.Popen[bytes]
    port: int

    def objects(self, kinds: str) -> list[Object]:
        """The objects of these kinds in the namespace `fivenines`, except those that are being deleted."""
        found = json.loads(self.shell.run(f"kubectl -n fivenines get {kinds} --output json"))["items"]
        return [one for one in found if "deletionTimestamp" not in one["metadata"]]

    def by_name(self, kind: str) -> dict[str, Object]:
        """The objects of one kind, by their names."""
        return {one["metadata"]["name"]: one for one in self.objects(kind)}

    def uids(self, kind: str) -> set[str]:
        """The ids of the objects of one kind. An object that is replaced gets a new one."""
        return {one["metadata"]["uid"] for one in self.objects(kind)}

    def wait_for_pods(self, count: int) -> None:
        """Wait until there are exactly so many pods. The policy has then admitted each."""
        wait_for(f"{count} pods", lambda: len(self.objects("pods")) == count)

    def set_status(self, name: str, status: Object) -> None:
        """Report a status as a node or a storage driver would. The object may have gone meanwhile."""
        patch = json.dumps({"status": status})
        self.shell.call("kubectl", "-n", "fivenines", "patch", name, "--subresource=status", "--patch", patch)


@contextmanager
def control_plane(outer: Engine) -> Iterator[Cluster]:
    """A new cluster on the loopback address of the engine's network namespace."""
    for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm", "openssl"):
        program(name)
    home = outer.folder / "control-plane"
    home.mkdir()
    port = free_port()
    shell = replace(outer, environment=_environment(outer, home))
    _write_credentials(shell, home, port)
    (home / "admission.yaml").write_text(ADMISSION)
    (home / "add-ons.yaml").write_text(ADD_ONS)
    etcd_url = f"http://127.0.0.1:{free_port()}"

    with ExitStack() as stack:

        def start(name: str, *options: str) -> subprocess.Popen[bytes]:
            log = stack.enter_context((home / f"{name}.log").open("w"))
            command = [*shell.enter, name, *options]
            process = subprocess.Popen(command, cwd=home, env=shell.environment, stdout=log, stderr=log)
            stack.callback(process.wait)
            stack.callback(process.kill)
            return process

        start(
            "etcd",
            "--unsafe-no-fsync",
            f"--listen-client-urls={etcd_url}",
            f"--advertise-client-urls={etcd_url}",
            f"--listen-peer-urls=http://127.0.0.1:{free_port()}",
        )
        api_server = start(
            "kube-apiserver",
            f"--etcd-servers={etcd_url}",
            f"--secure-port={port}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--cert-dir=.",
            "--token-auth-file=tokens.csv",
            "--authorization-mode=RBAC",
            "--admission-control-config-file=admission.yaml",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=proofs",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
        )
        wait_for("the API server", lambda: shell.call("kubectl", "get", "--raw=/readyz").returncode == 0)
        shell.run(f"kubectl apply --filename {home}/add-ons.yaml")
        start(
            "kube-controller-manager",
            "--kubeconfig=kubeconfig",
            "--secure-port=0",
            "--leader-elect=false",
            f"--controllers={CONTROLLERS}",
        )
        yield Cluster(shell, api_server, port)


def _environment(outer: Engine, home: Path) -> dict[str, str]:
    """Leave out every variable that could lead to the developer's own cluster."""
    kept = {name: value for name, value in outer.environment.items() if not name.startswith(("HELM_", "KUBE", "ETCD"))}
    folders = dict.fromkeys(("KUBECACHEDIR", "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME"), str(home))
    return kept | folders | {"KUBECONFIG": str(home / "kubeconfig")}


def _write_credentials(shell: Engine, home: Path, port: int) -> None:
    token = secrets.token_hex()
    (home / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    shell.run(f"""
        openssl genrsa -out {home}/accounts.key 2048
        kubectl config set-cluster own --server https://127.0.0.1:{port} --certificate-authority {home}/apiserver.crt
        kubectl config set-credentials admin --token {token}
        kubectl config set-context own --cluster own --user admin
        kubectl config use-context own
    """)
