"""One embedded stack for all end-to-end tests, started and ended as a user does it."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.config import Config as BotoConfig

from tests.deployed.images import unpack_last_release

FIVENINES = [str(Path(sys.executable).parent / "fivenines")]


def unique_table_name() -> str:
    """A name that no other test, and no earlier run, has used."""
    return f"test-{uuid.uuid4().hex[:12]}"


@dataclass(frozen=True)
class RunningStack:
    """The stack under test: its folder, its process, what it printed until it was ready, and how long that took."""

    folder: Path
    process: subprocess.Popen[str]
    greeting: str
    ready_seconds: float
    listed: dict[str, Any] = field(default_factory=dict, init=False)

    def command(self, *arguments: str, timeout: float = 240.0) -> subprocess.CompletedProcess[str]:
        """Run a fivenines command in the stack's folder."""
        return subprocess.run(
            [*FIVENINES, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=timeout, check=False
        )

    def json(self, *arguments: str, timeout: float = 240.0) -> Any:
        """The JSON that a command prints."""
        done = self.command(*arguments, timeout=timeout)
        assert done.stdout, f"{arguments}: {done.stderr}"
        return json.loads(done.stdout)

    def stop(self, number: signal.Signals) -> int:
        """Ask it to end, wait until it has, and return its exit status."""
        if self.process.poll() is None:
            self.process.send_signal(number)
        try:
            return self.process.wait(timeout=120)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise

    def endpoints(self) -> dict[str, Any]:
        """Return the output of `fivenines endpoints --json`, which is cached because it does not change."""
        if not self.listed:
            self.listed.update(self.json("endpoints", "--json"))
        return self.listed

    def client(self, url: str) -> Any:
        """A boto3 client as a user makes it."""
        listed = self.endpoints()
        return boto3.client(
            "dynamodb",
            endpoint_url=url,
            region_name=listed["region"],
            aws_access_key_id=listed["access_key_id"],
            aws_secret_access_key=listed["secret_access_key"],
            config=BotoConfig(connect_timeout=30, read_timeout=60, proxies={}),
        )

    def create_table(self, client: Any, sort_key_type: str = "S") -> str:
        """Create a table with the keys ``pk`` and ``sk`` that no other test uses, and return its name."""
        name = unique_table_name()
        with contextlib.suppress(
            client.exceptions.ResourceInUseException
        ):  # the SDK retried a request that had succeeded
            client.create_table(
                TableName=name,
                BillingMode="PAY_PER_REQUEST",
                AttributeDefinitions=[
                    {"AttributeName": "pk", "AttributeType": "S"},
                    {"AttributeName": "sk", "AttributeType": sort_key_type},
                ],
                KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
            )
        self.wait_for_table(client, name)
        return name

    def wait_for_table(self, client: Any, name: str, waiter: str = "table_exists") -> None:
        """Wait until the table is active, or for another of boto3's waiters."""
        client.get_waiter(waiter).wait(TableName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 180})

    def delete_table(self, client: Any, name: str) -> None:
        """Delete a table and wait until it is gone."""
        with contextlib.suppress(client.exceptions.ResourceNotFoundException):  # likewise
            client.delete_table(TableName=name)
        self.wait_for_table(client, name, "table_not_exists")

    def drill(self, name: str, text: str) -> dict[str, Any]:
        """Run a scenario from a file; its verdict."""
        path = self.folder / f"{name}.yaml"
        path.write_text(text, encoding="utf-8")
        done = self.command("drill", "run", "--file", str(path), "--json", timeout=900)
        assert done.stdout, done.stderr
        verdict: dict[str, Any] = json.loads(done.stdout)
        verdict["progress"] = done.stderr
        return verdict


def start(folder: Path) -> RunningStack:
    """`fivenines up` in an empty folder, until it greets."""
    started = time.monotonic()
    process = subprocess.Popen(
        [*FIVENINES, "up", "--quiet"],
        cwd=folder,
        stdout=subprocess.PIPE,
        stderr=(folder / "up.log").open("w"),
        text=True,
        env=os.environ,
    )
    assert process.stdout is not None
    lines: list[str] = []
    for line in process.stdout:
        lines.append(line)
        if "Stop" in line:
            return RunningStack(folder, process, "".join(lines), time.monotonic() - started)
    raise AssertionError(f"the stack did not start:\n{(folder / 'up.log').read_text()}")


def pytest_itemcollected(item: pytest.Function) -> None:
    """The stack keeps nearly a core busy while it is up, so `make` runs its tests apart from the others."""
    if "stack" in item.fixturenames:
        item.add_marker("whole_stack")
        item.add_marker("slow")


@pytest.fixture(scope="session")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStack]:
    """The running stack."""
    folder = tmp_path_factory.mktemp("stack")
    running = start(folder)
    try:
        yield running
    finally:
        running.stop(signal.SIGINT)


@pytest.fixture
def up() -> Iterator[Callable[[Path], RunningStack]]:
    """Starts `fivenines up` in a folder, as often as a test wants; what still runs at its end is stopped."""
    running: list[RunningStack] = []

    def begin(folder: Path) -> RunningStack:
        running.append(start(folder))
        return running[-1]

    yield begin
    for one in running:
        one.stop(signal.SIGTERM)


@pytest.fixture(scope="session")
def last_release() -> Iterator[Path]:
    """The source of the last release, which every user may read. As PYTHONPATH, it takes the place of this checkout."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)
        unpack_last_release(folder)
        locate = [sys.executable, "-P", "-c", "import fivenines; print(fivenines.__file__)"]
        assert subprocess.check_output(locate, env={"PYTHONPATH": name}, text=True).startswith(name)
        yield folder
