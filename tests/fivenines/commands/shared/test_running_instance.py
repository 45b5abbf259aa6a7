"""Commands use the settings of the instance that runs, whatever its file says by now."""

from pathlib import Path

import pytest

from fivenines.commands.shared.options import load_effective_config, load_region_configs
from fivenines.config import load
from fivenines.config.regions import region_configs
from fivenines.embedded.preflight import lock_state_dir
from fivenines.embedded.resolved import save
from fivenines.embedded.wiring import resolve_monitoring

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


def test_each_region_of_the_demo_has_its_own_settings() -> None:
    FILE.write_text("cluster: {region: east, regions: [east, west]}")
    east, west = region_configs(load(None)).values()
    with lock_state_dir(east.state_dir, ""), lock_state_dir(west.state_dir, ""):
        start(east)
        start(west)
        FILE.write_text("half: [edited")
        assert load_region_configs(None)["west"].cfa.data_dir == west.state_dir.resolve() / "cfa"
