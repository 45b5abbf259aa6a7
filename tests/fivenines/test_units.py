"""Whatever one systemd unit has, all have, apart from the differences that are named here."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.dashboards.peers import program

FOLDER = Path(__file__).resolve().parents[2] / "deploy/systemd"
OWN_SETTINGS = {"Description", "Documentation", "ExecStart", "RestartSec"}
# A joined canary has no configuration file, and shares no state with another unit.
JOINED_SETTINGS = {
    "DynamicUser",
    "User",
    "Group",
    "EnvironmentFile",
    "ExecReload",
    "WorkingDirectory",
    "StateDirectory",
}
TAKE_BACKUPS = {"fivenines", "fivenines-collector"}

pytestmark = pytest.mark.parametrize("unit", sorted(FOLDER.iterdir()), ids=lambda path: path.stem)


def settings(unit: Path) -> set[tuple[str, str]]:
    return set(re.findall(r"^(\w+)=(.*)$", unit.read_text(), re.MULTILINE))


def test_a_unit_has_the_same_settings_as_that_of_one_machine(unit: Path) -> None:
    expected = set()
    if unit.stem == "fivenines-join":
        expected |= JOINED_SETTINGS
    if unit.stem not in TAKE_BACKUPS:
        expected.add("ReadWritePaths")
    differing = {name for name, _ in settings(unit) ^ settings(FOLDER / "fivenines.service")}
    assert differing - OWN_SETTINGS == expected


def test_a_unit_has_variables_and_a_watchdog(unit: Path) -> None:
    assert settings(unit) >= {("Type", "notify"), ("WatchdogSec", "3min"), ("Restart", "always")}
    assert "EnvironmentFile" in dict(settings(unit))


@pytest.mark.peer("systemd-analyze")
def test_systemd_finds_the_unit_well_formed(unit: Path, tmp_path: Path) -> None:
    copy = tmp_path / unit.name.replace("@.", "@az1.")
    copy.write_text(unit.read_text().replace("/opt/fivenines/.venv", sys.prefix))
    command = [program("systemd-analyze"), "verify", str(copy)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert [line for line in done.stderr.splitlines() if copy.name in line] == []
