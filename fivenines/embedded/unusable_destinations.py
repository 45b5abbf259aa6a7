"""Warn at the engine's start about destinations that cannot be used, and keep a ticket open until they can (shell).

The monitor starts all the same: one team's missing file must not cost the other teams their pages.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from fivenines.embedded.config_files import destination_problems
from fivenines.embedded.reloading import Reloader
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.tasks import in_background
from fivenines_core.wire.internal_problems import InternalProblemKind

COMPONENT = "destinations"
RECHECK_SECONDS = 10.0


@contextlib.asynccontextmanager
async def announcing_unusable_destinations(reloader: Reloader) -> AsyncIterator[None]:
    """Check the destinations now and, during the block, for as long as one of them cannot be used."""
    reloader.known_problems = problems = destination_problems(reloader.config)
    for problem in problems:
        reloader.announce(f"warning: a destination cannot be used: {problem}", failed=False)
    async with in_background(_report_until_repaired(reloader, problems), name=COMPONENT):
        yield


async def _report_until_repaired(reloader: Reloader, problems: list[str]) -> None:
    while problems:
        INTERNAL_PROBLEMS.report(InternalProblemKind.DESTINATION_UNUSABLE, COMPONENT, ". ".join(problems))
        await asyncio.sleep(RECHECK_SECONDS)
        problems = await asyncio.to_thread(destination_problems, reloader.config)
    reloader.known_problems = ()
    INTERNAL_PROBLEMS.clear(InternalProblemKind.DESTINATION_UNUSABLE, COMPONENT)
