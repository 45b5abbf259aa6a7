"""The lines of a real nginx count once and page in time, through logrotate, kills and syslog-ng."""

import gzip
import itertools
import json
import random
import re
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from tests.canary.kinds.connecting import nginx, read_head, serving
from tests.collector.logs.stored_log import append, compress, lines, rename
from tests.dashboards.peers import program
from tests.end_to_end.conftest import RunningStack
from tests.end_to_end.polling import _counted, _query, eventually
from tests.end_to_end.real_logs import (
    CLIENT_ADDRESS,
    QUERY_MARKER,
    Settings,
    decompressed,
    recipe,
    repeating,
    stored_bytes,
    wait_until_followed,
)
from tests.ports import free_port
from tests.processes import _children, _stat, running
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.peer("nginx")]

OUTCOMES = {"200": "success", "404": "customer_fault", "503": "server_fault"}
STATUSES = ["503", "404", "404", *["200"] * 196]
"""Half a per cent fail. The length is a prime, so that each tenant gets each status."""
KILLS = 10
WHILE_ROTATING = "rotating"
"""The tenant of the requests that are made while logrotate runs. No other can lose lines to copytruncate."""

Counts = Counter[tuple[str, str]]
"""Requests by tenant and outcome."""


def configure(folder: Path, logs: dict[str, Path], **sections: object) -> Settings:
    """Write a configuration with a service for each log."""
    by_tenant = {"part": "host", "part_pattern": r"([^.]+)\.api\.example"}
    settings = {
        "services": {service: {"clients": {"log": str(log), **by_tenant}} for service, log in logs.items()},
        **{component: {"port": free_port()} for component in ("collector", "cfa", "console")},
        **sections,
    }
    folder.mkdir(exist_ok=True)
    (folder / "fivenines.yaml").write_text(json.dumps(settings), encoding="utf-8")
    return settings


@contextmanager
def logging_nginx(folder: Path, logs: Iterable[Path], location: str = "") -> Iterator[int]:
    """Run an nginx that writes the guide's format to each log, and answers /STATUS with that status. Yield its port."""
    port = free_port()
    log_format, _, _ = recipe("log_format tenants").partition("access_log")
    directives = [f"listen 127.0.0.1:{port};", location]
    directives += [f"access_log {log} tenants;" for log in logs]
    directives += [f"location /{status} {{ return {status}; }}" for status in OUTCOMES]
    with nginx(folder, f"{log_format} server {{ {' '.join(directives)} }}", port):
        yield port


class Caller:
    """Sends requests for its ``tenants`` in turn, with a marker in its address and in each query string."""

    def __init__(self, port: int, *tenants: str) -> None:
        self.tenants = tenants
        self.sent = Counts()
        self._port = port
        self._numbers = itertools.count()
        self._lock = threading.Lock()

    def send(self, requests: int = 20) -> None:
        """Send some requests over one connection."""
        connection = HTTPConnection("127.0.0.1", self._port, timeout=60, source_address=(CLIENT_ADDRESS, 0))
        with self._lock, closing(connection):
            for number in itertools.islice(self._numbers, requests):
                tenant = self.tenants[number % len(self.tenants)]
                # A 404 would give a new tenant no name.
                status = STATUSES[number % len(STATUSES)] if self.sent[tenant, "success"] else "200"
                connection.request("GET", f"/{status}?key={QUERY_MARKER}", headers={"Host": f"{tenant}.api.example"})
                connection.getresponse().read()
                self.sent[tenant, OUTCOMES[status]] += 1

    def switch_to(self, *tenants: str) -> None:
        """Return once the former tenants' lines are written. nginx logs a request before it answers the next."""
        with self._lock:
            self.tenants = tenants
        self.send(1)


def in_files(log: Path) -> Counts:
    counts = Counts()
    for file in log.parent.glob(f"{log.name}*"):
        content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
        for tenant, status in re.findall(r'^([\w-]+)\.api\.example .*" (\d{3}) .*\n', content.decode(), re.MULTILINE):
            counts[tenant, OUTCOMES[status]] += 1
    return counts


def in_ledger(folder: Path, settings: Settings, service: str, at_least: Counts) -> Counts:
    """Return a service's counts, once none of these is missing."""

    def read() -> Counts:
        counts = Counts()
        for name, outcomes in _counted(folder, settings, total=0).items():
            owner, _, tenant = name.partition("/")
            if owner == service:
                counts.update({(tenant, outcome): count for outcome, count in outcomes.items()})
        return counts

    eventually(lambda: read() >= at_least, lambda: f"{service} lacks {at_least - read()}")
    return read()


def check_no_marker_is_kept(folder: Path) -> None:
    """Search the state and the log of a fivenines that has counted the tenant acme, and has ended."""
    stored = list(stored_bytes(folder))
    unpacked = [stream for data in stored for stream in decompressed(data)]
    assert any(b"acme" in data for data in unpacked), "the search cannot read the feed"
    for marker in (CLIENT_ADDRESS, QUERY_MARKER):
        assert not any(marker.encode() in data for data in stored + unpacked), marker


def is_alive(pid: int) -> bool:
    with suppress(FileNotFoundError, ProcessLookupError):
        return _stat(pid)[0] != "Z"
    return False


def kill(fivenines: RunningStack) -> int:
    """Kill only the main process, wait for its workers to end by themselves, and return their number."""
    workers = _children(fivenines.process.pid)
    assert fivenines.stop(signal.SIGKILL) == -signal.SIGKILL
    eventually(lambda: not any(map(is_alive, workers)), lambda: f"one of {workers} has outlived the kill")
    return len(workers)


def logrotate_command(folder: Path) -> list[str | Path]:
    """Return a command that rotates renamed.log, compressed.log and truncated.log, each in its own way."""
    reopen = f"kill -USR1 $(cat {folder}/nginx.pid)"
    rules = folder / "logrotate.conf"
    rules.write_text(f"""
        rotate 100
        compress
        {folder}/renamed.log {{
            create
            delaycompress
            postrotate
                {reopen}
                until test -s $1; do sleep 0.05; done
            endscript
        }}
        {folder}/compressed.log {{
            nocreate
            postrotate
                {reopen}
                until test -s $1; do sleep 0.05; done
            endscript
        }}
        {folder}/truncated.log {{
            copytruncate
        }}
    """)
    rules.chmod(0o600)
    return [program("logrotate", "/usr/sbin/logrotate"), "--force", "--state", folder / "logrotate.state", rules]


@pytest.mark.proof(part="logs")
def test_each_line_counts_once_through_rotations_and_kills(tmp_path, up, capsys):
    folder = tmp_path / "fivenines"
    logs = {service: tmp_path / f"{service}.log" for service in ("renamed", "compressed", "truncated")}
    settings = configure(folder, logs)
    logrotate = logrotate_command(tmp_path)
    rotations = itertools.count()
    chance = random.Random(1)
    worker_counts = []

    def rotate() -> None:
        caller.switch_to(WHILE_ROTATING)
        subprocess.run(logrotate, check=True, timeout=120)
        # With a new tenant for each file, lines that are lost cannot make up for others that count twice.
        caller.switch_to("acme", f"tenant-{next(rotations)}")

    with logging_nginx(tmp_path, logs.values()) as port:
        fivenines = up(folder)
        wait_until_followed(folder, settings)
        caller = Caller(port, "acme")
        caller.send()
        in_ledger(folder, settings, "renamed", at_least=caller.sent)
        with repeating(caller.send, 0.02):
            # Nothing asks the ledger in between, because a query commits what a kill should find pending.
            for number in range(KILLS):
                time.sleep(chance.uniform(0, 4))
                rotate()
                time.sleep(chance.uniform(0, 7))
                worker_counts.append(kill(fivenines))
                check_no_marker_is_kept(folder)
                for _ in range(number % 3):
                    time.sleep(1)
                    rotate()
                fivenines = up(folder)
        wait_until_followed(folder, settings)
        caller.switch_to("last")

    assert max(worker_counts) >= len(logs)
    for service, log in logs.items():
        kept = in_files(log)
        counted = in_ledger(folder, settings, service, at_least=kept)
        with capsys.disabled():
            print(f"\n{service}: {caller.sent.total()} sent, {kept.total()} in files, {counted.total()} counted")
        assert not counted - caller.sent
        may_lose_lines = {WHILE_ROTATING} if service == "truncated" else set()
        assert {tenant for tenant, _ in caller.sent - kept} <= may_lose_lines
    last_line = logs["renamed"].read_text().splitlines()[-1]
    assert CLIENT_ADDRESS in last_line
    assert QUERY_MARKER in last_line
    fivenines.stop(signal.SIGTERM)
    check_no_marker_is_kept(folder)


def give_up_after_five_seconds(port: int, tenant: str) -> None:
    with closing(HTTPConnection("127.0.0.1", port, timeout=5)) as connection, suppress(TimeoutError):
        connection.request("GET", "/hang", headers={"Host": f"{tenant}.api.example"})
        connection.getresponse()


@pytest.mark.proof(part="logs")
def test_a_small_tenant_whose_requests_hang_pages_within_a_minute(tmp_path, up, capsys):
    log = tmp_path / "access.log"

    def never_respond(connection) -> None:
        read_head(connection)
        connection.recv(1)

    def pages() -> list[tuple[float, dict[str, Any]]]:
        return [(at, body) for at, body in hook.posts if body["notify"] == "trigger"]

    with (
        site() as hook,
        serving(never_respond) as upstream,
        logging_nginx(tmp_path, [log], f"location /hang {{ proxy_pass http://127.0.0.1:{upstream}; }}") as port,
        repeating(Caller(port, "acme", "birch", "cedar").send, 0.2),
        ThreadPoolExecutor(10) as callers,
    ):
        settings = configure(tmp_path, {"api": log}, notify={"webhook": hook.url()})
        up(tmp_path)
        wait_until_followed(tmp_path, settings)
        elm = Caller(port, "elm")
        with repeating(lambda: elm.send(1), 1):
            time.sleep(30)
        with repeating(lambda: callers.submit(give_up_after_five_seconds, port, "elm"), 1):
            eventually(lambda: '" 499 ' in log.read_text(), lambda: "no caller has given up")
            failed_at = time.monotonic()
            eventually(pages, lambda: hook.posts)

    ((paged_at, page),) = pages()
    title = page["commonAnnotations"]["title"]
    with capsys.disabled():
        print(f"\npaged {paged_at - failed_at:.0f} s after the first failed line: {title}")
    assert "elm is down" in title
    assert 0 < paged_at - failed_at <= 60


def syslog_ng_command(folder: Path, log: Path, collector_port: int, token: str, name: str = "web1") -> list[str]:
    """Return a command that runs the guide's recipe, with only its file, address, token and name filled in."""
    text = recipe("flow-control").replace("/var/log/nginx/access.log", str(log)).replace("TOKEN", token)
    assert "https://fivenines.example:8081" in text
    text = text.replace("https://fivenines.example:8081", f"http://127.0.0.1:{collector_port}")
    text = text.replace("from=web1", f"from={name}")
    (folder / "syslog-ng.cfgfile").write_text(f"@version: 3.38\n{text}")
    files = [f"--{option}={folder}/syslog-ng.{option}" for option in ("cfgfile", "persist-file", "pidfile", "control")]
    return [program("syslog-ng", "/usr/sbin/syslog-ng"), "--foreground", "--stderr", "--no-caps", *files]


@pytest.mark.proof(part="logs", ci=True)
def test_syslog_ng_delivers_each_line_once_through_a_restart_of_the_collector(tmp_path, up):
    folder = tmp_path / "fivenines"
    log = tmp_path / "access.log"
    output = tmp_path / "syslog-ng.out"
    settings = configure(folder, {"api": Path("pushed")})
    fivenines = up(folder)
    token = (folder / ".fivenines/secrets/collector_token").read_text().strip()
    syslog_ng = syslog_ng_command(tmp_path, log, settings["collector"]["port"], token)

    with logging_nginx(tmp_path, [log]) as port, running(syslog_ng, output, no_proxy="127.0.0.1"):
        caller = Caller(port, "acme", "birch")
        caller.send(200)
        assert in_ledger(folder, settings, "api", at_least=caller.sent) == caller.sent
        fivenines.stop(signal.SIGTERM)
        # With syslog-ng's default window, this backlog would take four minutes, and the wait for it would fail.
        # Each copy gets request ids of its own, or its batches would be taken for retries.
        originals = log.read_bytes().splitlines()
        with log.open("ab", buffering=0) as file:
            file.write(b"".join(b"%s%03d\n" % (each[:-3], copy) for copy in range(120) for each in originals))
        backlog = Counts({key: 120 * count for key, count in caller.sent.items()})
        eventually(lambda: "error sending HTTP request" in output.read_text(), output.read_text)
        fivenines = up(folder)
        caller.switch_to("last")
        expected = caller.sent + backlog
        assert in_ledger(folder, settings, "api", at_least=expected) == expected
    fivenines.stop(signal.SIGTERM)
    check_no_marker_is_kept(folder)


@pytest.mark.proof(part="logs", ci=True)
def test_two_syslog_ngs_and_copies_of_the_old_files_count_each_line_once(tmp_path, up):
    folder = tmp_path / "fivenines"
    logs = [tmp_path / server / "access.log" for server in ("web1", "web2")]
    began_at = time.time()
    for log, status in zip(logs, (200, 503), strict=True):
        log.parent.mkdir()
        for hours in range(40 * 24, 0, -1):
            append(log, lines("acme.api.example", began_at - 3_600 * hours, status=status))
            if hours == 10 * 24:  # the current file reaches further back than late lines may
                compress(rename(log))
    settings = configure(folder, {"api": Path("pushed")})

    def start_with(**clients: str) -> RunningStack:
        settings["services"]["api"]["clients"] |= clients
        (folder / "fivenines.yaml").write_text(json.dumps(settings), encoding="utf-8")
        return up(folder)

    def serve() -> None:
        for log in logs:
            append(log, lines(f"acme.api.example {log.parent.name}.api.example", time.time()))

    def counted() -> Counts:
        counts = Counts()
        for row in _query(folder, settings, f"/v1/intervals?start={began_at - 41 * 86_400}&end={time.time()}&by=table"):
            tenant = row["series"]["table"].removeprefix("api/")
            counts += {(tenant, outcome): count for outcome, count in row["counts"].items()}
        return counts

    def state() -> dict[str, Any]:
        return next(iter(_query(folder, settings, "/v1/targets")), {})

    with ExitStack() as shippers:
        with repeating(serve, 0.1):
            fivenines = start_with(past="62d")
            token = (folder / ".fivenines/secrets/collector_token").read_text().strip()
            for log in logs:
                server = log.parent
                command = syslog_ng_command(server, log, settings["collector"]["port"], token, server.name)
                shippers.enter_context(running(command, server / "syslog-ng.out", no_proxy="127.0.0.1"))
                eventually(lambda name=server.name: counted()[name, "success"], state)
                shutil.copytree(server, tmp_path / "old" / server.name, ignore=shutil.ignore_patterns("syslog-ng.*"))
            eventually(lambda: "waits for past_files" in str(state()), state)
        time.sleep(3)  # a batch that is under way at a restart may count twice
        assert state()["up"]
        assert len(state()["warnings"]) == 1
        fivenines.stop(signal.SIGTERM)
        kill(start_with(past_files=str(tmp_path / "old/*/access.log")))
        up(folder)
        expected = in_files(logs[0]) + in_files(logs[1])
        eventually(lambda: counted() == expected, lambda: (counted(), expected, state()))
        eventually(lambda: state() and not state().get("is_reading_past"), state)
        assert counted() == expected
        assert expected["acme", "server_fault"] == 40 * 24
