"""Two machines run a fresh copy of deploy/ as the manual says; one is cut off, and the other pages."""

import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.end_to_end.machines import Machine, blocks, copy_deploy, network, triggers
from tests.end_to_end.reload_support import until

pytestmark = pytest.mark.end_to_end
PAGE = "reference/components.md"
SET_UP, START, STATUS, RELOAD = blocks(PAGE, "Two machines with systemd")
SET_UPS = {"one": SET_UP, "two": SET_UP.replace("# on the second machine:", ";")}
INSTALL = """
install -d /opt/fivenines
cp -a ../deploy /opt/fivenines
ln -s "$VENV" /opt/fivenines/.venv
install -D -t /etc/systemd/system ../deploy/systemd/*.service
"""


def start_pair(folder: Path, pair: list[Machine]) -> tuple[Machine, Machine]:
    """Return the active machine and the standby."""
    copy_deploy(folder)
    subprocess.run(["bash", "-ec", blocks(PAGE, "Secrets")[0]], cwd=folder, check=True)
    with ThreadPoolExecutor() as both:
        list(both.map(lambda one: one.run(INSTALL + SET_UPS[one.name] + START), pair))

    def leading() -> list[Machine]:
        return [one for one in pair if "alarm engine listens on" in one.read("fivenines-cfa.log")]

    until(leading, seconds=240)  # eight processes start, and then the collectors grant no lease for 15 seconds
    (active,) = leading()
    (standby,) = set(pair) - {active}
    until(lambda: "shop" in active.run(f"{STATUS.strip()} || true"))
    return active, standby


@pytest.mark.proof(part="deployments", ci=True)
def test_when_the_active_machine_is_cut_off_the_page_comes_from_the_other(tmp_path: Path) -> None:
    with network(tmp_path, "one", "two") as (world, *pair):
        active, standby = start_pair(tmp_path, pair)
        assert "standby" in standby.run(f"{STATUS.strip()} 2>&1 || true")
        change = "sed -i 's/^cfa:/&\\n  false_pages_per_year: 2/' /etc/fivenines/fivenines.yaml\n"
        assert "cfa: reloaded cfa.false_pages_per_year" in standby.run(change + RELOAD)
        assert triggers(world, "page") + triggers(world, "ticket") == []

        world.run(f"ip link set {active.name} nomaster; touch broken")
        began = time.monotonic()
        until(lambda: triggers(world, "page"))
        (page,) = triggers(world, "page")
        print(f"\n{time.monotonic() - began:.1f} s from the cut to the page: {page['incident']['summary']}")
        assert page["from"] == standby.address
        assert "shop" in page["incident"]["summary"]
        assert page["incident"]["reasons"].keys() == {"unexpected_status"}


@pytest.mark.proof(part="deployments")
def test_a_joined_canary_reports_to_the_other_machine_when_its_own_is_cut_off(tmp_path: Path) -> None:
    enable, add = blocks("guide/locations.md", "A pair of centres")
    with network(tmp_path, "one", "two", "az1") as (world, *pair, az1):
        active, standby = start_pair(tmp_path, pair)
        for one in pair:
            # Only the joined canary probes the service, so a page proves that its results arrive.
            one.run("sed -i -E 's|^  shop: (\\S+)|  shop: {url: \"\\1\", from: az1}|' /etc/fivenines/fivenines.yaml")
            one.run(RELOAD + enable)
        until(lambda: all(one.run("ss -Hlnt sport = 8443") for one in pair))
        az1.start("join", re.findall(r"fivenines join .*", active.run(add))[0])
        until(lambda: az1.address in world.read("requests"))
        until(lambda: az1.run(f"grep -rl {standby.name}.example.org .fivenines || true"))

        world.run(f"ip link set {active.name} nomaster; touch broken")
        until(lambda: triggers(world, "page"))
        (page,) = triggers(world, "page")
        assert page["from"] == standby.address
        assert page["incident"]["affected"][0]["locations"] == ["az1"]
