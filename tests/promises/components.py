"""Runs components in one process with its clock set to PROMISED_TIME: ``python -m tests.promises.components CONFIG``.

Each line of standard input starts or gracefully stops one: ``start zone az1``, ``stop collector``. The name of a stopped
component is printed. The end of the input stops the rest.
"""

import asyncio
import sys
from pathlib import Path

import tests.promises.clock  # noqa: F401  # before the product, which keeps references to time.time
from fivenines.config import load
from fivenines.embedded.programs import component_coroutine
from fivenines.embedded.runtime import configure_logging
from fivenines.practice.demo.stack import prepare


async def main(path: Path) -> None:
    """Start and stop components until the input ends."""
    config, _ = prepare(load(path))
    tasks: dict[str, asyncio.Task[None]] = {}
    while line := await asyncio.to_thread(sys.stdin.readline):
        verb, component = line.strip().split(" ", 1)
        if verb == "start":
            kind, _, zone = component.partition(" ")
            tasks[component] = asyncio.ensure_future(component_coroutine(kind, config, zone))  # type: ignore[arg-type]
        else:
            await _stop(tasks.pop(component))
            print(component, flush=True)
    for task in reversed(tasks.values()):
        await _stop(task)


async def _stop(task: asyncio.Task[None]) -> None:
    """Stop a component as SIGTERM does."""
    task.cancel()
    for error in await asyncio.gather(task, return_exceptions=True):
        if not isinstance(error, asyncio.CancelledError | None):
            raise error


if __name__ == "__main__":
    configure_logging()
    asyncio.run(main(Path(sys.argv[1])))
