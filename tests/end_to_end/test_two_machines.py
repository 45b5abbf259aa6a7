"""Two machines run a fresh copy of deploy/ as the manual says; one is cut off or upgraded, and the other pages."""

import json
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.machines import ROOT, Machine, blocks, copy_deploy, network, posts, triggers
from tests.end_to_end.reload_support import until

pytestmark = pytest.mark.end_to_end
PAGE = "reference/components.md"
SET_UP, START, STATUS, RELOAD = blocks(PAGE, "Two machines with systemd")
SET_UPS = {"one": SET_UP, "two": SET_UP.replace("# on the second machine:", ";")}
CONFIG = "--config /etc/fivenines/fivenines.yaml"
INSTALL = """
install -d /opt/fivenines
cp -a ../deploy /opt/fivenines
ln -s "$VENV" /opt/fivenines/.venv
install -D -t /etc/systemd/system ../deploy/systemd/*.service
"""


def start_pair(folder: Path, pair: list[Machine]) -> tuple[Machine, Machine]:
    """Return the active machine and the standby."""
    copy_deploy(folder, pair[0].source)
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


def show_incident(machine: Machine, incident: str) -> dict[str, Any]:
    """Return an incident as the machine's own engine has it, once that is the active one."""
    until(lambda: "alarm engine listens on" in machine.read("fivenines-cfa.log"))
    show = f"fivenines incidents show {incident} --json {CONFIG} || true"
    until(lambda: machine.run(show))
    return dict(json.loads(machine.run(show)))


def wait_until_copied(standby: Machine, text: str) -> None:
    """Wait until the standby's database has a text."""
    until(lambda: standby.run(f"grep -ls '{text}' /var/lib/fivenines/cfa/cfa.sqlite* || true"))


@pytest.mark.proof(part="deployments")
def test_a_pair_is_upgraded_from_the_last_release_during_an_outage(tmp_path: Path, last_release: Path) -> None:
    """The standby copies from an engine of the last release, and takes over with that copy. Later it hands back."""
    (upgrade,) = blocks(PAGE, "Upgrade a pair")
    with network(tmp_path, "one", "two") as (world, *pair):
        for one in pair:
            one.source = last_release
        first, second = start_pair(tmp_path, pair)
        world.run("touch broken")
        until(lambda: triggers(world, "page"))
        incident = triggers(world, "page")[0]["incident"]["id"]
        first.run(f"fivenines incidents ack {incident} --by ann {CONFIG}")

        second.source = ROOT
        second.run(upgrade)
        first.run(f"fivenines incidents note {incident} 'written by the old engine' --by ann {CONFIG}")
        wait_until_copied(second, "written by the old engine")

        first.source = ROOT
        first.run("systemctl stop fivenines-cfa")  # a quick restart could keep the lease
        after_takeover = show_incident(second, incident)
        first.run(upgrade)
        second.run(f"fivenines incidents note {incident} 'written by the new engine' --by ann {CONFIG}")
        wait_until_copied(first, "written by the new engine")
        second.run("systemctl stop fivenines-cfa")
        after_return = show_incident(first, incident)

        for shown in (after_takeover, after_return):
            assert (shown["state"], shown["acknowledged_by"]) == ("open", "ann")
            assert "written by the old engine" in json.dumps(shown)
        assert "written by the new engine" in json.dumps(after_return)
        assert [post for post in posts(world) if post["notify"] == "resolve"] == []
        world.run("rm broken")
        until(lambda: any(post["notify"] == "resolve" for post in posts(world)), seconds=240)
        assert {post["incident"]["id"] for post in posts(world) if post["notify"] == "resolve"} == {incident}
        assert len(triggers(world, "page")) == 1
        assert {post["incident"]["scope"].get("trouble") for post in posts(world)} & {
            "state_lost",
            "data_damaged",
        } == set()
