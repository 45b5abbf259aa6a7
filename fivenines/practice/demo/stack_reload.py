"""Apply a configuration reload to the demo, by updating or restarting the child processes whose settings changed (shell).

Each region of the demo is one "stack": the bundled store and its monitoring, run by a supervisor.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from fivenines.config import Config
from fivenines.config.changes import RESTART_ONLY_KEYS
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded.component_runner import ComponentRunner, ReloadRejected
from fivenines.embedded.component_specs import ComponentSpec
from fivenines.embedded.reload_socket import ReloadRequest, find_reload_sockets, send_reload_request
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import save
from fivenines.practice.demo.component import COMPONENTS_FOLDER, RELOAD_REJECTED_FILE
from fivenines.practice.demo.real_services import has_real_service
from fivenines.practice.demo.stack import READY_TIMEOUT_SECONDS, Progress, Stack, running_regions, with_default_hooks
from fivenines.practice.demo.supervisor import READY_POLL_SECONDS, http_status
from fivenines.practice.demo.wiring import resolve, stack_components

HOLDER = "reload"
"""The name under which a reload tells the supervisor to keep a process down."""
FAULT_API_KEYS = ("canary.admin_host", "canary.admin_ports", "traffic.admin_host", "traffic.admin_port")
"""These cannot be reloaded, because active faults must be removed through these addresses."""


@contextlib.asynccontextmanager
async def reloadable_stack(reloader: Reloader, progress: Progress) -> AsyncIterator[Stack]:
    """Run the stacks of all regions with reload support, and yield the first region's stack."""
    async with running_regions(reloader.config, progress) as stacks, reloader.serving(_SupervisedComponents(stacks)):
        yield stacks[0]


class _SupervisedComponents(ComponentRunner):
    """A runner that restarts components through the supervisors of all regions."""

    fixed = (*RESTART_ONLY_KEYS, *FAULT_API_KEYS)

    def __init__(self, stacks: list[Stack]) -> None:
        self._stack = stacks[0]
        self._monitored_stacks = [stack for stack in stacks if not is_witness(stack.config)]
        """All regions but the witness, which is not monitored. A reload restarts a component in each of them."""

    def resolve(self, config: Config) -> Config:
        if not config.is_demo:
            raise ReloadRejected("services cannot be added beside the bundled store; restart for them")
        return _resolve_for_stack(config, self._stack)

    def components(self, config: Config) -> tuple[ComponentSpec, ...]:
        return stack_components(config, self._stack.topology)

    def further_sections(self, old: Config, new: Config) -> set[str]:
        # The console decides at its start whether a local browser may act without a token.
        sections = {"console"} if has_real_service(old) != has_real_service(new) else set()
        # The alarm engine sets its sample history aside only as it starts.
        if old.collector.sample_until != new.collector.sample_until:
            sections.add("cfa")
        return sections

    def warnings(self, config: Config) -> list[str]:
        old = self._stack.config
        new = self.resolve(config)
        warnings = []
        if has_real_service(new) and not has_real_service(old):
            warnings.append("the demo now monitors something of your own, so its console has no outage buttons")
        if old.collector.sample_until and not new.collector.sample_until:
            warnings.append(f"the demo's figures have sample history, so they move to {old.state_dir}/*-demo-*")
        return warnings

    def save(self, given: Config, resolved: Config) -> None:
        save(resolved.state_dir, given, resolved)
        self._stack.config = resolved
        for stack in self._monitored_stacks[1:]:
            region_config = region_configs(given)[stack.config.cluster.region]
            stack.config = _resolve_for_stack(region_config, stack)
            save(stack.config.state_dir, region_config, stack.config)

    def report(self, *, successful: bool) -> None:
        marker = self._stack.config.state_dir / RELOAD_REJECTED_FILE
        if successful:
            marker.unlink(missing_ok=True)
        else:
            marker.touch()

    async def stop(self, component: ComponentSpec) -> None:
        await asyncio.gather(*(stack.supervisor.shut_down(component.name, HOLDER) for stack in self._monitored_stacks))

    async def start(self, component: ComponentSpec, _config: Config) -> None:
        await _start(self._stack, component)
        for stack in self._monitored_stacks[1:]:
            regional_components = stack_components(stack.config, stack.topology)
            counterpart = next(candidate for candidate in regional_components if candidate.name == component.name)
            await _start(stack, counterpart)

    async def update(self, canary: ComponentSpec, _config: Config) -> None:
        for stack in self._monitored_stacks:
            await _update(stack, canary.name)


async def _update(stack: Stack, name: str) -> None:
    """Make a canary's process apply the saved configuration. One that does not respond is restarted instead."""
    child = stack.supervisor.children[name]
    if child.process is not None and await http_status(child.spec.ready_url) is not None:
        for path in find_reload_sockets(stack.config.state_dir / COMPONENTS_FOLDER, child.process.pid):
            with contextlib.suppress(OSError):
                if outcome := await asyncio.to_thread(send_reload_request, path, ReloadRequest()):
                    if outcome.problems:
                        raise ReloadRejected("\n".join(outcome.problems))
                    return
    await stack.supervisor.shut_down(name, HOLDER)
    await _start(stack, child.spec)


def _resolve_for_stack(config: Config, stack: Stack) -> Config:
    return with_default_hooks(resolve(config, stack.topology, stack.config.state_dir))


async def _start(stack: Stack, component: ComponentSpec) -> None:
    """Start a component and wait until its readiness URL responds with any status.

    It does not wait for status 200, because an outage may keep the component from becoming ready. A component that an
    injected fault keeps down stays down.
    """
    supervisor = stack.supervisor
    child = supervisor.children[component.name]
    child.spec = component
    restarts_before = child.restarts
    await supervisor.release(component.name, HOLDER)
    async with asyncio.timeout(READY_TIMEOUT_SECONDS):
        while not child.holders and await http_status(component.ready_url) is None:
            if child.restarts > restarts_before:
                raise ChildProcessError(supervisor.failure_summary(component.name).strip())
            await asyncio.sleep(READY_POLL_SECONDS)
