"""Docker Compose on a test's engine, and the services that the tests add to the examples."""

import dataclasses
import json
import re
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from tests.dashboards.peers import program
from tests.deployed.engine import Engine, engine, has_docker, wait_for

SUBNET = "198.18.59.0/24"  # reserved for tests
WORLD_ADDRESS = "198.18.59.200"

# The shop, which fails while /world/down exists, and the webhook, which saves what it receives.
# Both files lie outside the container, since Compose on podman recreates it at each `up`.
WORLD = """
import http.server, os

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(503 if os.path.exists("/world/down") else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with open("/world/messages", "a") as file:
            print(body.decode(), file=file)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass

http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()
"""


@contextmanager
def compose_engine(folder: Path, images: dict[str, str]) -> Iterator[Engine]:
    """An engine on which `docker compose` works."""
    with engine(folder, images) as own:
        if has_docker():
            yield own
            return
        program("docker-compose")
        with _own_name_server(own) as inner, _podman_api(inner) as address, _health_checks(inner):
            yield dataclasses.replace(inner, environment=inner.environment | {"DOCKER_HOST": address})


@contextmanager
def _own_name_server(own: Engine) -> Iterator[Engine]:
    """Give podman an empty folder for its DNS server, or it would use that of another test's network namespace."""
    script = "mount --mkdir --types tmpfs tmpfs /run/containers/networks && echo ready && exec cat"
    command = ["unshare", "--mount", "sh", "-c", script]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline()
        enter = (*own.enter, "nsenter", f"--mount=/proc/{holder.pid}/ns/mnt", "env", f"--chdir={own.folder}")
        inner = dataclasses.replace(own, enter=enter)
        try:
            yield inner
        finally:
            # Only in this namespace can podman undo the containers' mounts and stop the server.
            inner.call("podman", "stop", "--time=0", *inner.docker("ps", "--quiet").split())


@contextmanager
def _podman_api(own: Engine) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder:
        socket = Path(folder) / "api"
        address = f"unix://{socket}"
        command = [*own.enter, "podman", "system", "service", "--time=0", address]
        with subprocess.Popen(command, env=own.environment) as service:
            try:
                wait_for("podman's API", socket.exists)
                yield address
            finally:
                service.terminate()


@contextmanager
def _health_checks(own: Engine) -> Iterator[None]:
    """Have podman run each container's own health check until it passes. Without systemd, it schedules none."""
    done = threading.Event()

    def check() -> None:
        while not done.wait(10):
            waiting = own.call("podman", "ps", "--quiet", "--filter=health=starting", "--filter=health=unhealthy")
            for container in waiting.stdout.split():
                own.is_healthy(container)

    thread = threading.Thread(target=check)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def write_override(folder: Path, image: str) -> None:
    """Add the world to the folder's example, and run this machine's Prometheus in ``image``, so that none is pulled."""
    helper = {"image": image, "pull_policy": "never", "user": "0", "healthcheck": {"test": ["CMD", "true"]}}
    (folder / "world").mkdir(exist_ok=True)
    (folder / "world/messages").touch()
    (folder / "world/serve.py").write_text(WORLD)
    services: dict[str, dict[str, Any]] = {}
    services["world"] = helper | {
        "entrypoint": ["tini", "--", "python", "/world/serve.py"],
        "volumes": ["./world:/world"],
        "networks": {"default": {"ipv4_address": WORLD_ADDRESS}},
    }
    services["prometheus"] = helper | {
        "entrypoint": ["prometheus"],
        "volumes": [f"{program('prometheus')}:/usr/bin/prometheus:ro"],
    }
    # podman's name server can stall for seconds when a container starts, and that outage would page.
    common: dict[str, Any] = {"extra_hosts": [f"{name}:{WORLD_ADDRESS}" for name in ("shop.example", "hooks.example")]}
    if not has_docker() and not Path("/run/systemd/system").exists():
        # On a busy machine, all containers in podman's default group together get only one process's share of the CPU.
        common["cgroup_parent"] = "/"
    for name in yaml.safe_load((folder / "compose.yaml").read_text())["services"]:
        services[name] = services.get(name, {}) | common
    networks = {"default": {"ipam": {"config": [{"subnet": SUBNET}]}}}
    (folder / "compose.override.yaml").write_text(yaml.safe_dump({"services": services, "networks": networks}))


def messages(own: Engine) -> list[dict[str, Any]]:
    """What the webhook has received."""
    *lines, _unfinished = (own.folder / "world/messages").read_text().split("\n")
    return [json.loads(line) for line in lines]


def offline(text: str) -> str:
    """The manual's commands or an example's configuration, without builds, and with the world's plain HTTP."""
    text = re.sub(r"^docker compose.* build\n| --build\b", "", text, flags=re.MULTILINE)
    return re.sub(r"https://(shop|hooks)\.example", r"http://\1.example", text)
