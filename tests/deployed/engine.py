"""A container engine for one test: Docker where one answers, and otherwise podman under the name `docker`.

The manual's commands use fixed names and ports. podman therefore gets a store and a network namespace of the test's
own. Docker has only one of each, so tests take turns, and leave alone an engine on which fivenines is installed.

podman 4.3 runs one name server for the whole machine, so only one test at a time can reach containers by name.
"""

import functools
import json
import os
import resource
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.dashboards.peers import missing, program
from tests.deployed.debian import locked

# What a test's containers, volumes and networks must be named like, so that they are removed from Docker afterwards.
PREFIX = "fivenines"
MAX_PROCESSES = 4096

DOCKER_SHIM = """#!/bin/sh
if [ "$1" = compose ]; then
    shift
    exec docker-compose "$@"
fi
if [ "$1" = run ]; then
    shift
    # Under their default parent, all containers together get the CPU share of one process, and starve on a busy machine.
    exec podman run --cgroup-parent=/ "$@"
fi
exec podman "$@"
"""


@dataclass(frozen=True)
class Engine:
    """Runs commands for which `docker` is this engine, and 127.0.0.1 is where it publishes ports."""

    folder: Path
    environment: dict[str, str]
    # The words that put a command into the engine's network namespace.
    enter: tuple[str, ...] = ()

    def call(self, *command: str | Path, timeout: float = 300) -> subprocess.CompletedProcess[str]:
        """Run a command in the folder, whatever its exit status."""
        return subprocess.run(
            [*self.enter, *command],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout,
            check=False,
        )

    def run(self, script: str, timeout: float = 300) -> str:
        """The output of a shell script, every line of which must succeed."""
        return _output(self.call("bash", "-e", "-o", "pipefail", "-c", script, timeout=timeout))

    def docker(self, *arguments: str | Path) -> str:
        """The output of one `docker` command, which must succeed."""
        return _output(self.call("docker", *arguments))

    def inspect(self, container: str) -> dict[str, Any]:
        """What the engine knows about a container."""
        return json.loads(self.docker("container", "inspect", container))[0]

    def logs(self, container: str) -> str:
        """Both output streams of a container."""
        return self.run(f"docker logs {container} 2>&1")

    def is_healthy(self, container: str) -> bool:
        """Whether a container's own health check passes."""
        if has_docker():
            return self.inspect(container)["State"]["Health"]["Status"] == "healthy"
        # Without systemd, podman schedules no health checks.
        return self.call("podman", "healthcheck", "run", container).returncode == 0


def _output(result: subprocess.CompletedProcess[str]) -> str:
    assert result.returncode == 0, f"{result.args}: exit status {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout.strip()


def wait_for[T](what: str, condition: Callable[[], T], seconds: float = 240) -> T:
    """The first result of the condition that is true."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}"
        time.sleep(2)
    return result


@functools.cache
def has_docker() -> bool:
    if not shutil.which("docker"):
        return False
    answer = subprocess.run(["docker", "version"], capture_output=True, text=True, check=False)
    return answer.returncode == 0 and "podman" not in answer.stdout.lower()


@contextmanager
def builder(folder: Path) -> Iterator[Engine]:
    """The engine with the machine's own store and network, which builds and keeps the images."""
    if has_docker():
        yield Engine(folder, dict(os.environ))
        return
    with tempfile.TemporaryDirectory(prefix="podman-") as home:
        yield Engine(folder, _podman_environment(Path(home)))


@contextmanager
def engine(folder: Path, images: dict[str, str]) -> Iterator[Engine]:
    """An engine that has these images under these names, such as {"fivenines": full_image()}. It cleans up."""
    opened = _docker(folder, list(images)) if has_docker() else _podman(folder)
    with opened as own:
        for name, image in images.items():
            own.docker("tag", image, name)
        try:
            yield own
        finally:
            for container in _names(own, "container"):  # pytest shows this if the test has failed
                print(f"--- {container}\n{own.logs(container)[-4000:]}")


def _names(own: Engine, kind: str) -> list[str]:
    """The containers, volumes or networks that have the tests' prefix."""
    options = ["--all", "--format", "{{.Names}}"] if kind == "container" else ["--format", "{{.Name}}"]
    return [name for name in own.docker(kind, "ls", *options).split() if name.startswith(PREFIX)]


@contextmanager
def _docker(folder: Path, tags: list[str]) -> Iterator[Engine]:
    own = Engine(folder, dict(os.environ))
    with locked("docker"):
        taken = [name for kind in ("container", "volume", "network") for name in _names(own, kind)]
        taken += [tag for tag in tags if own.call("docker", "image", "inspect", tag).returncode == 0]
        if taken:
            pytest.skip(f"Docker already has {', '.join(taken)}, which this test would replace")
        try:
            yield own
        finally:
            for container in _names(own, "container"):
                own.docker("rm", "--force", "--volumes", container)
            for kind in ("volume", "network"):
                for name in _names(own, kind):
                    own.docker(kind, "rm", name)
            own.call("docker", "rmi", *tags)


@contextmanager
def _podman(folder: Path) -> Iterator[Engine]:
    with builder(folder) as machine:
        image_store = Path(machine.docker("info", "--format", "{{.Store.GraphRoot}}"))
    # Not in the test's folder: podman refuses long paths for its sockets.
    with tempfile.TemporaryDirectory(prefix="podman-") as name, network_namespace() as enter:
        home = Path(name)
        own = Engine(folder, _podman_environment(home) | _own_store(home, image_store), enter)
        try:
            yield own
        finally:
            for pod in own.docker("pod", "ls", "--quiet").split():
                own.call("podman", "pod", "rm", "--force", "--time=0", pod)
            for container in own.docker("ps", "--all", "--quiet").split():
                own.call("podman", "rm", "--force", "--depend", "--time=0", container)
            # A volume holds one of the machine's limited number of podman locks.
            for volume in own.docker("volume", "ls", "--quiet").split():
                own.call("podman", "volume", "rm", volume)


@contextmanager
def network_namespace() -> Iterator[tuple[str, ...]]:
    """The words that enter a new namespace, from which nothing outside can be reached."""
    command = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            missing("network namespaces cannot be made here")
        yield ("nsenter", f"--net=/proc/{holder.pid}/ns/net")


def own_limits() -> list[str]:
    """Limits for containers. podman's defaults may be higher than it is allowed to set."""
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    return [f"nofile={files}:{files}", f"nproc={MAX_PROCESSES}:{MAX_PROCESSES}"]


def _podman_environment(home: Path) -> dict[str, str]:
    """Write podman's settings and the `docker` shim into the folder, and return the variables that select them."""
    program("podman")
    program("runc")
    if os.geteuid() != 0:
        missing("the proofs need root to run podman")
    (home / "containers.conf").write_text(f"""
[containers]
default_ulimits = {json.dumps(own_limits())}
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "{home}/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
""")
    shim = home / "bin" / "docker"
    shim.parent.mkdir()
    shim.write_text(DOCKER_SHIM)
    shim.chmod(0o755)
    return os.environ | {
        "PATH": f"{shim.parent}:{os.environ['PATH']}",
        "CONTAINERS_CONF": str(home / "containers.conf"),
        "BUILDAH_FORMAT": "docker",  # the other format drops HEALTHCHECK
    }


def _own_store(home: Path, image_store: Path) -> dict[str, str]:
    """Make an empty store that reads the layers of the machine's images, and return the variable that selects it."""
    (home / "storage.conf").write_text(f"""
[storage]
driver = "overlay"
graphroot = "{home}/store"
runroot = "{home}/run"
[storage.options]
additionalimagestores = ["{image_store}"]
[storage.options.overlay]
skip_mount_home = "true"
""")
    with (home / "containers.conf").open("a") as settings:
        settings.write(f'tmp_dir = "{home}/tmp"\n')
    # podman 4.3 can only tag the images that its own store lists.
    shutil.copytree(image_store / "overlay-images", home / "store" / "overlay-images")
    return {"CONTAINERS_STORAGE_CONF": str(home / "storage.conf")}
