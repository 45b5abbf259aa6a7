"""Run a job in a child process (shell).

A *job* is a function of a *program*, a module such as :mod:`cfa.reports.jobs` that only the child imports. A report
takes seconds of CPU and loads large libraries. Inside the alarm engine it would hold the GIL and delay alarm
evaluation, and its memory would not be released.
"""

import asyncio
import gc
import importlib
import sys
from collections.abc import Awaitable
from functools import cache
from types import ModuleType
from typing import Any, NamedTuple

from cfa.feeds.port import FeedUnavailable
from fivenines_core.io.child_process import Child, ChildFailed

JOB_TIMEOUT_SECONDS = 1800.0
NICENESS = 5
RUN_JOB = f"{__name__}:run_job"


class Output(NamedTuple):
    """A report that was asked for, and the end of the latest counts that were read for it."""

    body: bytes
    read_until: float


class ReportFailed(OSError):
    """A report could not be generated or delivered. The message gives the cause."""


async def run_in_child(
    job: str, *arguments: object, program: str = "cfa.reports.jobs", niceness: int = NICENESS
) -> Any:
    """Run a job and return its result, or raise :class:`ReportFailed`. Cancelling stops the process."""
    child = Child(RUN_JOB, program, job, niceness=niceness)
    return await result_of(child.call_once(*arguments))


async def result_of(call: Awaitable[object]) -> object:
    """Wait for the call of a job. Raises :class:`ReportFailed` if it fails or takes too long."""
    try:
        return await asyncio.wait_for(call, JOB_TIMEOUT_SECONDS)
    except TimeoutError:
        raise ReportFailed(f"the report's process did not finish within {JOB_TIMEOUT_SECONDS:.0f} s") from None
    except ChildFailed as error:
        raise ReportFailed(error.last_line or f"the report's process ended with status {error.status}") from None


def run_job(program: str, job: str, *arguments: object) -> object:
    """In the child, return the job's result, or exit with the cause of its failure."""
    function = getattr(_load(program), job)
    try:
        return function(*arguments)
    except FeedUnavailable as error:
        sys.exit(f"the collector's ledger: {error}")
    except (OSError, ValueError) as error:
        sys.exit(str(error))


@cache
def _load(program: str) -> ModuleType:
    module = importlib.import_module(program)
    gc.freeze()
    gc.set_threshold(20_000)  # a report builds many objects that live to its end
    return module
