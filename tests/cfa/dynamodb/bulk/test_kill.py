"""Repeated kill -9 of the alarm engine during a table's outage gives one page, one resolution and exact counts."""

import contextlib
import http.client
import json
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from cfa.statistics.count_policy import TICK_SECONDS
from tests.collector.dynamodb.bulk.frames import counts, names
from tests.ports import free_port

CHILD = Path(__file__).with_name("kill_child.py")
ROOT = Path(__file__).resolve().parents[4]
TABLES, RATE, FAILING_TABLE = 100, 40, 7


def start(part: str, folder: Path, port: int, *more: str) -> subprocess.Popen[bytes]:
    """Start a component in a process of its own."""
    with (folder.parent / f"{part}.log").open("ab") as log:
        return subprocess.Popen(
            [sys.executable, str(CHILD), part, str(folder), str(port), *more],
            stdout=log,
            stderr=log,
            cwd=ROOT,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
        )


def ask(port: int, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    try:
        connection.request(method, path, body)
        answer = connection.getresponse()
        return answer.status, answer.read()
    finally:
        connection.close()


def poll(port: int, path: str, seconds: float = 30.0) -> Any:
    """Poll until there is a response, and return it."""
    end = time.monotonic() + seconds
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            status, body = ask(port, "GET", path)
            if status == 200:
                return json.loads(body)
        assert time.monotonic() < end, path
        time.sleep(0.2)


class Sender:
    """Sends a batch a second, and records what it sent."""

    def __init__(self, port: int) -> None:
        self.port, self.sequence = port, 0
        self.good, self.bad = 0, 0
        end = time.monotonic() + 30
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if ask(port, "POST", "/v1/counters", names("lb-1", range(2 * TABLES)))[0] == 200:
                    return
            assert time.monotonic() < end
            time.sleep(0.1)

    def send(self, *, failing: bool) -> None:
        """Table ``FAILING_TABLE`` fails, or none does."""
        self.sequence += 1
        good = {n: RATE for n in range(2 * TABLES) if not (failing and n // 2 == FAILING_TABLE)}
        bad = {2 * FAILING_TABLE: RATE, 2 * FAILING_TABLE + 1: RATE} if failing else {}
        places = {"success": good} | ({"server_fault": bad} if bad else {})
        status, body = ask(
            self.port, "POST", "/v1/counters", counts("lb-1", self.sequence, int(time.time()), places)
        )  # fmt: skip
        assert status == 200, body
        self.good, self.bad = self.good + (0 if failing else 2 * RATE), self.bad + (2 * RATE if failing else 0)


class Engine:
    """An alarm engine that is killed and started again, a few seconds after each time that it has begun to respond."""

    def __init__(self, folder: Path, collector_url: str) -> None:
        self.port, self.crashes = free_port(), 0
        self.events: set[str] = set()
        self._arguments = (folder, self.port, collector_url)
        self._random = random.Random(1)
        self._dies_at: float | None = None
        self.process = start("cfa", *self._arguments)

    def poll(self) -> None:
        """Note what it has sent so far, and kill it if its time has come."""
        try:
            status, body = ask(self.port, "GET", "/v1/pages")
        except OSError, http.client.HTTPException:
            return
        if status != 200:
            return
        self.events |= {page["event"] for page in json.loads(body)["pages"]}
        if self._dies_at is None:
            self._dies_at = time.monotonic() + self._random.uniform(2, 12)
        elif time.monotonic() >= self._dies_at:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()
            self.process = start("cfa", *self._arguments)
            self.crashes += 1
            self._dies_at = None


def send_until(condition: Callable[[], bool], sender: Sender, engine: Engine, *, failing: bool) -> None:
    """Send a batch each second until the condition holds, and then until the engine has been killed once more."""
    deadline = time.monotonic() + 300

    def send_one() -> None:
        assert time.monotonic() < deadline, f"only {engine.events} after {engine.crashes} kills"
        sender.send(failing=failing)
        engine.poll()
        time.sleep(1)

    while not condition():
        send_one()
    crashes = engine.crashes
    while engine.crashes == crashes:
        send_one()


@pytest.mark.proof(part="kills", ci=True)
def test_kill_9_of_the_engine_forgets_nothing(tmp_path: Path) -> None:
    """The engine is killed every few seconds, from before a table fails until after its incident is resolved."""
    feed_port = free_port()
    collector = start("collector", tmp_path / "collector", feed_port)
    engine = Engine(tmp_path / "cfa", f"http://127.0.0.1:{feed_port}")
    try:
        sender = Sender(feed_port)
        send_until(lambda: sender.sequence > TICK_SECONDS, sender, engine, failing=False)
        send_until(lambda: "trigger" in engine.events, sender, engine, failing=True)
        send_until(lambda: "resolve" in engine.events, sender, engine, failing=False)
        sent = (sender.good, sender.bad)
        # A batch is counted once a batch of a later tick has arrived.
        time.sleep(TICK_SECONDS + 1)
        sender.send(failing=False)

        def counted() -> tuple[int, int]:
            sides = poll(engine.port, f"/v1/tables/orders-{FAILING_TABLE}")["views"][0]["sides"]
            hour = [sides[side]["1h"] for side in ("read", "write")]
            return sum(one["good"] for one in hour), sum(one["bad"] for one in hour)

        deadline = time.monotonic() + 30
        while counted() != sent and time.monotonic() < deadline:
            time.sleep(0.2)
        assert counted() == sent
        pages = poll(engine.port, "/v1/pages")["pages"]
        logged = sorted((page["event"], page["n"]) for page in pages if page["destination"] == "log")
        assert logged == [("resolve", 1), ("trigger", 1)]
        incidents = poll(engine.port, "/v1/incidents")["incidents"]
        assert [(one["scope"], one["state"]) for one in incidents] == [({"table": f"orders-{FAILING_TABLE}"}, "closed")]
    finally:
        for process in (engine.process, collector):
            process.kill()
            process.wait()
