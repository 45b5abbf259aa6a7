"""The examples of docs/guide/operating.md run as they are printed."""

import json
import shlex
from itertools import pairwise
from pathlib import Path

import pytest

from tests.end_to_end.containers import ENTRYPOINT, INSTALL, mount, start_container
from tests.end_to_end.machines import blocks, copy_deploy, network
from tests.end_to_end.reload_support import until

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]
PAGE = "guide/operating.md"
BACKUPS = "Backups and a dead-man's switch"


def test_the_unit_starts_reloads_restores_and_upgrades(tmp_path: Path) -> None:
    copy_deploy(tmp_path)
    install = INSTALL + blocks("reference/deploy.md", "Install for systemd")[0]
    settings = blocks(PAGE, BACKUPS, "yaml")[0].replace("https://", "http://")
    with network(tmp_path, "mon") as (world, monitor):
        assert "shop" in monitor.run(install + blocks(PAGE, "Start at boot")[0])
        change = f"echo {shlex.quote(settings)} >> /etc/fivenines/fivenines.yaml\n"
        assert "reloaded" in monitor.run(change + "systemctl reload fivenines")
        until(lambda: "/alive" in world.read("requests"))
        until(lambda: monitor.run("find /var/backups/fivenines -name 'fivenines-*Z.tar.gz'"))

        backup, restore = blocks(PAGE, BACKUPS)[0].split("\n", 1)
        silence = "runuser -u fivenines -- fivenines silence {} --config /etc/fivenines/fivenines.yaml\n"
        monitor.run(silence.format("add --scope service=shop --for 1h --comment saved") + backup)
        monitor.run(silence.format("add --scope service=shop --for 2h --comment later") + restore)
        monitor.run("cd /etc/fivenines; echo BEAT=alive > fivenines.env; sed -i 's,/alive,/${BEAT},' fivenines.yaml")
        monitor.run("cd /opt/fivenines\n" + blocks(PAGE, "Upgrade")[0])
        silences = monitor.run(silence.format("list --json"))
        assert "saved" in silences
        assert "later" not in silences


def test_the_container_has_a_reachable_console_and_keeps_its_state_in_the_volume(tmp_path: Path) -> None:
    copy_deploy(tmp_path)
    with network(tmp_path, "container") as (world, container):
        printed = world.run('cd ..; docker() { printf "%s\\n" "$@"; }\n' + blocks(PAGE, "In a container")[0])
        *options, image, command, flag = printed.splitlines()
        values = list(pairwise(options))
        for source, target, *mode in (value.split(":") for option, value in values if option == "--volume"):
            mount(container, tmp_path / source, target, mode == ["ro"])
        inside = start_container(container, [*ENTRYPOINT, command, flag], {}, dict(values)["--workdir"])
        console = f"container:{dict(values)['--publish'].rpartition(':')[2]}"
        until(lambda: world.run(f"curl -sf {console}/api/health || true"))
        assert json.loads(world.run(f"curl -sf {console}/healthz")) == {"serving": True}
        assert "shop" in container.run(f"{inside} {image} status")
        assert (tmp_path / "fivenines/collector/ledger.db").exists()
