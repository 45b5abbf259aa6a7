"""Start and stop the stack: the bundled demo database (the "store") and its monitoring, as child processes (shell).

``fivenines demo`` and drills use this. It needs no setup: secrets, certificates and settings are generated.

Processes start in two waves. The first has the store, the collector, the alarm engine (``cfa``) and the console. The
second has the canaries and the sample traffic, which need the first. If the traffic process also serves the sample
shop, it starts in the first wave. A witness region, which only votes in replication, runs the store alone.
"""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import cluster.api.certificates
from cfa.config.mitigation import Hook, ScopeKind
from cluster.config.loopback import load_topology
from cluster.config.topology import Topology
from cluster.storage.format import OtherFormat, check
from fivenines.config import Config
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded import preflight, secrets
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.embedded.used_folder import demo_problem
from fivenines.practice.demo import control
from fivenines.practice.demo.fault_control import FaultControl
from fivenines.practice.demo.mitigation import Mitigations
from fivenines.practice.demo.store_component import save_store_settings
from fivenines.practice.demo.supervisor import Supervisor, http_status
from fivenines.practice.demo.wiring import resolve, stack_components
from fivenines.practice.demo.zone_states import admin_headers
from fivenines_core.model.listening import listener_url

Progress = Callable[[str], None]
READY_TIMEOUT_SECONDS = 60.0


class StackFailed(Exception):
    """The stack did not become ready; the message names the component and its log file."""


@dataclass
class Stack:
    """A stack that has been started. ``config`` is the resolved configuration."""

    config: Config
    topology: Topology
    supervisor: Supervisor
    faults: FaultControl
    mitigations: Mitigations
    started_at: float = field(default_factory=time.time)

    def state(self) -> dict[str, Any]:
        """Return the processes and addresses of the stack, as the body of the control socket's ``/state``."""
        processes = [
            {
                "name": name,
                "running": child.running,
                "ready_at": child.ready_at,
                "held": sorted(child.holders),
                "restarts": child.restarts,
            }
            for name, child in self.supervisor.children.items()
        ]
        console = listener_url(self.config.console.host, self.config.console.port)
        cfa = listener_url(self.config.cfa.host, self.config.cfa.port)
        return {"started_at": self.started_at, "pid": os.getpid(), "console": console, "cfa": cfa, "parts": processes}

    async def until_ready(self, progress: Progress, timeout_seconds: float = READY_TIMEOUT_SECONDS) -> None:
        """Wait for the store and collector, start the canaries, and wait for a first result from every probe.

        Raises :class:`StackFailed` if a component fails, and TimeoutError if the time runs out.
        """
        started = time.monotonic()
        async with asyncio.timeout(timeout_seconds):
            await self._wait_for_first_wave(progress)
            if not is_witness(self.config):
                await self._start_second_wave(progress)
        progress(f"ready in {time.monotonic() - started:.1f} s")

    async def _wait_for_first_wave(self, progress: Progress) -> None:
        children = self.supervisor.children
        # The alarm engine and the console become ready only with results from the canaries, which start later.
        waiting = {
            name
            for name, child in children.items()
            if child.spec.wave == 0 and child.spec.kind not in ("cfa", "console")
        }
        progress(f"starting {len(waiting)} parts: {', '.join(sorted(waiting))}")
        while waiting:
            self._raise_if_failed()
            for name in sorted(name for name in waiting if children[name].ready_at):
                progress(f"{name} is ready")
                waiting.discard(name)
            await asyncio.sleep(0.05)

    async def _start_second_wave(self, progress: Progress) -> None:
        for name, child in self.supervisor.children.items():
            if child.spec.wave == 1:
                await self.supervisor.start(name)
        progress("starting canaries and sample traffic; waiting for every cell's first answer")
        # A cell is one kind of probe that the canaries send repeatedly.
        url = f"{listener_url(self.config.console.host, self.config.console.port)}/api/health"
        while await http_status(url) != 200:
            self._raise_if_failed()
            await asyncio.sleep(0.1)

    def _raise_if_failed(self) -> None:
        failed = [name for name, child in self.supervisor.children.items() if child.failed]
        if failed:
            raise StackFailed(
                "\n".join([f"failed: {', '.join(failed)}", *map(self.supervisor.failure_summary, failed)])
            )


def prepare(config: Config) -> tuple[Config, Topology]:
    """Write the secrets, certificates and resolved configuration to disk; return the latter and the topology."""
    state_dir = config.state_dir.resolve()
    state_dir.mkdir(parents=True, exist_ok=True, mode=0o700)
    secrets.ensure(state_dir)
    topology = load_topology(config.cluster)
    resolved = with_default_hooks(resolve(config, topology, state_dir))
    cluster.api.certificates.ensure(resolved.cluster, topology)
    save(state_dir, config, resolved)
    save_store_settings(state_dir, resolved.cluster)
    return resolved, topology


def with_default_hooks(config: Config) -> Config:
    """Add mitigation hooks that call the stack's own control socket, unless the user has configured hooks."""
    mitigation = config.cfa.mitigation
    if mitigation.hooks:
        return config
    url, socket = "http://control/mitigations", control.socket_path(config.state_dir)
    kinds: tuple[tuple[str, ScopeKind], ...] = (
        ("shift-zone", "zone"),
        ("withdraw-router", "router"),
        ("roll-back", "version"),
    )
    # A rollback is never undone automatically: only an operator deploys that version again.
    hooks = tuple(Hook(name=name, on=on, url=url, socket=socket, undo=on != "version") for name, on in kinds)
    cfa = config.cfa.model_copy(update={"mitigation": mitigation.model_copy(update={"hooks": hooks})})
    return config.model_copy(update={"cfa": cfa})


@asynccontextmanager
async def running_stack(config: Config, progress: Progress) -> AsyncIterator[Stack]:
    """Start a stack, yield it once it is ready, and stop all its processes when the block ends.

    Raises :class:`~fivenines.embedded.preflight.StartupConflict` before anything starts, and :class:`StackFailed`.
    """
    console = listener_url(config.console.host, config.console.port)
    with preflight.lock_state_dir(config.state_dir.resolve(), console):
        check_demo_folder(config)
        resolved, topology = prepare(config)
        components = stack_components(resolved, topology)
        preflight.check_ports(components)
        _check_store_format(resolved.cluster.data_dir)
        stack = _assemble(resolved, topology)
        try:
            async with control.serve_control_socket(resolved.state_dir, stack.faults, stack.mitigations, stack.state):
                await _start(stack, progress)
                yield stack
        finally:
            await stack.faults.close()
            await stack.supervisor.stop()


@asynccontextmanager
async def running_regions(config: Config, progress: Progress) -> AsyncIterator[list[Stack]]:
    """Run one stack per region, like :func:`running_stack`.

    All regions start concurrently, because a strongly consistent global table needs two regions to be up.
    """
    cluster = config.cluster
    if cluster.region != cluster.region_names[0] or is_witness(config):
        raise StackFailed(
            "to start all regions, leave cluster.region out, and do not name the witness first in cluster.regions"
        )
    first, *others = region_configs(config).values()
    async with AsyncExitStack() as stacks:
        if not others:
            yield [await stacks.enter_async_context(running_stack(first, progress))]
            return

        async def start(region_config: Config) -> Stack:
            return await stacks.enter_async_context(
                running_stack(region_config, lambda line: progress(f"{region_config.cluster.region}: {line}"))
            )

        for other in others:
            secrets.share(first.state_dir, other.state_dir)
        async with asyncio.TaskGroup() as group:
            started = [group.create_task(start(region_config)) for region_config in (first, *others)]
        yield [task.result() for task in started]


def _assemble(config: Config, topology: Topology) -> Stack:
    """Create the stack's supervisor, fault control and mitigations, without starting any process."""
    supervisor = Supervisor(stack_components(config, topology), config.state_dir / RESOLVED, config.state_dir / "logs")
    headers = admin_headers(config)
    faults = FaultControl(config, topology, supervisor, headers)
    # A process that restarts has forgotten the faults that were sent to it.
    supervisor.on_ready = faults.resend_faults
    return Stack(config, topology, supervisor, faults, Mitigations(topology, faults, headers))


async def _start(stack: Stack, progress: Progress) -> None:
    children = stack.supervisor.children
    timeout_seconds = READY_TIMEOUT_SECONDS * len(stack.config.cluster.region_names)
    await asyncio.gather(*(stack.supervisor.start(name) for name, child in children.items() if child.spec.wave == 0))
    try:
        await stack.until_ready(progress, timeout_seconds)
    except TimeoutError as error:
        raise StackFailed(_not_ready_message(stack.supervisor, timeout_seconds)) from error


def _not_ready_message(supervisor: Supervisor, timeout_seconds: float) -> str:
    late = [name for name, child in supervisor.children.items() if child.ready_at is None]
    lines = [f"not ready after {timeout_seconds:g} s: {', '.join(late) or 'some cells have not answered'}"]
    return "\n".join([*lines, *map(supervisor.failure_summary, late)])


def check_demo_folder(config: Config) -> None:
    """Raise :class:`StartupConflict` if the state folder belongs to services of the user's own."""
    if problem := demo_problem(config):
        raise preflight.StartupConflict(problem)


def _check_store_format(data_dir: Path) -> None:
    """Raise :class:`StartupConflict` if the store's files have another format version."""
    try:
        check(data_dir)
    except OtherFormat as error:
        raise preflight.StartupConflict(str(error)) from error
