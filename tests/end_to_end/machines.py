"""Machines for tests of the deployment pages.

A machine is a network, mount and host-name namespace with its own /etc, /opt and /var. One of them, the world, has the switch,
the monitored service and the webhook. None has a way out.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.reload_support import until

ROOT = Path(__file__).resolve().parents[2]
DOMAIN = "example.org"

STAND_INS = r"""
as_user() {
    local as="setpriv --reuid $1 --regid $2 --clear-groups"
    # The checkout under test, or the Python to which it links, may be in a private folder.
    $as test -r "$VENV/bin/python" || as+=" --inh-caps +dac_read_search --ambient-caps +dac_read_search"
    echo "$as"
}
runuser() { $(as_user $2 $(id -g $2)) "${@:4}"; }
systemd-run() { runuser -u ${2#--uid=} -- env $(cat ${4#EnvironmentFile=-} 2> /dev/null || true) "${@:5}"; }
end_process() {  # by the file with its id, if there is one
    [ -e "$1" ] || return 0
    kill $(cat "$1")
    while grep -qs '^State:.[^Z]' /proc/$(cat "$1")/status; do sleep 0.1; done
    rm "$1"
}
systemctl() {  # runs the unit's own command line as the unit's user; tests/deployed has a real systemd
    units=${*:2}
    if [ "$1" = enable ]; then
        echo $units >> "$OWN/enabled"
        [ "$2" = --now ] || return 0
    fi
    [[ $units != *'fivenines-*' ]] || units=$(cat "$OWN/enabled")
    for unit in $units; do
        [[ $unit == fivenines* ]] || continue
        value() { sed -n "s/%i/${unit#*@}/; s/^$1=//p" "/etc/systemd/system/${unit/@*/@}.service"; }
        user=$(value User)
        as="env -C $(value WorkingDirectory) $(value EnvironmentFile | sed s/^-// | xargs -r cat 2> /dev/null || true) $(as_user $user $(id -g $user))"
        install -d -o $user -m "$(value StateDirectoryMode)" "/var/lib/$(value StateDirectory)"
        case $1 in
            stop | restart) end_process "$OWN/$unit.pid" ;;&
            enable | start | restart) $as $(value ExecStart) > "$OWN/$unit.log" 2>&1 & echo $! > "$OWN/$unit.pid" ;;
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
import http.server, json, os, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(500 if self.command == "GET" and os.path.exists("broken") else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        if body := self.rfile.read(int(self.headers.get("Content-Length", 0))):  # a heartbeat has none
            os.write(1, json.dumps(json.loads(body) | {"from": self.client_address[0]}).encode() + b"\\n")
        self.do_GET()

http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
"""


class Machine:
    """``pid`` holds its namespaces; ``folder`` has its logs; ``source`` is the fivenines that its next commands run."""

    def __init__(self, folder: Path, pid: int) -> None:
        self.folder, self.name, self.pid = folder, folder.name, pid
        self.address = ""
        self.source = ROOT

    def run(self, script: str) -> str:
        """Run a script there, and return its output. Each of its commands must succeed."""
        path = f"{sys.prefix}/bin:{os.environ['PATH']}"
        environment = {"PATH": path, "PYTHONPATH": str(self.source), "VENV": sys.prefix, "OWN": str(self.folder)}
        enter = ["nsenter", f"--target={self.pid}", "--net", "--mount", "--uts"]
        command = [*enter, "bash", "-ec", f"cd $OWN{STAND_INS}{script}"]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=180, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start(self, name: str, script: str) -> None:
        """Run a script in the background. Its last line becomes the process, which logs to ``name``.log."""
        before, _, last = script.strip().rpartition("\n")
        self.run(f"({before}\nexec {last}) < /dev/null >> {name}.log 2>&1 & echo $! > {name}.pid")

    def is_running(self, name: str) -> bool:
        """Return whether a started process is still there."""
        try:
            status = Path("/proc", self.read(f"{name}.pid").strip(), "status").read_text()
        except FileNotFoundError, ProcessLookupError:
            return False
        return "(zombie)" not in status

    def stop(self, name: str) -> None:
        """Send SIGTERM to a started process, and wait for its exit."""
        self.run(f"kill $(cat {name}.pid)")
        until(lambda: not self.is_running(name))
        (self.folder / f"{name}.pid").unlink()

    def read(self, name: str) -> str:
        """Return the text of a file in the machine's folder."""
        return (self.folder / name).read_text()


@contextmanager
def machine(folder: Path) -> Iterator[Machine]:
    if shutil.which("unshare") is None:
        pytest.skip("needs Linux namespaces")
    folder.mkdir()
    # A bridge without a hardware address of its own borrows that of a port. Cutting off that port's machine would
    # change it, and the other machines would lose the world for some seconds too.
    can = "ip link set lo up; ip link add name switch address 02:00:00:00:00:01 type bridge; echo made; exec cat"
    command = ["unshare", "--net", "--mount", "--uts", "sh", "-ec", OWN_DISK + can]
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


@contextmanager
def network(folder: Path, *names: str) -> Iterator[list[Machine]]:
    """Yield the world and the named machines, on one switch.

    Each is NAME and NAME.example.org. The world is also shop.example and hooks.example; it serves port 80, fails while it has
    a file ``broken``, and records what is posted.
    """
    with ExitStack() as stack:
        world, *others = machines = [stack.enter_context(machine(folder / name)) for name in ("world", *names)]
        hosts = "127.0.0.1 localhost\n192.0.2.1 shop.example hooks.example\n"
        for number, one in enumerate(machines, 1):
            one.address = f"192.0.2.{number}"
            hosts += f"{one.address} {one.name}.{DOMAIN} {one.name}\n"
        for one in machines:
            one.run(
                f"hostname {one.name}.{DOMAIN}; rm -f /etc/hosts; echo '{hosts}' > /etc/hosts; chmod 644 /etc/hosts"
            )
        world.run(f"ip address add {world.address}/24 dev switch; ip link set switch up")
        (world.folder / "world.py").write_text(WORLD)
        world.run("python world.py 80 > posts 2> requests & echo $! > world.pid")
        for one in others:
            world.run(f"ip link add name {one.name} master switch up type veth peer name eth0 netns {one.pid}")
            one.run(f"ip address add {one.address}/24 dev eth0; ip link set eth0 up")
        yield machines


def posts(world: Machine) -> list[dict[str, Any]]:
    """Return the notifications that the webhook has received."""
    return [json.loads(line) for line in world.read("posts").split("\n")[:-1]]


def triggers(world: Machine, severity: str) -> list[dict[str, Any]]:
    """Return the webhook's notifications that announced an incident."""
    wanted = {"page": "trigger", "ticket": "ticket"}[severity]
    return [post for post in posts(world) if post["notify"] == wanted and post["status"] == "firing"]


def blocks(page: str, heading: str, language: str = "sh") -> list[str]:
    """Return the code blocks of one section of a page in docs/."""
    return blocks_in((ROOT / "docs" / page).read_text(), heading, language)


def blocks_in(text: str, heading: str, language: str = "sh") -> list[str]:
    """Return the code blocks of one section of a page's text."""
    section = text.split(f"\n## {heading}\n")[1].split("\n## ", maxsplit=1)[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


def copy_deploy(folder: Path, source: Path = ROOT) -> Path:
    """Copy deploy/ into a folder, with the examples' service and webhook on plain HTTP."""
    copy = shutil.copytree(source / "deploy", folder / "deploy", ignore=shutil.ignore_patterns("secrets"))
    for file in filter(Path.is_file, copy.rglob("*.yaml")):
        file.write_text(re.sub(r"https://(shop|hooks)\.example", r"http://\1.example", file.read_text()))
    return copy
