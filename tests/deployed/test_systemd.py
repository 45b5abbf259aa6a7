"""The manual's commands for one machine, a joined canary and a pair work under a real systemd, each in a new shell."""

import json
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.deployed.systemd_hosts import CONFIG, Host, hosts
from tests.deployed.systemd_packages import old_file
from tests.end_to_end.machines import Machine, blocks, blocks_in, posts, triggers
from tests.end_to_end.reload_support import until

pytestmark = pytest.mark.proof(part="installations")

GUIDE = "guide/operating.md"
BACKUPS = "Backups and a dead-man's switch"
PAIR = "reference/components.md"
TWO_MACHINES = "Two machines with systemd"
PAIR_BACKUPS = "Back up and restore a pair"
VARIABLES = "/etc/fivenines/fivenines.env"
HOOK = "HOOK=http://hooks.example/pages"
USE_HOOK = f"sed -i 's,http://hooks.example/pages,${{HOOK}},' {CONFIG}"
USE_HTTP = r"sed -i -E 's,https://(shop|hooks)\.,http://\1.,' "
SHOW_PROCESS = "systemctl show --property=MainPID fivenines"
HAS_SCHEDULED_BACKUP = "ls /var/backups/fivenines/fivenines-*Z.tar.gz"


def on_each(machines: list[Host], step: Callable[[Host], object]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(step, machines))


def cause_a_page(world: Machine) -> dict[str, Any]:
    world.run("touch broken")
    until(lambda: triggers(world, "page"))
    (page,) = triggers(world, "page")
    assert "shop" in page["incident"]["summary"]
    return page


def open_an_acknowledged_incident(world: Machine, host: Host) -> str:
    incident: str = cause_a_page(world)["incident"]["id"]
    host.run(f"/opt/fivenines/.venv/bin/fivenines incidents ack {incident} --config {CONFIG}")
    return incident


def assert_it_ends_without_another_page(world: Machine, host: Host, incident: str) -> None:
    shown = json.loads(host.attempt(f"fivenines incidents show {incident} --json --config {CONFIG}").stdout)
    assert shown["state"] == "open"
    assert shown["acknowledged_at"]
    world.run("rm broken")
    until(
        lambda: any(post["status"] == "resolved" and post["incident"]["id"] == incident for post in posts(world)), 240
    )
    assert len(triggers(world, "page")) == 1


def add_silence(host: Host, comment: str) -> None:
    host.fivenines(f"silence add --scope service=shop --severity watch --for 1h --comment {comment}")


def set_up_pair(pair: list[Host], commands: str) -> None:
    """Give both machines the same secrets, and run the commands with each machine's names."""
    one, two = pair
    one.run("cd /opt/fivenines\n" + blocks(PAIR, "Secrets")[0] + USE_HTTP + "deploy/two-machines.yaml")
    files = one.run("tar -cz -C /opt/fivenines/deploy secrets two-machines.yaml | base64 -w0")
    two.run(f"echo {files} | base64 -d | tar -xz -C /opt/fivenines/deploy")
    one.run(commands)
    two.run(commands.replace("# on the second machine:", ";"))


def active_and_standby(world: Machine, pair: list[Host]) -> tuple[Host, Host]:
    token = pair[0].run("cat /etc/fivenines/secrets/read_token").strip()
    curl = f"sleep 0.2; curl -s -m 5 -o /dev/null -w '%{{http_code}}' --oauth2-bearer {token}"
    by_status: dict[str, Host] = {}

    def has_both_roles() -> bool:
        by_status.clear()
        by_status.update({world.run(f"{curl} {host.address}:8082/ready || true"): host for host in pair})
        return by_status.keys() == {"200", "503"}

    until(has_both_roles, seconds=240)
    return by_status["200"], by_status["503"]


def test_a_centre_and_a_canary_from_the_wheel_recover_from_a_freeze_page_and_restore(tmp_path: Path) -> None:
    set_up, start = blocks(GUIDE, "Start at boot")
    back_up, restore = blocks(GUIDE, BACKUPS)
    add_location, join = blocks("guide/locations.md", "systemd")
    with hosts(tmp_path, "mon", "az1") as (world, [centre, canary]):
        on_each([centre, canary], Host.shorten_watchdogs)
        on_each([centre, canary], Host.install_wheel)
        centre.run(set_up + USE_HTTP + CONFIG)
        centre.run(USE_HOOK)
        centre.append(VARIABLES, HOOK)
        assert "shop" in centre.run(start)

        centre.append(CONFIG, blocks(GUIDE, BACKUPS, "yaml")[0].replace("https://", "http://"))
        centre.run("systemctl reload fivenines")
        (token,) = re.findall(r"--token (\S+)", centre.run(add_location))
        canary.run(join.replace("=TOKEN", f"={token}"))
        until(lambda: canary.address in world.read("requests"))
        until(lambda: "/alive" in world.read("requests"))
        centre.wait_for(HAS_SCHEDULED_BACKUP)

        centre.freeze("fivenines")
        canary.freeze("fivenines-join")
        centre.wait_for_watchdog("fivenines")
        canary.wait_for_watchdog("fivenines-join")
        assert "most recent call first" in canary.run("journalctl --unit fivenines-join")
        cause_a_page(world)

        add_silence(centre, "saved")
        centre.run(back_up)
        add_silence(centre, "later")
        centre.append(CONFIG, "# edited")
        assert "Restored" in centre.run(restore)
        silences = centre.fivenines("silence list --json")
        assert "saved" in silences
        assert "later" not in silences
        assert "# edited" in centre.run(f"cat {CONFIG}")

        centre.append(CONFIG, "no_such_setting: 1")
        assert centre.attempt("systemctl reload fivenines").returncode != 0
        centre.run("systemctl is-active fivenines")


def test_an_upgrade_keeps_an_open_incident(tmp_path: Path) -> None:
    set_up, start = blocks_in(old_file(f"docs/{GUIDE}"), "Start at boot")
    with hosts(tmp_path, "mon") as (world, [centre]):
        centre.install_last_release()
        centre.run(set_up + USE_HTTP + CONFIG)
        centre.run(start)
        incident = open_an_acknowledged_incident(world, centre)

        centre.install_checkout()
        old_process = centre.run(SHOW_PROCESS)
        centre.run(blocks(GUIDE, "Upgrade")[0])
        assert centre.run(SHOW_PROCESS) != old_process
        centre.fivenines("health")
        assert_it_ends_without_another_page(world, centre, incident)


def test_a_pair_reads_its_variables_backs_up_restores_and_recovers_from_a_freeze(tmp_path: Path) -> None:
    set_up, start, status, reload = blocks(PAIR, TWO_MACHINES)
    back_up, restore = blocks(PAIR, PAIR_BACKUPS)
    enable_gateway, add_location = blocks("guide/locations.md", "A pair of centres")
    with hosts(tmp_path, "one", "two") as (world, pair):
        on_each(pair, Host.shorten_watchdogs)
        on_each(pair, Host.install_wheel)
        set_up_pair(pair, set_up + USE_HOOK)
        assert pair[0].attempt("systemctl start fivenines-cfa").returncode != 0
        on_each(pair, lambda host: host.append(VARIABLES, HOOK))
        on_each(pair, lambda host: host.run(start + enable_gateway))
        active, standby = active_and_standby(world, pair)
        assert "shop" in active.attempt(status).stdout

        standby.run("chown root /var/backups/fivenines")
        on_each(pair, lambda host: host.append(CONFIG, blocks(PAIR, PAIR_BACKUPS, "yaml")[0]))
        on_each(pair, lambda host: host.run(reload))
        active.wait_for(HAS_SCHEDULED_BACKUP)
        until(lambda: "no backup to" in str(triggers(world, "ticket")))
        standby.run("chown fivenines /var/backups/fivenines")

        on_each(pair, lambda host: host.run(back_up))
        add_silence(active, "later")
        standby.append(CONFIG, "# edited")
        assert "Restored" in standby.run(restore)

        active, standby = active_and_standby(world, pair)
        units = re.findall(r"\S+\.service", active.run("systemctl list-units --state=active 'fivenines-*'"))
        assert len(units) == 5
        for unit in units:
            active.freeze(unit)
        assert cause_a_page(world)["from"] == standby.address
        assert "later" in standby.fivenines("silence list --json")
        for unit in units:
            active.wait_for_watchdog(unit)
        on_each(pair, lambda host: host.fivenines("health"))
        assert "--token" in active.run(add_location)

        # The restored machine has since taken a scheduled backup, which is newer than the silence.
        on_each(pair, lambda host: host.run("rm -f /var/backups/fivenines/fivenines-*Z.tar.gz"))
        for command in restore.splitlines():
            on_each(pair, partial(Host.run, script=command))
        active, standby = active_and_standby(world, pair)
        assert "later" not in active.fivenines("silence list --json")


def test_an_upgrade_of_a_pair_keeps_an_open_incident(tmp_path: Path) -> None:
    set_up, start, *_ = blocks_in(old_file(f"docs/{PAIR}"), TWO_MACHINES)
    with hosts(tmp_path, "one", "two") as (world, pair):
        on_each(pair, Host.install_last_release)
        set_up_pair(pair, set_up)
        on_each(pair, lambda host: host.run(start))
        active, standby = active_and_standby(world, pair)
        incident = open_an_acknowledged_incident(world, active)

        for host in (standby, active):
            host.install_checkout()
            host.run(blocks(PAIR, "Upgrade a pair")[0])
            host.fivenines("health")
        active, _standby = active_and_standby(world, pair)
        assert_it_ends_without_another_page(world, active, incident)
