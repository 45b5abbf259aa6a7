"""Running the documented container commands in namespaces."""

import json
import re
import shlex
from pathlib import Path

from tests.dashboards.peers import program
from tests.end_to_end.machines import ROOT, Machine

IMAGE = dict(re.findall(r"^(ENTRYPOINT|USER|WORKDIR) (.*)", (ROOT / "deploy/Dockerfile").read_text(), re.MULTILINE))
ENTRYPOINT = json.loads(IMAGE["ENTRYPOINT"])
INSTALL = "install -d /opt/fivenines; cp -a ../deploy /opt/fivenines\n"
AS_USER = f"$(as_user {IMAGE['USER']} {IMAGE['USER']})"


def mount(machine: Machine, source: Path, target: str, read_only: bool) -> None:
    """Mount a folder; one that does not exist is a new volume."""
    machine.run(f"[ -e {source} ] || install -d -o {IMAGE['USER']} {source}")
    machine.run(f"mkdir -p {target}; mount --bind {'-o ro' * read_only} {source} {target}")


def start_container(machine: Machine, command: list[str], environment: dict[str, str], folder: str | None) -> str:
    """Return the prefix that runs another command in the container."""
    program("tini")
    env = shlex.join(["env", "-C", folder or IMAGE["WORKDIR"], *map("=".join, environment.items())])
    # Changing the user clears the signal that --kill-child has set.
    machine.start("container", f"unshare --pid --kill-child {AS_USER} --pdeathsig keep {env} {shlex.join(command)}")
    return f"nsenter --pid=/proc/$(cat container.pid)/ns/pid_for_children {AS_USER} {env}"
