"""docs/guide/deploy.md, carried out: two machines run a fresh copy of deploy/, one is cut off, and the other pages.

A machine is a network and mount namespace with its own /etc, /opt/fivenines and /var. A third has the switch, the service and
the webhook. None has a way out.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.test_reload import until

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(ci=True)]
ROOT = Path(__file__).resolve().parents[2]
ADDRESSES = {"north": "192.0.2.1", "south": "192.0.2.2", "world": "192.0.2.3"}

STAND_INS = r"""
make() { ln -sfn "$VENV" .venv; }
systemctl() {  # runs the unit's own command line as the unit's user
    for unit in "$@"; do
        [[ $unit == fivenines-* ]] || continue
        value() { sed -n "s/%i/${unit#*@}/; s/^$1=//p" "/etc/systemd/system/${unit/@*/@}.service"; }
        as="env -C $(value WorkingDirectory) setpriv --reuid $(value User) --regid $(value Group) --clear-groups"
        install -d -o "$(value User)" -m "$(value StateDirectoryMode)" "/var/lib/$(value StateDirectory)"
        # The checkout under test may be in a private folder.
        $as test -r "$VENV/pyvenv.cfg" || as+=" --inh-caps +dac_read_search --ambient-caps +dac_read_search"
        case $1 in
            enable) $as $(value ExecStart) > "$OWN/$unit.log" 2>&1 & echo $! > "$OWN/$unit.pid" ;;
            reload) MAINPID=$(cat "$OWN/$unit.pid") $as sh -c "$(value ExecReload)" ;;
        esac
    done
}
"""
OWN_DISK = """
mkdir layers; mount -t tmpfs tmpfs layers
for folder in etc opt var; do
    mkdir layers/$folder layers/$folder.work
    mount -t overlay overlay -o lowerdir=/$folder,upperdir=$OWN/layers/$folder,workdir=$OWN/layers/$folder.work /$folder
done
"""
WORLD = """
import http.server, json, os

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(500 if self.command == "GET" and os.path.exists("broken") else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        os.write(1, json.dumps(body | {"from": self.client_address[0]}).encode() + b"\\n")
        self.do_GET()

http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()
"""


class Machine:
    """``pid`` holds its namespaces; ``folder`` has its logs."""

    def __init__(self, folder: Path, pid: int) -> None:
        self.folder, self.name, self.pid = folder, folder.name, pid

    def run(self, script: str) -> str:
        """What the script prints there; each of its commands must succeed."""
        environment = {"PATH": os.environ["PATH"], "VENV": sys.prefix, "OWN": str(self.folder)}
        command = ["nsenter", f"--target={self.pid}", "--net", "--mount", "bash", "-ec", f"cd $OWN{STAND_INS}{script}"]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=180, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


@contextmanager
def machine(folder: Path) -> Iterator[Machine]:
    folder.mkdir()
    can = "ip link set lo up; ip link add name switch type bridge; echo made; exec cat"
    command = ["unshare", "--net", "--mount", "sh", "-ec", OWN_DISK + can]
    environment = os.environ | {"OWN": str(folder)}
    with subprocess.Popen(
        command, cwd=folder, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as holder:
        assert holder.stdout is not None
        if holder.stdout.readline() != b"made\n":
            pytest.skip("namespaces cannot be made here")
        try:
            yield Machine(folder, holder.pid)
        finally:
            for pid in (int(file.read_text()) for file in folder.glob("*.pid")):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


def blocks(heading: str) -> list[str]:
    """The commands of one section of the page."""
    section = (ROOT / "docs" / "guide" / "deploy.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)


def connect(world: Machine, pair: list[Machine]) -> None:
    (world.folder / "world.py").write_text(WORLD)
    hosts = "".join(f"{address} {name}.bakery.test\n" for name, address in ADDRESSES.items())
    for one in (world, *pair):
        one.run(f"rm -f /etc/hosts; echo '127.0.0.1 localhost\n{hosts}' > /etc/hosts; chmod 644 /etc/hosts")
    world.run(f"ip address add {ADDRESSES['world']}/24 dev switch; ip link set switch up")
    world.run("$VENV/bin/python world.py > posts 2> requests & echo $! > world.pid")
    for one in pair:
        world.run(f"ip link add name {one.name} master switch up type veth peer name eth0 netns {one.pid}")
        one.run(f"ip address add {ADDRESSES[one.name]}/24 dev eth0; ip link set eth0 up")


@pytest.mark.skipif(shutil.which("unshare") is None, reason="needs Linux namespaces")
def test_when_the_active_machine_is_cut_off_the_page_comes_from_the_other(tmp_path: Path) -> None:
    file = (
        shutil.copytree(ROOT / "deploy", tmp_path / "deploy", ignore=shutil.ignore_patterns("secrets"))
        / "two-machines.yaml"
    )
    subprocess.run(["bash", "-ec", blocks("Secrets")[0]], cwd=tmp_path, check=True)
    file.write_text(
        re.sub(r"https://\w+\.example", "http://world.bakery.test", file.read_text()).replace("shop:", "till:")
    )
    install, names, start, status, reload = blocks("Two machines with systemd")
    names = names.replace("one.example.org", "north.bakery.test").replace("two.example.org", "south.bakery.test")
    shells = {"north": install + names, "south": install + names.replace("# on the second machine:", ";")}
    with ExitStack() as stack, ThreadPoolExecutor() as both:
        *pair, world = (stack.enter_context(machine(tmp_path / name)) for name in ADDRESSES)
        connect(world, pair)
        copy = "install -d /opt/fivenines; cp -a ../deploy /opt/fivenines\n"
        list(both.map(lambda one: one.run(copy + shells[one.name] + start), pair))

        def leading() -> list[Machine]:
            return [one for one in pair if "judging on" in (one.folder / "fivenines-cfa.log").read_text()]

        def pages() -> list[dict[str, Any]]:
            posts = map(json.loads, (world.folder / "posts").read_text().split("\n")[:-1])
            return [post for post in posts if post["notify"] == "trigger"]

        until(leading)
        (active,) = leading()
        (standby,) = set(pair) - {active}
        until(lambda: "till" in active.run(f"{install}{status.strip()} || true"))
        assert "standby" in standby.run(f"{install}{status.strip()} 2>&1 || true")
        change = "sed -i 's/^cfa:/&\\n  false_pages_per_year: 2/' /etc/fivenines/fivenines.yaml\n"
        assert "cfa: reloaded cfa.false_pages_per_year" in standby.run(shells[standby.name] + change + reload)
        assert pages() == []

        world.run(f"ip link set {active.name} nomaster; touch broken")
        began = time.monotonic()
        until(pages)
        (page,) = pages()
        print(f"\n{time.monotonic() - began:.1f} s from the cut to the page: {page['incident']['summary']}")
        assert page["from"] == ADDRESSES[standby.name]
        assert "till" in page["incident"]["summary"]
        assert page["incident"]["reasons"].keys() == {"unexpected_status"}
