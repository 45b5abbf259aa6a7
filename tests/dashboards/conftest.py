"""A console with a fake alarm engine, both over real HTTP."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any

import pytest

from dashboards.config import ConsoleConfig
from dashboards.console.app import run
from dashboards.console.extension import Extension, MakeExtension
from tests.dashboards import samples
from tests.dashboards.fake_engine import FakeEngine, serving
from tests.ports import free_port


@dataclass
class RunningConsole:
    """A console that listens at ``url`` and reads from ``fake``."""

    url: str
    fake: FakeEngine


@contextlib.asynccontextmanager
async def console(
    answers: dict[str, Any], extension: MakeExtension = Extension, **settings: Any
) -> AsyncIterator[RunningConsole]:
    """Both, closed at the end."""
    async with serving(answers) as fake, asyncio.TaskGroup() as group:
        config = ConsoleConfig(port=free_port(), cfa=fake.url, **settings)
        ready = asyncio.Event()
        task = group.create_task(run(config, ready, None, extension))
        await ready.wait()
        try:
            yield RunningConsole(f"http://127.0.0.1:{config.port}", fake)
        finally:
            task.cancel()


@pytest.fixture
def start() -> Callable[[str], AbstractAsyncContextManager[RunningConsole]]:
    """Provide a function that runs a console over a named state of :mod:`samples`."""
    return lambda name: console(samples.state(name))
