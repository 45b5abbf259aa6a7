"""Fork the jobs of reports from a process that has already imported their libraries.

Starting Python takes longer than most jobs do. A forked job is still a process of its own, which gets its arguments
pickled and runs its program as ``__main__``.
"""

import asyncio
import multiprocessing
import os
import pickle
import runpy
import sys
import tempfile
import warnings
from functools import cache
from pathlib import Path

from fivenines_core.io.child_process import ChildFailed, run_module

PROGRAMS = ("cfa.reports.jobs", "cfa.customers.jobs", "cfa.customers.contract_pages.job", "cfa.excluding.jobs")
POLL_SECONDS = 0.02

_started_programs = set()


async def run_forked(command, arguments, timeout_seconds, *, end) -> bytes:
    """Do as ``run_module`` does. A program's first job gets a new Python, so its real start is tested too."""
    program = command[0]
    if program not in PROGRAMS or program not in _started_programs:
        _started_programs.add(program)
        return await run_module(command, arguments, timeout_seconds, end=end)

    context = await asyncio.to_thread(_start_server)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "input").write_bytes(pickle.dumps(arguments))
        child = context.Process(target=_run_program, args=(command, folder, dict(os.environ)))
        child.start()
        try:
            async with asyncio.timeout(timeout_seconds):
                while child.is_alive():
                    await asyncio.sleep(POLL_SECONDS)
        finally:
            child.kill()
            child.join()
        if child.exitcode:
            raise ChildFailed(child.exitcode, (folder / "errors").read_bytes())
        return (folder / "output").read_bytes()


@cache
def _start_server():
    """Return the context of multiprocessing, once its server has imported everything."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([__name__, *PROGRAMS, "weasyprint"])
    first = context.Process()
    first.start()
    first.join()
    return context


def _run_program(command, folder: Path, environment: dict[str, str]) -> None:
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = list(command)
    sys.stdin = (folder / "input").open()
    sys.stdout = (folder / "output").open("w")
    sys.stderr = (folder / "errors").open("w")
    warnings.filterwarnings("ignore", module="runpy")  # it warns that the program has been imported before
    runpy.run_module(command[0], run_name="__main__", alter_sys=True)
