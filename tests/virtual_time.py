"""Run a test's coroutine in virtual time, so that it never sleeps."""

import asyncio
from collections.abc import Callable
from typing import Any

from fivenines.practice.simulated_store.loop import VirtualLoop


def run_virtually(main: Callable[[], Any]) -> Any:
    """Run the coroutine that ``main`` returns on a new virtual loop, and return its result."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main())
