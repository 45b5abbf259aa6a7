"""Run a job, usually one of :mod:`cfa.reports.jobs`, in a child process (shell).

A report takes seconds of CPU and loads large libraries. Inside the alarm engine it would hold the GIL and delay alarm
evaluation, and its memory would not be released.
"""

import asyncio
import contextlib
import pickle
import sys
from asyncio.subprocess import PIPE

JOB_TIMEOUT_SECONDS = 1800.0


class ReportFailed(OSError):
    """A report could not be generated or delivered. The message gives the cause."""


async def run_in_child(job: str, *arguments: object, program: str = "cfa.reports.jobs") -> bytes:
    """Run a job and return its standard output, or raise :class:`ReportFailed`. Cancelling kills the process."""
    command = (sys.executable, "-P", "-m", program, job)
    child = await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=PIPE, stderr=PIPE)
    try:
        output, errors = await asyncio.wait_for(child.communicate(pickle.dumps(arguments)), JOB_TIMEOUT_SECONDS)
    except TimeoutError:
        raise ReportFailed(f"the report's process did not finish within {JOB_TIMEOUT_SECONDS:.0f} s") from None
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
        await child.wait()
    if child.returncode:
        last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]
        raise ReportFailed(last_line or f"the report's process ended with status {child.returncode}")
    return output
