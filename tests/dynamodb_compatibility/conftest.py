"""The stores under comparison, each in processes of its own on loopback."""

import contextlib
import json
import os
import secrets
import sys
import time
from pathlib import Path

import pytest
import urllib3
from typer.testing import CliRunner

from cluster.config.loopback import load_topology
from fivenines.cli import app
from fivenines.config import Config
from fivenines.embedded.wiring import secrets_dir
from fivenines.practice.demo.wiring import store_config
from tests.cluster.small_region import STEADY
from tests.dashboards.peers import missing, program
from tests.dynamodb_compatibility.client import TIMEOUT_SECONDS, Client
from tests.ports import free_port
from tests.processes import running
from tests.s3_server import s3_server

NODE_MODULES = Path(__file__).with_name("node_modules")
PORTS = {"http_port": 18000, "https_port": 18443, "transport_port": 17000, "admin_port": 17001, "metrics_port": 19100}


def wait_for(url: str, log: Path) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(urllib3.exceptions.HTTPError):
            if urllib3.request("GET", url, timeout=5, retries=False).status == 200:
                return
        time.sleep(0.1)
    pytest.fail(f"{url} is not ready:\n{log.read_text()}")


@pytest.fixture(scope="module")
def cluster_folder(tmp_path_factory):
    """The folder with the fivenines.yaml of three running zones."""
    folder = tmp_path_factory.mktemp("cluster")
    secrets_dir(folder).mkdir()
    for name in ("store_key", "admin_token", "transport_token"):
        (secrets_dir(folder) / name).write_text(secrets.token_hex(20))
    cluster = store_config(Config.model_validate({"cluster": {"tables": [], "timing": STEADY, **PORTS}}), folder)
    path = folder / "fivenines.yaml"
    path.write_text(json.dumps({"state_dir": str(folder), "cluster": cluster.model_dump(mode="json")}))
    command = [sys.executable, "-m", "fivenines", "cluster", "run", "--config", str(path), "--zone"]
    with contextlib.ExitStack() as stack:
        for name in cluster.zones:
            stack.enter_context(running([*command, name], folder / f"{name}.log"))
        for zone in load_topology(cluster).zones:
            wait_for(f"http://{zone.admin}/ready", folder / f"{zone.name}.log")
        yield folder


@pytest.fixture(scope="module")
def environment(cluster_folder):
    """All that a program gets: what `fivenines endpoints --env` prints, and none of the developer's AWS settings."""
    printed = CliRunner().invoke(app, ["endpoints", "--env", "--config", str(cluster_folder / "fivenines.yaml")])
    exported = dict(line.removeprefix("export ").split("=") for line in printed.stdout.splitlines())
    assert exported["AWS_ENDPOINT_URL_DYNAMODB"].startswith("http://127.")
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    return exported | {"PATH": path, "HOME": str(cluster_folder), "AWS_EC2_METADATA_DISABLED": "true"}


@pytest.fixture(scope="module")
def store(environment):
    names = ("AWS_ENDPOINT_URL_DYNAMODB", "AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
    return Client(*(environment[name] for name in names))


@pytest.fixture
def node():
    """Node.js, with the packages of package-lock.json."""
    if not NODE_MODULES.exists():
        missing("dynalite and Dynamoose are not installed: npm ci --prefix tests/dynamodb_compatibility")
    return program("node")


@pytest.fixture
def dynalite(node, tmp_path):
    port, log = free_port(), tmp_path / "dynalite.log"
    command = [node, str(NODE_MODULES / "dynalite/cli.js"), "--host=127.0.0.1", f"--port={port}"]
    with running([*command, "--createTableMs=0", "--updateTableMs=0", "--deleteTableMs=0"], log):
        wait_for(f"http://127.0.0.1:{port}/", log)
        yield Client(f"http://127.0.0.1:{port}")


@pytest.fixture
def moto():
    with s3_server("127.0.0.1") as url:  # moto's one server answers for every service
        yield Client(url)
