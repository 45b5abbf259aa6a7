"""Machines that boot a real systemd under systemd-nspawn, on the closed network of ``tests.end_to_end.machines``."""

import os
import shlex
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.dashboards.peers import missing, program
from tests.deployed.systemd_packages import NEW_SHELL, debian_with_dependencies, old_file, pack
from tests.end_to_end.machines import DOMAIN, Machine, blocks, blocks_in, network
from tests.end_to_end.reload_support import until

TIMEOUT_SECONDS = 300
CONFIG = "/etc/fivenines/fivenines.yaml"
WITH_MAKE, WITH_PIP, INSTALL_UNITS = blocks("reference/systemd.md", "Install")
# Each systemd needs a control group of its own, of version 2. The mounts are private to this script.
BOOT = """
mount -t tmpfs tmpfs /run
mkdir /run/upper /run/work /run/root
mount -t overlay overlay -o "lowerdir=$DEBIAN,upperdir=/run/upper,workdir=/run/work" /run/root
cp "$HOSTS" /run/root/etc/hosts
echo "$NAME" > /run/root/etc/hostname
[ "$(stat -f -c %T /sys/fs/cgroup)" = cgroup2fs ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup
group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/fivenines-proof-$$
mkdir "$group"
trap 'find "$group" -depth -type d -delete' EXIT
(
    echo 0 > "$group/cgroup.procs"
    exec systemd-nspawn --quiet --boot --directory=/run/root --bind-ro="$PACKAGES:/mnt" \\
        --register=no --keep-unit --console=passive --link-journal=no --resolv-conf=delete systemd.show_status=error
)
"""


class Host:
    """A booted machine. ``pid`` is its systemd, and /mnt holds what ``systemd_packages.pack`` writes."""

    def __init__(self, address: str, pid: int) -> None:
        self.address = address
        self.pid = pid

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        """Run a script in a new root shell, up to its first command that fails."""
        command = ["nsenter", "--all", f"--target={self.pid}", "bash", "-ec", f"cd; exec 2>&1\n{script}"]
        return subprocess.run(
            command, env=NEW_SHELL, input="", capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False
        )

    def run(self, script: str) -> str:
        """Run a script that must succeed, and return its output."""
        done = self.attempt(script)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def fivenines(self, arguments: str) -> str:
        """Run a command as the units' user."""
        return self.run(f"runuser -u fivenines -- fivenines {arguments} --config {CONFIG}")

    def append(self, path: str, text: str) -> None:
        """Add lines to a file."""
        self.run(f"mkdir -p {Path(path).parent}; echo {shlex.quote(text)} >> {path}")

    def check_out(self, version: str) -> None:
        """Replace the checkout with the ``old`` or the ``new`` one, and keep its .venv."""
        self.run(f"cd /opt/fivenines; rm -rf ./*; tar --extract --touch --file /mnt/{version}.tar")

    def install_checkout(self) -> None:
        """Follow the manual for a checkout."""
        self.check_out("new")
        self.run(WITH_MAKE)
        self.run(INSTALL_UNITS)

    def install_last_release(self) -> None:
        """Follow the last release's own manual for a checkout."""
        with_make, _with_pip, install_units = blocks_in(old_file("docs/reference/systemd.md"), "Install")
        self.check_out("old")
        self.run("rm -r /opt/fivenines/.venv")
        self.run(with_make + install_units)

    def install_wheel(self) -> None:
        """Follow the manual for pip."""
        self.run(WITH_PIP.replace("PACKAGE", "/mnt/*.whl"))
        self.run(INSTALL_UNITS)

    def shorten_watchdogs(self) -> None:
        """Give all units a watchdog that a test can wait for. Call this before they are installed."""
        for prefix in ("fivenines", "fivenines-"):
            self.append(f"/etc/systemd/system/{prefix}.service.d/watchdog.conf", "[Service]\nWatchdogSec=15")

    def freeze(self, unit: str) -> None:
        """Stop a unit's process without ending it."""
        self.run(f"systemctl kill --signal=STOP --kill-whom=main {unit}")

    def wait_for_watchdog(self, unit: str) -> None:
        """Wait until the watchdog has ended a unit, and it is ready again."""
        self.wait_for(f"journalctl --unit {unit} | grep \"result 'watchdog'\"; systemctl is-active {unit}")

    def wait_for(self, script: str) -> None:
        """Wait until a script succeeds."""
        self.run(
            f"timeout {TIMEOUT_SECONDS // 2} sh -c 'until bash -ec \"$0\"; do sleep 1; done' {shlex.quote(script)}"
        )


@contextmanager
def hosts(folder: Path, *names: str) -> Iterator[tuple[Machine, list[Host]]]:
    """Yield the world, which has the service and the webhook, and a booted machine for each name."""
    program("systemd-nspawn")
    program("debootstrap")
    if os.geteuid() != 0:
        missing("systemd-nspawn needs root")
    debian = debian_with_dependencies()
    pack(folder)
    with network(folder, *names) as (world, *machines), ExitStack() as stack:
        yield world, [stack.enter_context(_booted(machine, debian, folder)) for machine in machines]


@contextmanager
def _booted(machine: Machine, debian: Path, packages: Path) -> Iterator[Host]:
    environment = NEW_SHELL | {
        "DEBIAN": str(debian),
        "PACKAGES": str(packages),
        "NAME": f"{machine.name}.{DOMAIN}",
        "HOSTS": f"/proc/{machine.pid}/root/etc/hosts",
    }
    command = ["nsenter", "--net", f"--target={machine.pid}", "unshare", "--mount", "bash", "-ec", BOOT]
    script = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL)
    until(lambda: _find_systemd(script.pid) or script.poll() is not None)
    pid = _find_systemd(script.pid)
    assert pid, "the machine did not boot"
    host = Host(machine.address, pid)
    try:
        host.wait_for("systemctl is-active multi-user.target")
        yield host
    finally:
        print(host.attempt("journalctl --unit 'fivenines*' --lines 200").stdout)
        os.kill(pid, signal.SIGKILL)
        script.wait(TIMEOUT_SECONDS)


def _find_systemd(script: int) -> int | None:
    """Return the process that the script's systemd-nspawn has started."""
    for nspawn in _children(script, "systemd-nspawn"):
        for systemd in _children(nspawn, "systemd"):
            return systemd
    return None


def _children(parent: int, name: str) -> list[int]:
    done = subprocess.run(["pgrep", "--parent", str(parent), "--exact", name], capture_output=True, check=False)
    return [int(pid) for pid in done.stdout.split()]
