"""Fuzzing a real collector process over sockets, and comparing its responses with its counts."""

import asyncio
import contextlib
import json
import os
import random
import signal
import sys
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp
import yaml

from tests.fuzz import attacks
from tests.fuzz.attacks import TOKEN, Attack
from tests.fuzz.routes import ROUTES, Route
from tests.ports import free_port

WORKERS = 8
TIMEOUT_SECONDS = 20.0
REQUEST_SECONDS = 2.0
"""The collector's patience with half a request, short so that slow attacks end within a short run too."""
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")


@dataclass(slots=True)
class Report:
    """What happened. ``silent``: attacks that may go unanswered and did; ``wrong``: what must not be."""

    seconds: float = 0.0
    attacks: Counter[str] = field(default_factory=Counter)
    statuses: Counter[int] = field(default_factory=Counter)
    refused: Counter[tuple[str, str]] = field(default_factory=Counter)
    silent: int = 0
    wrong: list[str] = field(default_factory=list)
    rss_bytes: list[tuple[float, int]] = field(default_factory=list)
    routes: tuple[str, ...] = ()
    counted: dict[str, float] = field(default_factory=dict)

    @property
    def answers(self) -> int:
        """How many answers came."""
        return self.statuses.total()

    def growth_bytes(self) -> int:
        """Of the resident memory, from the end of the first third (warm by then) to the last tenth: highest against highest."""
        total = self.rss_bytes[-1][0]
        warm = max(size for at, size in self.rss_bytes if at <= total / 3)
        late = max(size for at, size in self.rss_bytes if at >= total * 0.9)
        return late - warm

    def summary(self) -> str:
        """For a person."""
        sizes = [size for _, size in self.rss_bytes]
        lines = [
            f"{self.attacks.total()} attacks in {self.seconds:.0f} s at {', '.join(self.routes)}: {dict(self.attacks)}",
            f"{self.answers} answers: {dict(sorted(self.statuses.items()))}; {self.silent} ended without one, as they may",
            f"typed refusals: {dict(sorted((word, n) for (_, word), n in self.refused.items()))}",
            f"resident memory: {min(sizes) >> 20} to {max(sizes) >> 20} MiB, growth after warm-up {self.growth_bytes() / 2**20:.1f} MiB",
        ]
        return "\n".join([*lines, *self.wrong[:20]])


@contextlib.asynccontextmanager
async def collector(folder: Path) -> AsyncIterator[tuple[asyncio.subprocess.Process, int]]:
    """A collector with a token; its process and port."""
    port = free_port()
    (folder / "token").write_text(TOKEN)
    section = {
        "port": port, "data_dir": str(folder / "data"), "token_file": str(folder / "token"), "request_seconds": REQUEST_SECONDS,
        "logs": [{"service": "fuzz", "part": "host"}],
    }  # fmt: skip
    (folder / "fivenines.yaml").write_text(yaml.safe_dump({"collector": section}))
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "fivenines.practice.demo.component", "collector",
        "--config", str(folder / "fivenines.yaml"),
        env={**os.environ, "FIVENINES_LOG": os.environ.get("FIVENINES_LOG", "CRITICAL")},
    )  # fmt: skip
    try:
        async with aiohttp.ClientSession() as session, asyncio.timeout(30):
            while True:
                with contextlib.suppress(aiohttp.ClientError):
                    async with session.get(f"http://127.0.0.1:{port}/ready") as answer:
                        if answer.status == 200:
                            break
                await asyncio.sleep(0.1)
        yield process, port
    finally:
        if process.returncode is None:
            process.send_signal(signal.SIGTERM)
        await process.wait()


async def storm(folder: Path, *, seconds: float, seed: int, routes: tuple[Route, ...] = ROUTES) -> Report:
    """Attack for so long; everything that must be true at the end is in ``Report.wrong`` when it is not."""
    report = Report()
    async with collector(folder) as (process, port):
        open_routes = await _open(port, routes)
        report.routes = tuple(route.path for route in open_routes)
        before = await metrics(port)
        began = time.monotonic()
        numbers = iter(range(1, 10**9))
        async with asyncio.TaskGroup() as group:
            watcher = group.create_task(_watch(process.pid, report, began))
            workers = [
                group.create_task(_work(_attackers(f"{seed}/{i}", open_routes, numbers), port, began + seconds, report))
                for i in range(WORKERS)
            ]
            await asyncio.wait(workers)
            watcher.cancel()
        report.seconds = time.monotonic() - began
        await asyncio.sleep(REQUEST_SECONDS + 1.5)  # what is still dripping is closed by now
        after = await metrics(port)
        report.counted = {key: value - before.get(key, 0) for key, value in after.items()}
        await _check_still_works(port, report)
        if process.returncode is not None:
            report.wrong.append(f"the collector ended with {process.returncode}")
    _compare(report, open_routes)
    return report


async def _open(port: int, routes: tuple[Route, ...]) -> tuple[Route, ...]:
    found = []
    async with aiohttp.ClientSession(headers={"Authorization": f"Bearer {TOKEN}"}) as session:
        for route in routes:
            url = f"http://127.0.0.1:{port}{route.path}"
            async with session.post(url, data=b"") as answer:
                if answer.status == 404:
                    continue
            found.append(route)
            for body in route.opening:
                async with session.post(url, data=body, headers={"Content-Type": route.kind}) as answer:
                    answer.raise_for_status()
    return tuple(found)


async def _watch(pid: int, report: Report, began: float) -> None:
    while True:
        pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])  # noqa: ASYNC240 (procfs does not block)
        report.rss_bytes.append((time.monotonic() - began, pages * PAGE_BYTES))
        await asyncio.sleep(0.25)


async def _work(
    attackers: Iterator[tuple[random.Random, Route, Attack]], port: int, ends: float, report: Report
) -> None:
    while time.monotonic() < ends:
        rng, route, attack = next(attackers)
        report.attacks[attack.name] += 1
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS):
                answers = await _carry_out(rng, attack, port)
        except TimeoutError:
            report.wrong.append(
                f"{attack.name} at {route.path}: not answered and not closed: {attack.sends[0][:300]!r}"
            )
            continue
        _note(report, route, attack, answers)


def _attackers(
    seed: str, routes: tuple[Route, ...], numbers: Iterator[int]
) -> Iterator[tuple[random.Random, Route, Attack]]:
    """What one worker does, one after another; the same seed gives the same, but for the numbers and the time."""
    rng = random.Random(seed)
    while True:
        route, attack = attacks.any_of(rng, routes, next(numbers))
        yield rng, route, attack


async def _carry_out(rng: random.Random, attack: Attack, port: int) -> list[tuple[int, bytes]]:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    answers: list[tuple[int, bytes]] = []
    try:
        with contextlib.suppress(ConnectionError):
            for piece in attack.sends:
                writer.write(piece)
                await writer.drain()
                if attack.slow:
                    await asyncio.sleep(rng.random() * 0.1)
        if attack.name == "hung_up":
            return answers
        if attack.answers == 0 and not attack.slow:
            with contextlib.suppress(ConnectionError, NotImplementedError):
                writer.write_eof()
        with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
            while len(answers) < max(1, attack.answers):
                answers.append(await _answer(reader))
            if attack.answers == 0:
                while True:
                    answers.append(await _answer(reader))
    finally:
        writer.close()
        with contextlib.suppress(ConnectionError):
            await writer.wait_closed()
    return answers


async def _answer(reader: asyncio.StreamReader) -> tuple[int, bytes]:
    """One HTTP answer; IncompleteReadError when the connection ends first."""
    lines = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
    fields = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines[1:])}
    status = int(lines[0].split()[1])
    if fields.get("transfer-encoding") == "chunked":
        body = b""
        while size := int((await reader.readuntil(b"\r\n")).strip(), 16):
            body += (await reader.readexactly(size + 2))[:-2]
        await reader.readexactly(2)
        return status, body
    return status, await reader.readexactly(int(fields.get("content-length", 0)))


def _note(report: Report, route: Route, attack: Attack, answers: list[tuple[int, bytes]]) -> None:
    if len(answers) < attack.answers and not any(status in (400, 401, 413, 415, 503) for status, _ in answers):
        report.wrong.append(
            f"{attack.name} at {route.path}: {len(answers)} answers, not {attack.answers}: {attack.sends[0][:300]!r}"
        )
    if not answers:
        report.silent += 1
    for status, body in answers:
        report.statuses[status] += 1
        has_worker_failed = status == 503 and b"not_counted" in body
        if (status >= 500 and status != 503) or has_worker_failed:
            report.wrong.append(f"{attack.name} at {route.path}: {status} {body[:200]!r}")
        if attack.good and status not in (200, 201, 202, 204, 409):
            report.wrong.append(f"a good body was refused at {route.path}: {status} {body[:200]!r}")
        if attack.name == "stranger" and status != 401:
            report.wrong.append(f"a stranger got {status} at {route.path}: {body[:200]!r}")
        if status >= 400 and attack.name not in ("asked", "noise", "headers"):
            _typed(report, route, attack, status, body)


def _typed(report: Report, route: Route, attack: Attack, status: int, body: bytes) -> None:
    try:
        word = json.loads(body)["error"]
    except ValueError, KeyError, TypeError:
        report.wrong.append(f"{route.path}: {status} without a reason: {body[:200]!r}")
        return
    if word != "not_http" or attack.answers > 0:  # what was no HTTP reaches no route, and is counted by status
        report.refused[route.path, word] += 1


async def metrics(port: int) -> dict[str, float]:
    """The collector's own figures, by sample."""
    async with aiohttp.ClientSession() as session, session.get(f"http://127.0.0.1:{port}/metrics") as answer:
        text = await answer.text()
    return {
        line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in text.splitlines() if line and line[0] != "#"
    }


async def _check_still_works(port: int, report: Report) -> None:
    """Check that the collector still accepts a good batch."""
    good = attacks.good(random.Random(0), ROUTES[0], 10**9)
    answers = await _carry_out(random.Random(0), good, port)
    if [status for status, _ in answers] != [200]:
        report.wrong.append(f"a good batch at the end was not taken: {answers}")


def _compare(report: Report, routes: tuple[Route, ...]) -> None:
    """Compare the responses with the collector's counts, which may be higher only by requests that did not wait."""
    counted = Counter[int]()
    for sample, value in report.counted.items():
        if sample.startswith("collector_answers_total"):
            counted[int(sample.partition('status="')[2].partition('"')[0])] += int(value)
    counted[200] -= 1  # the page of figures that was read before
    unread = report.attacks["hung_up"] + report.attacks["dripping"] + report.silent
    for status, count in report.statuses.items():
        if not 0 <= counted[status] - count <= unread:
            report.wrong.append(
                f"{count} answers {status}, {counted[status]} counted, {unread} did not wait for theirs"
            )
    for route in routes:
        if route.refused is None:
            continue
        for (path, word), count in report.refused.items():
            elsewhere = ("not_found", "method_not_allowed", *(("unauthorized",) if route is not ROUTES[0] else ()))
            if path == route.path and word not in elsewhere:
                in_metrics = report.counted.get(f'{route.refused}{{reason="{word}"}}', 0)
                if not 0 <= in_metrics - count <= unread:
                    report.wrong.append(f"{path}: {count} refusals for {word}, {in_metrics:.0f} counted")
