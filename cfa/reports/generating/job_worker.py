"""Run one job many times in the same child process, which ends when it is idle (shell).

Starting Python and loading the libraries takes longer than writing a customer's files.
"""

import asyncio

from cfa.reports.generating.job_process import NICENESS, RUN_JOB, result_of
from fivenines_core.io.child_process import Child

IDLE_SECONDS = 30.0
"""Long enough for a mail server to take a batch of reports."""


class JobWorker:
    """Callers take turns. A job that fails, hangs or is cancelled ends the process, and the next one starts another."""

    def __init__(self, job: str, program: str) -> None:
        self._child = Child(RUN_JOB, program, job, niceness=NICENESS)
        self._idle_timer: asyncio.Task[None] | None = None
        self._turn = asyncio.Lock()

    async def run(self, *arguments: object) -> None:
        """Run the job once, or raise ``ReportFailed``."""
        async with self._turn:
            self._cancel_idle_timer()
            await result_of(self._child.call(*arguments))
            self._idle_timer = asyncio.create_task(self._close_when_idle())

    async def close(self) -> None:
        """End the process. A job that is under way fails."""
        await self._child.close()
        # A job that was still starting its process, or waiting for its turn, leaves one behind.
        async with self._turn:
            self._cancel_idle_timer()
            await self._child.close()

    def _cancel_idle_timer(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()

    async def _close_when_idle(self) -> None:
        await asyncio.sleep(IDLE_SECONDS)
        async with self._turn:
            await self._child.close()
