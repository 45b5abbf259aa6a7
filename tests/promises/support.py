"""Helpers that the tests share with the recording scripts."""

import asyncio
import contextlib
import fcntl
import os
import tarfile
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

from aiohttp import web

HERE = Path(__file__).parent
FIXTURES = HERE / "fixtures"
TIMEOUT_SECONDS = 120.0


def releases_with_folder(kind: str) -> list[str]:
    """Return the releases that wrote a state folder of this kind, such as `teams`."""
    return sorted(path.name.partition("-")[0] for path in FIXTURES.glob(f"*-{kind}.tar.xz"))


def engine_file(folder: Path, fixture: str) -> Path:
    """Unpack the alarm engine's database from a fixture such as `5a8cf96e-groups`, and return its path."""
    with tarfile.open(FIXTURES / f"{fixture}.tar.xz") as archive:
        archive.extractall(folder, [member for member in archive if "cfa.sqlite" in member.name])
    return next(folder.rglob("cfa.sqlite"))


def environment_at(at: float) -> dict[str, str]:
    """Return the environment of a process that imports `tests.promises.clock`."""
    # Links are not resolved: a recording links to `tests` so that it does not import the product from this checkout.
    return os.environ | {"PROMISED_TIME": str(at), "PYTHONPATH": str(HERE.parents[1])}


def only_recorded_fields(value: Any, recorded: Any) -> Any:
    """Drop the fields that the recorded value lacks, because a later release may add some."""
    if isinstance(value, dict) and isinstance(recorded, dict):
        return {key: only_recorded_fields(item, recorded[key]) for key, item in value.items() if key in recorded}
    if isinstance(value, list) and isinstance(recorded, list) and len(value) == len(recorded):
        return [only_recorded_fields(*pair) for pair in zip(value, recorded, strict=True)]
    return value


def incident_fields(facts: dict[str, Any], *keys: str) -> dict[str, dict[str, Any]]:
    """Return these fields of each incident in the facts, by its id."""
    return {name: {key: incident[key] for key in keys} for name, incident in facts["incidents"].items()}


async def poll(condition: Callable[[], Awaitable[Any]], seconds: float = TIMEOUT_SECONDS) -> Any:
    """Return the condition's first true result, or its last result at the timeout."""
    deadline = time.monotonic() + seconds
    while not (result := await condition()) and time.monotonic() < deadline:
        await asyncio.sleep(0.2)
    return result


async def wait_until_stopped(process: asyncio.subprocess.Process) -> None:
    """Wait for a process that was told to stop. If it does not, kill it and fail, so that its ports are free again."""
    try:
        await asyncio.wait_for(process.wait(), TIMEOUT_SECONDS)
    except TimeoutError:
        process.kill()
        raise AssertionError(f"a process did not stop within {TIMEOUT_SECONDS:g} s of being told to") from None


@contextlib.contextmanager
def reserved_ports(module_file: str) -> Iterator[None]:
    """Wait until no test process of any checkout uses a module's fixed ports, and keep them out meanwhile."""
    lock = Path(tempfile.gettempdir(), f"fivenines-{os.getuid()}-{Path(module_file).stem}.lock")
    with lock.open("a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@contextlib.asynccontextmanager
async def serving(handler: Callable[[web.Request], Awaitable[web.Response]], port: int = 0) -> AsyncIterator[str]:
    """Serve every path with the handler on a loopback port, by default a free one, and yield the base URL."""
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", handler)
    runner = web.AppRunner(app, shutdown_timeout=0.1, auto_decompress=False)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", port).start()
        yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    finally:
        await runner.cleanup()
