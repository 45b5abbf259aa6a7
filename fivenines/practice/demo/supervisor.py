"""Supervise the demo's child processes, one per component (shell).

The supervisor starts each process, and restarts it with a backoff when it exits. It can also kill or freeze a process
to simulate a fault. A fault or reload that needs a process to stay down places a named "hold" on it, and the process
starts again when the last hold is released.
"""

import asyncio
import contextlib
import logging
import os
import shutil
import signal
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp

from fivenines.embedded.component_specs import ComponentSpec
from fivenines.practice.demo import store_component
from fivenines.practice.demo.log_errors import last_errors
from fivenines_core.io.child_process import module_command
from fivenines_core.io.http_client import http_session
from fivenines_core.io.tasks import cancel_and_wait

logger = logging.getLogger("fivenines")
MAX_LOG_BYTES = 20 * 1024 * 1024
LOG_POLL_SECONDS = 60.0
READY_POLL_SECONDS = 0.1
STOP_TIMEOUT_SECONDS = 8.0
RESTART_DELAYS_SECONDS = (0.5, 1.0, 2.0, 4.0, 5.0)
"""The wait before the first restart, the second, and so on. The last one applies to all further restarts."""
INSUFFICIENT_STORAGE = 507


@dataclass(slots=True)
class ChildProcess:
    """A component and the state of its process.

    ``holders`` names the faults or reloads that keep the process down. ``ready_at`` is when it became ready, in UTC
    epoch seconds. ``restarts`` counts its unexpected exits. ``refused`` is True if a disk problem keeps it from
    becoming ready. ``log_start`` is the log offset at which this process began writing.
    """

    spec: ComponentSpec
    process: asyncio.subprocess.Process | None = None
    holders: set[str] = field(default_factory=set)
    ready_at: float | None = None
    restarts: int = 0
    refused: bool = False
    log_start: int = 0

    @property
    def running(self) -> bool:
        """True if its process has started and not exited."""
        return self.process is not None and self.process.returncode is None

    @property
    def failed(self) -> bool:
        """True if it has exited unexpectedly, or cannot become ready by waiting."""
        return self.restarts > 0 or self.refused


class Supervisor:
    """Keeps each component's process running, unless a fault or reload keeps it down."""

    def __init__(self, components: tuple[ComponentSpec, ...], config_file: Path, logs_dir: Path) -> None:
        self.children = {component.name: ChildProcess(component) for component in components}
        self.on_ready: Callable[[str], Awaitable[None]] | None = None
        self._config_file = config_file
        self._logs_dir = logs_dir
        # Each child watches the read end, and stops when the write end closes because the supervisor has exited.
        self._pipe_read, self._pipe_write = os.pipe()
        self._tasks: set[asyncio.Task[None]] = set()
        self._stopping = False

    async def start(self, name: str) -> None:
        """Start a component's process, and restart it whenever it exits unexpectedly."""
        child = self.children[name]
        if self._stopping or child.running or child.holders:
            return
        child.ready_at = None
        with self._open_log(name) as log:
            child.process = await asyncio.create_subprocess_exec(
                *self._command(child.spec),
                stdin=asyncio.subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=(self._pipe_read,),
                start_new_session=True,  # the supervisor, not the terminal, handles Ctrl-C
            )
        self._spawn_task(self._restart_on_exit(child, child.process))
        self._spawn_task(self._report_ready(child, child.process))
        self._spawn_task(self._limit_log(child, child.process))

    def _command(self, spec: ComponentSpec) -> list[str]:
        if spec.kind in store_component.KINDS:
            program = store_component.__name__
            config_file = self._config_file.with_name(store_component.SETTINGS_FILE)
        else:
            program = "fivenines.practice.demo.component"
            config_file = self._config_file
        arguments = [spec.kind, "--config", str(config_file), "--parent-pipe", str(self._pipe_read)]
        if spec.zone:
            arguments += ["--zone", spec.zone]
        return module_command(program, *arguments)

    async def _limit_log(self, child: ChildProcess, process: asyncio.subprocess.Process) -> None:
        """Rotate the log while the process runs. The process keeps it open, so copy and empty the file."""
        path = self._logs_dir / f"{child.spec.name}.log"
        while process.returncode is None:
            await asyncio.sleep(LOG_POLL_SECONDS)
            with contextlib.suppress(OSError):
                if path.stat().st_size > MAX_LOG_BYTES:
                    path.with_suffix(".log.1").touch(0o600)
                    await asyncio.to_thread(shutil.copyfile, path, path.with_suffix(".log.1"))
                    os.truncate(path, 0)
                    child.log_start = 0

    @contextlib.contextmanager
    def _open_log(self, name: str) -> Iterator[int]:
        """Yield a descriptor for appending to the component's log; a large log is rotated, keeping one old file."""
        path = self._logs_dir / f"{name}.log"
        try:
            self._logs_dir.mkdir(parents=True, exist_ok=True)
            if path.exists() and path.stat().st_size > MAX_LOG_BYTES:
                path.replace(path.with_suffix(".log.1"))
            handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        except OSError as error:
            logger.warning("cannot write to %s: %s; %s runs without a log", path, error.strerror, name)
            handle = os.open(os.devnull, os.O_WRONLY)
        self.children[name].log_start = os.fstat(handle).st_size
        try:
            yield handle
        finally:
            os.close(handle)

    def failure_summary(self, name: str) -> str:
        """Return the component's name, the last errors that its process logged, and the path of the log."""
        path = self._logs_dir / f"{name}.log"
        output = b""
        with contextlib.suppress(OSError):
            output = path.read_bytes()[self.children[name].log_start :]
        errors = last_errors(output.decode(errors="replace")) or ["it printed nothing"]
        return "\n    ".join([f"  {name}:", *errors, f"(full log: {path})"])

    async def _restart_on_exit(self, child: ChildProcess, process: asyncio.subprocess.Process) -> None:
        code = await process.wait()
        child.ready_at = None
        if self._stopping or child.holders or child.process is not process:
            return
        child.restarts += 1
        delay = RESTART_DELAYS_SECONDS[min(child.restarts, len(RESTART_DELAYS_SECONDS)) - 1]
        logger.warning("part_ended part=%s code=%s restart_in_seconds=%.1f", child.spec.name, code, delay)
        await asyncio.sleep(delay)
        await self.start(child.spec.name)

    async def _report_ready(self, child: ChildProcess, process: asyncio.subprocess.Process) -> None:
        """Poll the readiness URL until it returns 200 or the process exits; on 200, call ``on_ready``."""
        while process.returncode is None:
            status = await http_status(child.spec.ready_url)
            child.refused = status == INSUFFICIENT_STORAGE
            if status == 200:
                child.ready_at = time.time()
                if self.on_ready:
                    await self.on_ready(child.spec.name)
                return
            await asyncio.sleep(READY_POLL_SECONDS)

    async def hold_and_wait(self, name: str, holder: str) -> None:
        """Kill the process with SIGKILL, wait until it has exited, and keep it down until :meth:`release`."""
        child = self.children[name]
        child.holders.add(holder)
        _signal(child, signal.SIGKILL)
        if child.process is not None:
            await child.process.wait()

    async def release(self, name: str, holder: str) -> None:
        """Drop one hold on a component, and start it if no other remains."""
        self.children[name].holders.discard(holder)
        await self.start(name)

    def freeze(self, name: str) -> None:
        """Pause the process with SIGSTOP."""
        _signal(self.children[name], signal.SIGSTOP)

    def thaw(self, name: str) -> None:
        """Resume a paused process with SIGCONT."""
        _signal(self.children[name], signal.SIGCONT)

    async def restart(self, name: str) -> None:
        """Restart gracefully: send SIGTERM, wait for the exit, and start again."""
        holder = f"restart-{time.monotonic_ns()}"
        await self.shut_down(name, holder)
        await self.release(name, holder)

    async def shut_down(self, name: str, holder: str) -> None:
        """Send SIGTERM, wait for the exit, and keep the process down until :meth:`release`."""
        self.children[name].holders.add(holder)
        await self._terminate(self.children[name])

    async def _terminate(self, child: ChildProcess) -> None:
        process = child.process
        if process is None or process.returncode is not None:
            return
        # A frozen process cannot handle SIGTERM, so resume it first.
        _signal(child, signal.SIGCONT)
        _signal(child, signal.SIGTERM)
        try:
            await asyncio.wait_for(process.wait(), STOP_TIMEOUT_SECONDS)
        except TimeoutError:
            logger.warning("part_did_not_stop part=%s; killed", child.spec.name)
            _signal(child, signal.SIGKILL)
            await process.wait()

    async def stop(self) -> None:
        """Terminate all processes and wait until they have exited."""
        self._stopping = True
        await asyncio.gather(*(self._terminate(child) for child in self.children.values()))
        await cancel_and_wait(*self._tasks)
        for end in (self._pipe_read, self._pipe_write):
            with contextlib.suppress(OSError):
                os.close(end)

    def _spawn_task(self, coroutine: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


async def http_status(url: str) -> int | None:
    """Return the HTTP status of a GET of ``url``, or None if there is no response within a second."""
    timeout = aiohttp.ClientTimeout(total=1.0)
    try:
        async with http_session(timeout=timeout) as session, session.get(url) as response:
            return response.status
    except aiohttp.ClientError, TimeoutError, OSError:
        return None


def _signal(child: ChildProcess, number: int) -> None:
    if child.running and child.process is not None:
        with contextlib.suppress(ProcessLookupError):
            child.process.send_signal(number)
