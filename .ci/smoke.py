"""Run the main commands of an installed fivenines, as a user would, in an empty folder and on free ports (shell).

Usage: smoke.py PROGRAM FOLDER [--drill]. Every step waits for its result, so a busy machine only makes it slower.
"""

import argparse
import contextlib
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 300
"""Ends a step that hangs."""
PORT_SPACING = 20
"""The demo store also uses some ports after those that are configured."""
REPORT_FORMATS = ("html", "csv", "xlsx", "json", "parquet")
STORE_PORTS = ("http", "https", "transport", "admin", "gateway", "metrics", "dns", "dns_admin")


class SmokeError(Exception):
    """A step did not have the expected result."""


class Site(ThreadingHTTPServer):
    """A service to monitor, which is also the webhook for its pages."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), SiteHandler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.shop_status = 200
        self.notifications: list[str] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """Ignore connections that a stopping canary resets."""


class SiteHandler(BaseHTTPRequestHandler):
    """Handles a request to a :class:`Site`."""

    server: Site

    def do_GET(self) -> None:
        """Respond to a probe."""
        self._respond(self.server.shop_status if self.path == "/shop" else 200)

    def do_POST(self) -> None:
        """Record a notification."""
        self.server.notifications.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self._respond(200)

    def log_message(self, *_: object) -> None:
        """Log nothing."""

    def _respond(self, status: int) -> None:
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()


class Machine:
    """Runs fivenines in a folder of its own."""

    def __init__(self, program: Path, folder: Path) -> None:
        folder.mkdir(parents=True)
        self.folder = folder
        self._program = program
        # With PYTHONPATH a checkout could stand in for the installed package.
        unwanted = ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY")
        self._environment = {name: value for name, value in os.environ.items() if name.upper() not in unwanted}
        self._background: list[subprocess.Popen[bytes]] = []

    def write(self, name: str, content: dict[str, Any]) -> None:
        """Write a YAML file with a line for each section."""
        (self.folder / name).write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in content.items()))

    def run(self, *words: str) -> str:
        """Run a command that must succeed, and return its output."""
        process = self._start(words, subprocess.PIPE, subprocess.PIPE)
        try:
            output, errors = process.communicate(timeout=TIMEOUT_SECONDS)
        finally:
            process.kill()
        expect(process.returncode == 0, f"`{' '.join(words)}` to succeed:\n{(output + errors).decode()}")
        return output.decode()

    @contextlib.contextmanager
    def running(self, *words: str, ready: str) -> Iterator[None]:
        """Run a command for the duration of the block, which starts once it has printed ``ready``."""
        log = self.folder / f"{words[0]}.log"
        with log.open("wb") as file:
            process = self._start(words, file, file)
        self._background.append(process)
        try:
            self.wait_for(lambda: ready in log.read_text(errors="replace"), f"`{words[0]}` to start")
            yield
        finally:
            self._background.remove(process)
            process.terminate()
            try:
                process.wait(TIMEOUT_SECONDS)
            finally:
                process.kill()
        expect(process.returncode == 0, f"`{words[0]}` to stop cleanly, not with status {process.returncode}")

    def wait_for(self, condition: Callable[[], bool], what: str) -> None:
        """Wait for a condition. Fail at once if a background command exits."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not condition():
            expect(time.monotonic() < deadline and all(process.poll() is None for process in self._background), what)
            time.sleep(0.2)

    def _start(self, words: tuple[str, ...], output: Any, errors: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen(  # noqa: S603 -- the program under test
            [self._program, *words],
            cwd=self.folder,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
        )


def expect(condition: object, what: str) -> None:
    """Fail unless the condition holds."""
    if not condition:
        raise SmokeError(f"expected {what}")


def free_ports() -> Iterator[int]:
    """Yield the first ports of free ranges, below those that the kernel gives to outgoing connections."""
    starts = range(10_000, 20_000, PORT_SPACING)
    for start in random.sample(starts, len(starts)):
        try:
            for port in range(start, start + PORT_SPACING):
                with socket.socket() as stream, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
                    stream.bind(("", port))
                    datagrams.bind(("", port))
        except OSError:
            continue
        yield start


def port_settings(ports: Iterator[int], *zones: str) -> dict[str, Any]:
    """Return the settings that move the monitor's components to free ports."""
    settings: dict[str, Any] = {name: {"port": next(ports)} for name in ("console", "collector", "cfa")}
    return settings | {"canary": {"admin_ports": {zone: next(ports) for zone in zones}}}


def has_reported(engine_port: int, location: str) -> bool:
    """Return True once the alarm engine has heard from a location."""
    with contextlib.closing(HTTPConnection("127.0.0.1", engine_port, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", "/v1/locations")
        locations = json.load(connection.getresponse())["locations"]
    return any(entry["name"] == location and entry["last_seen_at"] for entry in locations)


def monitor_a_site(centre: Machine, location: Machine, spare: Machine) -> None:
    """Monitor two services from two locations until one pages, and read the results also from a restored backup."""
    site, ports = Site(), free_ports()
    gateway = f"127.0.0.1:{next(ports)}"
    settings = port_settings(ports, "local") | {"gateway": {"listen": gateway}}
    centre.write("fivenines.yaml", settings)
    blog = {"name": "blog", "url": f"{site.url}/blog", "conditions": ["[STATUS] == 200"]}
    centre.write("gatus.yaml", {"endpoints": [blog]})
    centre.run("import", "gatus.yaml")
    with centre.running("watch", f"{site.url}/shop", "--name=shop", f"--notify=webhook:{site.url}", ready="Ctrl-C"):
        expect("shop" in centre.run("test"), "`test` to run the shop's check")
        expect("http://" in centre.run("users", "add", "ann"), "a sign-in link")
        centre.run("locations", "add", "az1", "--token-file", str(location.folder / "token"))
        with location.running("join", f"https://{gateway}", "--token-file", "token", ready="az1"):
            centre.wait_for(lambda: has_reported(settings["cfa"]["port"], "az1"), "results from az1")
            today = time.strftime("%Y-%m-%d", time.gmtime())
            site.shop_status = 500
            centre.wait_for(lambda: any("HTTP 500" in text for text in site.notifications), "a page")
        centre.run("report", "--week", today, "--format", ",".join(REPORT_FORMATS))
        centre.run("backup", str(spare.folder / "backup.tar.gz"))
    for suffix in REPORT_FORMATS:
        expect(any(centre.folder.glob(f"reports/**/*.{suffix}")), f"a report as {suffix}")
    spare.run("restore", "backup.tar.gz")
    (shop,) = json.loads(spare.run("trends", "shop", "--json"))["services"]
    expect(shop["bad"], f"the outage in the restored trends: {shop}")
    expect("blog" in (spare.folder / "fivenines.yaml").read_text(), "the imported check in the restored configuration")


def run_demo(machine: Machine, *, drill: bool) -> None:
    """Start the bundled store with its monitoring, and optionally rehearse an outage."""
    ports = free_ports()
    settings = port_settings(ports, "az1", "az2", "az3")
    settings["collector"]["customers"] = {"csm_port": next(ports)}
    settings["traffic"] = {"admin_port": next(ports)}
    settings["cluster"] = {f"{name}_port": next(ports) for name in STORE_PORTS}
    machine.write("fivenines.yaml", settings)
    with machine.running("demo", "--quiet", ready="Ctrl-C"):
        if drill:
            machine.run("drill", "run", "zone-power-off")


def main() -> None:
    """Run every step, and exit with the first failure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the installed fivenines command")
    parser.add_argument("folder", type=Path, help="where to create the working folders")
    parser.add_argument("--drill", action="store_true", help="also run a drill on the demo")
    arguments = parser.parse_args()
    centre, location, spare, demo = (
        Machine(arguments.program.absolute(), arguments.folder.absolute() / name)
        for name in ("centre", "location", "spare", "demo")
    )
    try:
        monitor_a_site(centre, location, spare)
        run_demo(demo, drill=arguments.drill)
    except (SmokeError, OSError, subprocess.TimeoutExpired) as error:
        logs = (f"--- {log}\n{log.read_text(errors='replace')[-3000:]}" for log in arguments.folder.glob("*/*.log"))
        sys.exit("\n".join([*logs, f"{arguments.program}: {error}"]))


if __name__ == "__main__":
    main()
