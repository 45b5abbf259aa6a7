"""Apply a configuration reload to the stack with the bundled store, by restarting its child processes (shell)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from fivenines.config import Config
from fivenines.config.changes import FIXED
from fivenines.config.regions import is_witness, regions
from fivenines.embedded.part import REFUSED
from fivenines.embedded.parts import Part, parts_of
from fivenines.embedded.reloading import Refused, Reloader, Running
from fivenines.embedded.resolved import save
from fivenines.embedded.stack import READY_PATIENCE_SECONDS, Progress, Stack, running_regions, with_hooks
from fivenines.embedded.supervisor import READY_POLL_SECONDS, status_of
from fivenines.embedded.wiring import resolve

HOLDER = "reload"
FOR_FAULTS = ("canary.admin_host", "canary.admin_ports", "traffic.admin_host", "traffic.admin_port")
"""These cannot be reloaded, because active faults must be removed through these addresses."""


@contextlib.asynccontextmanager
async def reloadable(reloader: Reloader, progress: Progress) -> AsyncIterator[Stack]:
    """Run the stacks of all regions with reload support, and yield the first region's stack."""
    async with running_regions(reloader.config, progress) as stacks, reloader.serving(_Supervised(stacks)):
        yield stacks[0]


class _Supervised(Running):
    fixed = (*FIXED, *FOR_FAULTS)

    def __init__(self, stacks: list[Stack]) -> None:
        self._stack = stacks[0]
        self._watched = [stack for stack in stacks if not is_witness(stack.config)]
        """These stacks have the same components, and a reload restarts a component in all of them."""

    def resolve(self, given: Config) -> Config:
        if given.services:
            raise Refused("services cannot be added beside the bundled store; restart for them")
        return _resolved(given, self._stack)

    def parts(self, config: Config) -> tuple[Part, ...]:
        return parts_of(config, self._stack.topology)

    def save(self, given: Config, resolved: Config) -> None:
        save(resolved.state_dir, given, resolved)
        self._stack.config = resolved
        for stack in self._watched[1:]:
            region_config = regions(given)[stack.config.cluster.region]
            stack.config = _resolved(region_config, stack)
            save(stack.config.state_dir, region_config, stack.config)

    def report(self, *, successful: bool) -> None:
        marker = self._stack.config.state_dir / REFUSED
        if successful:
            marker.unlink(missing_ok=True)
        else:
            marker.touch()

    async def stop(self, part: Part) -> None:
        await asyncio.gather(*(stack.supervisor.shut_down(part.name, HOLDER) for stack in self._watched))

    async def start(self, part: Part, _config: Config) -> None:
        await _start(self._stack, part)
        for stack in self._watched[1:]:
            await _start(
                stack,
                next(candidate for candidate in parts_of(stack.config, stack.topology) if candidate.name == part.name),
            )


def _resolved(given: Config, stack: Stack) -> Config:
    return with_hooks(resolve(given, stack.topology, stack.config.state_dir))


async def _start(stack: Stack, part: Part) -> None:
    """Start a component and wait until it listens, not until it is ready, which an outage may prevent.

    A component that a fault keeps down stays down.
    """
    supervisor = stack.supervisor
    child = supervisor.children[part.name]
    child.part, restarts = part, child.restarts
    await supervisor.release(part.name, HOLDER)
    async with asyncio.timeout(READY_PATIENCE_SECONDS):
        while not child.holders and await status_of(part.ready_url) is None:
            if child.restarts > restarts:
                raise ChildProcessError(supervisor.last_words(part.name).strip())
            await asyncio.sleep(READY_POLL_SECONDS)
