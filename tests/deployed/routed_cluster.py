"""A real API server, Traefik as its controller, and `fivenines up` with the chart's rights, in a network of their own."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import yaml

from tests.dashboards.peers import program
from tests.deployed.control_plane import Cluster, Object, control_plane
from tests.deployed.engine import Engine, network_namespace, wait_for
from tests.deployed.kubernetes_guide import ROOT

DOMAIN = "example.test"
POD_ADDRESS = "10.9.0.1"  # Kubernetes refuses a loopback address for a backend
GATEWAY_GROUP = "gateway.networking.k8s.io"
GATEWAY_KINDS = {
    "GatewayClass": "gatewayclasses",
    "Gateway": "gateways",
    "HTTPRoute": "httproutes",
    "GRPCRoute": "grpcroutes",
    "TLSRoute": "tlsroutes",
    "ReferenceGrant": "referencegrants",
    "BackendTLSPolicy": "backendtlspolicies",
}

SETTINGS = f"""
services:
  written: http://{POD_ADDRESS}:9000/
discover:
  kubernetes:
    - {{domains: [{DOMAIN}], namespaces: [shop]}}
    - {{domains: [{DOMAIN}], namespaces: [previews], when_removed: forget}}
notify: {{webhook: "http://127.0.0.1:9100/"}}
"""

GATEWAY = f"""
apiVersion: {GATEWAY_GROUP}/v1
kind: GatewayClass
metadata: {{name: traefik}}
spec: {{controllerName: traefik.io/gateway-controller}}
---
apiVersion: {GATEWAY_GROUP}/v1
kind: Gateway
metadata: {{name: web, namespace: shop}}
spec:
  gatewayClassName: traefik
  listeners: [{{name: web, port: 80, protocol: HTTP, allowedRoutes: {{namespaces: {{from: Same}}}}}}]
"""

# The mounts are private to this process. They give it the names of the hosts, and a pod's token.
AS_IN_A_POD = """
mount --bind hosts /etc/hosts
mount -t tmpfs tmpfs /var/run
mkdir -p /var/run/secrets/kubernetes.io
ln -s "$PWD/account" /var/run/secrets/kubernetes.io/serviceaccount
exec "$@"
"""


class RoutedCluster:
    """Each site has a name, which is that of its objects and the first label of its host."""

    def __init__(self, cluster: Cluster, stack: ExitStack) -> None:
        self.cluster = cluster
        self.shell = cluster.shell
        self.folder = cluster.shell.folder
        self._stack = stack

    def start(self, name: str, *command: str | Path) -> subprocess.Popen[bytes]:
        """Start a program, whose output goes to NAME.log."""
        log = self._stack.enter_context((self.folder / f"{name}.log").open("a"))
        words = [*self.shell.enter, *command]
        process = subprocess.Popen(words, cwd=self.folder, env=self.shell.environment, stdout=log, stderr=log)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        return process

    def start_backend(self, port: int) -> subprocess.Popen[bytes]:
        """Start a web server, as a pod would."""
        return self.start("backends", sys.executable, ROOT / "tests/deployed/backend.py", POD_ADDRESS, str(port))

    def start_fivenines(self) -> subprocess.Popen[bytes]:
        """Start `up`, which finds the API server as it does in a pod."""
        variables = ["KUBERNETES_SERVICE_HOST=127.0.0.1", f"KUBERNETES_SERVICE_PORT={self.cluster.port}"]
        up = ["env", *variables, sys.executable, "-m", "fivenines", "up", "--auto-reload"]
        return self.start("up", "unshare", "--mount", "sh", "-ec", AS_IN_A_POD, "sh", *up)

    def apply(self, *objects: Object) -> None:
        """Create these objects."""
        (self.folder / "objects.yaml").write_text(yaml.safe_dump_all(objects))
        self.shell.run("kubectl apply --validate=false --filename objects.yaml")

    def issue_token(self, secret: str) -> None:
        """Give fivenines a new token of the chart's account, which is valid until this Secret is deleted."""
        self.shell.run(f"""
            kubectl -n fivenines create secret generic {secret}
            kubectl -n fivenines create token mon-centre --bound-object-kind Secret --bound-object-name {secret} > token
            mv token account/token
        """)

    def status_of(self, url: str) -> str:
        """The status with which Traefik answers."""
        options = ["--connect-to", "::127.0.0.1:", "--cacert", "wildcard.crt", "--write-out", "%{http_code}"]
        return self.shell.call("curl", "--silent", "--output", os.devnull, *options, url).stdout

    def ask(self, path: str) -> Object:
        """The alarm engine's response, which is empty while it is away."""
        return json.loads(self.shell.call("curl", "--silent", "--fail", f"http://127.0.0.1:8082{path}").stdout or "{}")

    def messages(self) -> list[str]:
        """The texts that the webhook has got."""
        lines = (self.folder / "webhook.log").read_text().splitlines()
        return [json.loads(line)["commonAnnotations"]["description"] for line in lines]


@contextmanager
def routed_cluster(folder: Path, sites: list[str]) -> Iterator[RoutedCluster]:
    """A cluster without routes, in which fivenines has not been started yet."""
    program("traefik")
    environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    with ExitStack() as stack:
        enter = stack.enter_context(network_namespace())
        cluster = stack.enter_context(control_plane(Engine(folder, environment, enter)))
        routed = RoutedCluster(cluster, stack)
        (folder / "hosts").write_text(f"127.0.0.1 localhost {' '.join(f'{site}.{DOMAIN}' for site in sites)}\n")
        (folder / "config.yaml").write_text(SETTINGS)
        (folder / "fivenines.yaml").write_text(SETTINGS + "defaults: {ca_file: wildcard.crt}\n")
        routed.apply(*map(_definition, GATEWAY_KINDS))
        routed.shell.run(f"""
            ip address add {POD_ADDRESS}/32 dev lo
            for name in fivenines shop previews; do kubectl create namespace $name; done
            helm template mon {ROOT}/deploy/chart -n fivenines --set-file config=config.yaml \
                --show-only templates/discovery.yaml | kubectl apply --filename -
            openssl req -x509 -newkey rsa:2048 -nodes -days 90 -keyout wildcard.key -out wildcard.crt \
                -subj /CN=wildcard -addext 'subjectAltName=DNS:*.{DOMAIN}'
            kubectl -n shop create secret tls wildcard --cert wildcard.crt --key wildcard.key
            mkdir account
            cp control-plane/apiserver.crt account/ca.crt
            kubectl wait crd --all --for condition=established
        """)
        routed.apply(*yaml.safe_load_all(GATEWAY))
        routed.start("webhook", sys.executable, ROOT / "tests/deployed/backend.py", "127.0.0.1", "9100")
        routed.start(
            "traefik",
            "traefik",
            "--global.checkNewVersion=false",
            "--entryPoints.web.address=:80",
            "--entryPoints.secure.address=:443",
            "--entryPoints.secure.http.tls=true",
            "--providers.kubernetesIngress=true",
            "--providers.kubernetesGateway=true",
        )
        wait_for("Traefik", lambda: routed.status_of(f"http://none.{DOMAIN}/") == "404")
        yield routed


def _definition(kind: str) -> Object:
    """A kind of the Gateway API. Its fields are not checked, and have no defaults."""
    plural = GATEWAY_KINDS[kind]
    version = {
        "served": True,
        "subresources": {"status": {}},
        "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
    }
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{GATEWAY_GROUP}", "annotations": {"api-approved.kubernetes.io": "unapproved"}},
        "spec": {
            "group": GATEWAY_GROUP,
            "scope": "Cluster" if kind == "GatewayClass" else "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [version | {"name": name, "storage": name == "v1"} for name in ("v1", "v1beta1")],
        },
    }


def site(name: str, port: int, namespace: str = "shop", *, tls: bool = False) -> list[Object]:
    """A Service whose backend is at this port, and its Ingress."""
    metadata = {"name": name, "namespace": namespace}
    backend = {"service": {"name": name, "port": {"number": 80}}}
    rule = {"host": f"{name}.{DOMAIN}", "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
    certificates = [{"hosts": [f"*.{DOMAIN}"], "secretName": "wildcard"}] if tls else []
    return [
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": [{"name": "web", "port": 80}]}},
        {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": metadata | {"labels": {"kubernetes.io/service-name": name}},
            "addressType": "IPv4",
            "ports": [{"name": "web", "port": port}],
            "endpoints": [{"addresses": [POD_ADDRESS], "conditions": {"ready": True, "serving": True}}],
        },
        {
            "apiVersion": "networking.k8s.io/v1",
            "kind": "Ingress",
            "metadata": metadata,
            "spec": {"rules": [rule], "tls": certificates},
        },
    ]


def http_route(name: str) -> Object:
    """An HTTPRoute for a site in the namespace `shop`, with the defaults that the real definition would fill in."""
    rule = {
        "matches": [{"path": {"type": "PathPrefix", "value": "/"}}],
        "backendRefs": [{"group": "", "kind": "Service", "name": name, "port": 80, "weight": 1}],
    }
    return {
        "apiVersion": f"{GATEWAY_GROUP}/v1",
        "kind": "HTTPRoute",
        "metadata": {"name": name, "namespace": "shop"},
        "spec": {
            "parentRefs": [{"group": GATEWAY_GROUP, "kind": "Gateway", "name": "web"}],
            "hostnames": [f"{name}.{DOMAIN}"],
            "rules": [rule],
        },
    }
