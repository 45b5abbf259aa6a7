"""The files that ``dashboards build`` writes for an installation."""

import json
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from cluster.config import ClusterConfig
from cluster.config.loopback import load_topology
from fivenines.cli import app

FOLDER = Path("my #1/provisioning")


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def build(*words):
    done = CliRunner().invoke(app, ["dashboards", "build", "--out", str(FOLDER.parent), *words])
    assert done.exit_code == 0, done.output
    return done.output


def read(name):
    return yaml.safe_load((FOLDER / name).read_text())


def test_the_files_have_this_installations_addresses_tls_and_private_token():
    Path("reader").write_text("opensesame\n")
    tls = {"tls_certificate_file": "c.pem", "tls_key_file": "k.pem"}
    settings = {
        "services": {"shop": "https://shop.example"},
        "collector": {"host": "0.0.0.0", "port": 7001, "token_file": "writer", "read_token_file": "reader", **tls},
        "cfa": {"host": "::", "port": 7002, "collector": "https://c.example:7001", "collector_tls": {"ca_file": "ca"}},
    }
    Path("fivenines.yaml").write_text(json.dumps(settings))
    assert "opensesame" not in build("--prometheus", "http://metrics.example")
    collector, cfa, _console, _canary = read("prometheus.yml")["scrape_configs"]
    assert [job["static_configs"][0]["targets"] for job in (collector, cfa)] == [["127.0.0.1:7001"], ["[::1]:7002"]]
    assert (collector["scheme"], collector["scrape_interval"]) == ("https", "5s")
    assert collector["tls_config"] == {"ca_file": str(Path("ca").absolute()), "server_name": "c.example"}
    (token,) = (path for path in FOLDER.iterdir() if "opensesame" in path.read_text())
    assert (token.name, token.stat().st_mode & 0o777) == (collector["authorization"]["credentials_file"], 0o600)
    assert read("datasources.yaml")["datasources"][0]["url"] == "http://metrics.example"
    assert read("dashboards.yaml")["providers"][0]["options"]["path"] == str(FOLDER.parent.resolve())


def test_the_demo_has_every_server_and_a_missing_token_is_named():
    assert "fivenines_token is not written" in build()
    store, jobs = load_topology(ClusterConfig()), read("prometheus.yml")["scrape_configs"][:2]
    scraped = [f"http://{entry['targets'][0]}/metrics" for job in jobs for entry in job["static_configs"]]
    assert scraped == [server.metrics_url for server in (*store.routers, *store.nodes)]
    assert not Path(".fivenines").exists()


@pytest.mark.parametrize(("settings", "has_store"), [("{}", True), ("services: {shop: https://shop.example}", False)])
def test_only_the_stores_users_get_its_dashboard(settings, has_store):
    Path("fivenines.yaml").write_text(settings)
    build()
    assert (FOLDER.parent / "service.json").exists()
    assert (FOLDER.parent / "store.json").exists() == has_store


@pytest.mark.slow
def test_an_edited_file_is_kept_and_named():
    build()
    (FOLDER / "datasources.yaml").write_text("mine")
    output = build()
    assert (output.count(" is kept"), "datasources.yaml is kept" in output, read("datasources.yaml")) == (
        1,
        True,
        "mine",
    )
