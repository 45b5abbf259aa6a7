"""The stack with the bundled store takes up a changed configuration: its supervisor restarts the processes (shell)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from fivenines.config import Config
from fivenines.config.changes import FIXED
from fivenines.embedded.part import REFUSED
from fivenines.embedded.parts import Part, parts_of
from fivenines.embedded.reloading import Refused, Reloader, Running
from fivenines.embedded.resolved import save
from fivenines.embedded.stack import READY_PATIENCE_SECONDS, Progress, Stack, running, with_hooks
from fivenines.embedded.supervisor import READY_POLL_SECONDS, status_of
from fivenines.embedded.wiring import resolve

HOLDER = "reload"
FOR_FAULTS = ("canary.admin_host", "canary.admin_ports", "traffic.admin_host", "traffic.admin_port")
"""Faults that are in force are lifted at these addresses."""


@contextlib.asynccontextmanager
async def reloadable(reloader: Reloader, progress: Progress) -> AsyncIterator[Stack]:
    """As :func:`~fivenines.embedded.stack.running`."""
    async with running(reloader.config, progress) as stack, reloader.serving(_Supervised(stack)):
        yield stack


class _Supervised(Running):
    fixed = (*FIXED, *FOR_FAULTS)

    def __init__(self, stack: Stack) -> None:
        self._stack = stack

    def resolve(self, given: Config) -> Config:
        if given.services:
            raise Refused("services cannot be added beside the bundled store; restart for them")
        return with_hooks(resolve(given, self._stack.topology, self._stack.config.state_dir))

    def parts(self, config: Config) -> tuple[Part, ...]:
        return parts_of(config, self._stack.topology)

    def save(self, given: Config, resolved: Config) -> None:
        save(resolved.state_dir, given, resolved)
        self._stack.config = resolved

    def report(self, *, successful: bool) -> None:
        marker = self._stack.config.state_dir / REFUSED
        if successful:
            marker.unlink(missing_ok=True)
        else:
            marker.touch()

    async def stop(self, part: Part) -> None:
        await self._stack.supervisor.shut_down(part.name, HOLDER)

    async def start(self, part: Part, _config: Config) -> None:
        """Until it listens: during an outage it may never be ready. A part that a fault holds down stays down."""
        supervisor = self._stack.supervisor
        child = supervisor.children[part.name]
        child.part, restarts = part, child.restarts
        await supervisor.release(part.name, HOLDER)
        async with asyncio.timeout(READY_PATIENCE_SECONDS):
            while not child.holders and await status_of(part.ready_url) is None:
                if child.restarts > restarts:
                    raise ChildProcessError(supervisor.last_words(part.name).strip())
                await asyncio.sleep(READY_POLL_SECONDS)
