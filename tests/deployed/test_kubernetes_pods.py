"""The pods of the chart and the manifests run as containers, under the commands of the manual."""

import json
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from fivenines_core.model.release import __version__
from tests.deployed.control_plane import control_plane
from tests.deployed.engine import engine
from tests.deployed.images import canary_image, full_image
from tests.deployed.kubernetes_guide import ROOT, ZONES, commands, values, write_values
from tests.deployed.pod_runner import NETWORK, PodRunner, decoded
from tests.end_to_end.machines import blocks

pytestmark = pytest.mark.proof(part="installations")
CENTRE = "fivenines-centre-0"
PING_TOKEN = "0123456789abcdef0123456789abcdef"

# The shop, which fails once /tmp/down exists, and the webhook, which prints what it receives.
WORLD = """
import http.server, os

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(503 if os.path.exists("/tmp/down") else 200)
        self.end_headers()

    def do_POST(self):
        print("received", self.rfile.read(int(self.headers["Content-Length"])), flush=True)
        self.send_response(200)
        self.end_headers()

http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
"""
CONFIG = """
notify:
  - webhook: ${SLACK_URL}
services:
  shop: {url: "http://world:8000/health", token: "${SHOP_TOKEN}", every: 2s}
  nightly:
    heartbeat: {every: 24h, token_file: /etc/fivenines-secrets/ping}
"""


@pytest.fixture
def pods(tmp_path: Path) -> Iterator[PodRunner]:
    shutil.copytree(ROOT / "deploy", tmp_path / "deploy", ignore=shutil.ignore_patterns("secrets"))
    images = {
        "fivenines": full_image(),
        f"registry.example.org/fivenines:{__version__}": full_image(),
        f"registry.example.org/fivenines-canary:{__version__}": canary_image(),
    }
    with engine(tmp_path, images) as own, control_plane(own) as cluster:
        runner = PodRunner(cluster)
        options = ["--name=fivenines-world", f"--network={NETWORK}", "--entrypoint=python"]
        own.docker("run", "--detach", *options, "fivenines", "-c", WORLD)
        runner.give_names("fivenines-world", "world")
        cluster.shell.environment.update(SLACK_URL="http://world:8000/pages", SHOP_TOKEN="the-shops-token")
        cluster.shell.run("kubectl create namespace fivenines")
        yield runner


def edit(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


def wait_for_locations(pods: PodRunner, centre: str, names: set[str]) -> None:
    def states() -> dict[str, str]:
        listed = json.loads(pods.output_in(centre, "fivenines", "locations", "--json") or "{}")
        return {row["name"]: row["state"] for row in listed.get("locations", []) if row["joined"]}

    pods.wait_for(f"{names} to be the joined locations", lambda: states() == dict.fromkeys(names, "ok"))


def wait_for_a_page(pods: PodRunner, locations: set[str]) -> None:
    def has_arrived() -> bool:
        received = [line for line in pods.shell.logs("fivenines-world").splitlines() if line.startswith("received")]
        return any("503" in page and any(location in page for location in locations) for page in received)

    pods.shell.docker("exec", "fivenines-world", "touch", "/tmp/down")
    pods.wait_for("a page", has_arrived)


def test_the_chart_pages_follows_its_values_and_restores(pods: PodRunner, tmp_path: Path) -> None:
    chosen = values("Secrets", "Open the console", "Metrics") | {"config": CONFIG}
    chosen["centre"]["secretFiles"] = ["jobs"]
    write_values(tmp_path, chosen)
    create_secrets, restart = commands("Secrets")
    install, list_locations = commands("Install")
    pods.run(f"kubectl -n fivenines create secret generic jobs --from-literal=ping={PING_TOKEN}")
    pods.run(create_secrets + install)
    wait_for_locations(pods, CENTRE, ZONES)
    assert "eu-west-1c" in pods.run(list_locations)

    # Another pod can ping but not read, and Prometheus can read but not act.
    assert pods.status_at("fivenines-console", "console", f"/ping/{PING_TOKEN}") == 200
    assert pods.status_at("fivenines-console", "console", "/") == 401
    assert pods.status_at("fivenines-metrics", "cfa", "/metrics") == 401
    assert pods.status_at("fivenines-metrics", "collector", "/v1/targets") == 401
    bearer = ("--oauth2-bearer", decoded(pods.cluster.by_name("secrets")["fivenines-metrics"])["token"])
    assert pods.status_at("fivenines-metrics", "cfa", "/metrics", *bearer) == 200
    assert pods.status_at("fivenines-metrics", "collector", "/v1/targets", *bearer) == 200
    assert pods.status_at("fivenines-metrics", "cfa", "/v1/silences", *bearer, "--data", "{}") in (401, 403)
    assert "https://mon.example.org/signin/" in pods.run(commands("Open the console")[0])

    wait_for_a_page(pods, ZONES)
    pods.run(commands("Back up")[0])

    # One zone replaces another and a service is added, while the other pods keep running.
    first_pods = pods.cluster.uids("pods")
    chosen["zones"][2] = {"name": "eu-west-1d"}
    chosen["config"] += "  blog: http://world:8000/blog\n"
    zones = {zone["name"] for zone in chosen["zones"]}
    write_values(tmp_path, chosen)
    pods.run(commands("Upgrade")[0])
    wait_for_locations(pods, CENTRE, zones)
    pods.wait_for("the reload", lambda: "blog" in pods.output_in(CENTRE, "fivenines", "status"))
    assert len(pods.cluster.uids("pods") & first_pods) == 3

    # The backup is older than that change, and than this user.
    assert "/signin/" in pods.output_in(CENTRE, "fivenines", "users", "add", "bob")
    assert "Users brought back: ann (operator)." in pods.run(commands("Restore")[0] + restart)
    wait_for_locations(pods, CENTRE, zones)
    users = pods.output_in(CENTRE, "fivenines", "users")
    assert "ann" in users
    assert "bob" not in users


def test_canaries_join_by_tokens_that_were_made_beforehand(pods: PodRunner, tmp_path: Path) -> None:
    write_values(tmp_path, values("GitOps") | {"config": "services: {shop: 'http://world:8000/health'}"})
    pods.run(f"PATH={Path(sys.executable).parent}:$PATH\n" + commands("GitOps")[0])
    pods.run("helm template fivenines deploy/chart -n fivenines --values values.yaml | kubectl apply --filename -")
    wait_for_locations(pods, CENTRE, ZONES)


def test_the_plain_manifests_take_secrets_page_and_restore(pods: PodRunner, tmp_path: Path) -> None:
    file = tmp_path / "deploy/locations/kubernetes/fivenines.yaml"
    file.write_text(file.read_text().partition("\nservices:")[0] + CONFIG)
    pods.run(f"""
        create="kubectl -n fivenines create secret generic"
        $create centre-variables --from-literal=SLACK_URL=$SLACK_URL --from-literal=SHOP_TOKEN=$SHOP_TOKEN
        $create canary-variables --from-literal=SHOP_TOKEN=$SHOP_TOKEN
        $create centre-files --from-literal=ping={PING_TOKEN}
    """)
    install, back_up_and_restore, *_ = commands("Plain manifests")
    locations = {"az1", "az2", "az3"}
    pods.run(install)
    wait_for_locations(pods, "centre-0", locations)
    assert pods.status_at("centre-console", "console", f"/ping/{PING_TOKEN}") == 200
    assert pods.status_at("centre-console", "console", "/") == 401
    wait_for_a_page(pods, locations)

    assert "Restored" in pods.run(back_up_and_restore)
    wait_for_locations(pods, "centre-0", locations)
    assert "is intact" in pods.output_in("centre-0", "fivenines", "backup", "--verify")


def test_separate_components_are_backed_up_and_restored(pods: PodRunner, tmp_path: Path) -> None:
    """A folder stands in for the bucket, and the shop for DynamoDB and Prometheus."""
    deploy = tmp_path / "deploy"
    for address in ("dynamodb.eu-west-1.amazonaws.com", "dynamodb.eu-west-1.api.aws"):
        edit(deploy / "fivenines.yaml", address, "world")
    edit(deploy / "fivenines.yaml", "prometheus:9090", "world:8000")
    for name in ("kubernetes/backup.yaml", "kubernetes-restore/cfa.yaml", "kubernetes-restore/collector.yaml"):
        edit(deploy / name, "s3://BUCKET", "/var/lib/fivenines/backups")
    pods.run(blocks("reference/components.md", "Secrets")[0] + "echo example > deploy/secrets/store_key")
    install, back_up, restore, _ = commands("Separate components")
    wait_until_ready = "kubectl -n fivenines rollout status statefulset,deployment\n"

    pods.run(install + wait_until_ready + back_up)
    assert "Restored" in pods.run(restore + wait_until_ready)
    pods.wait_for("results to reach the alarm engine", lambda: pods.status_at("cfa", "http", "/ready") == 200)
