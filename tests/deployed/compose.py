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

# The shop, which fails while /tmp/down exists, and the webhook, which prints what it receives.
WORLD = """
import http.server, os

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(503 if os.path.exists("/tmp/down") else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        print(body.decode(), flush=True)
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
        with _podman_api(own) as address, _health_checks(own):
            yield dataclasses.replace(own, environment=own.environment | {"DOCKER_HOST": address})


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
        while not done.wait(2):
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


def write_override(folder: Path, image: str, **services: dict[str, Any]) -> None:
    """Add the world to the folder's example, and run this machine's Prometheus in ``image``, so that none is pulled."""
    helper = {"image": image, "pull_policy": "never", "user": "0", "healthcheck": {"test": ["CMD", "true"]}}
    (folder / "world.py").write_text(WORLD)
    services["world"] = helper | {
        "container_name": "fivenines-world",
        "entrypoint": ["tini", "--", "python", "/world.py"],
        "volumes": ["./world.py:/world.py:ro"],
        "networks": {"default": {"aliases": ["shop.example", "hooks.example"]}},
    }
    services["prometheus"] = helper | {
        "entrypoint": ["prometheus"],
        "volumes": [f"{program('prometheus')}:/usr/bin/prometheus:ro"],
    }
    (folder / "compose.override.yaml").write_text(yaml.safe_dump({"services": services}))


def messages(own: Engine) -> list[dict[str, Any]]:
    """What the webhook has received."""
    return [json.loads(line) for line in own.docker("logs", "fivenines-world").splitlines()]


def offline(text: str) -> str:
    """The manual's commands or an example's configuration, without builds, and with the world's plain HTTP."""
    text = re.sub(r"^docker compose.* build\n| --build\b", "", text, flags=re.MULTILINE)
    return re.sub(r"https://(shop|hooks)\.example", r"http://\1.example", text)
