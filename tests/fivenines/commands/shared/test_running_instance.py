"""Commands use the settings of the instance that runs, whatever its file says by now."""

import json
import os
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.shared.connecting import find_instance, operator_client, reading_client
from fivenines.commands.shared.options import load_effective_config, load_region_configs
from fivenines.config import load
from fivenines.config.regions import region_configs
from fivenines.embedded.preflight import lock_state_dir
from fivenines.embedded.resolved import save
from fivenines.embedded.wiring import resolve_monitoring
from tests.ports import free_port

FILE = Path("fivenines.yaml")


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def start(config):
    save(config.state_dir, config, resolve_monitoring(config, config.state_dir.resolve()))


@pytest.mark.parametrize("services", ["", "services: {shop: 'http://127.0.0.1:1/'}"])
@pytest.mark.parametrize("edited", ["cfa: {port: 4712}", "half: [edited", "state_dir: elsewhere", None])
def test_an_edit_counts_only_once_the_instance_has_stopped(services, edited) -> None:
    FILE.write_text(f"{services}\ntime_zone: Asia/Tokyo\ncfa: {{port: 4711}}")
    config = load(None)
    with lock_state_dir(config.state_dir, ""):
        start(config)
        FILE.write_text(edited) if edited else FILE.unlink()
        cfa = load_effective_config(None).cfa
        assert (cfa.port, cfa.time_zone, cfa.operator_token_file.name) == (4711, "Asia/Tokyo", "operator_token")
    FILE.write_text("cfa: {port: 4713}")
    assert load_effective_config(None).cfa.port == 4713


def test_the_note_says_what_the_settings_of_an_instance_without_one_say() -> None:
    FILE.write_text(
        "time_zone: Asia/Tokyo\nteams: {web: {notify: {webhook: 'http://127.0.0.1:1/pages'}}}\n"
        "services: {shop: {url: 'http://127.0.0.1:1/', team: web}}"
    )
    config = load(None)
    with lock_state_dir(config.state_dir, ""):
        start(config)
        noted = find_instance(None)
        note = config.state_dir / "running.json"
        of_older_release = json.loads(note.read_text())
        del of_older_release["instance"]
        note.write_text(json.dumps(of_older_release))
        assert find_instance(None) == noted
    assert (noted.time_zone, noted.services_by_team) == ("Asia/Tokyo", {"web": ["shop"]})


def test_only_operator_commands_send_the_operator_token_also_from_another_folder(tmp_path, monkeypatch) -> None:
    FILE.write_text(f"state_dir: {tmp_path}/state\ncfa: {{read_token_file: read, operator_token_file: operate}}")
    Path("read").write_text("to-read")
    Path("operate").write_text("to-operate")
    config = load(None)
    with lock_state_dir(config.state_dir, ""):
        start(config)
        monkeypatch.chdir(config.state_dir)
        instance = find_instance(tmp_path / FILE)
    assert reading_client(instance).headers == {"Authorization": "Bearer to-read"}
    assert operator_client(instance, None).headers == {"Authorization": "Bearer to-operate"}


def test_a_command_warns_of_an_edit_and_refuses_an_unknown_region() -> None:
    FILE.write_text(f"cfa: {{port: {free_port()}}}")
    config = load(None)
    with lock_state_dir(config.state_dir, ""):
        start(config)
        later = FILE.stat().st_mtime + 3600
        os.utime(FILE, (later, later))
        assert "using the settings that are running" in CliRunner().invoke(app, "incidents").stderr
        assert "No region 'moon'" in CliRunner().invoke(app, "incidents --region moon").stderr


def test_each_region_of_the_demo_has_its_own_settings() -> None:
    FILE.write_text("cluster: {region: east, regions: [east, west]}")
    east, west = region_configs(load(None)).values()
    with lock_state_dir(east.state_dir, ""), lock_state_dir(west.state_dir, ""):
        start(east)
        start(west)
        FILE.write_text("half: [edited")
        assert load_region_configs(None)["west"].cfa.data_dir == west.state_dir.resolve() / "cfa"
