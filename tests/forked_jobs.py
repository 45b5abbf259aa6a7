"""Fork the jobs of reports from a process that has already imported their libraries.

Starting Python takes longer than most jobs do. A forked job is still a process of its own, which gets its arguments
and returns its result pickled.
"""

import asyncio
import multiprocessing
import os
import pickle
import sys
import tempfile
from functools import cache
from pathlib import Path

from cfa.reports.generating.job_process import run_job
from fivenines_core.io.child_process import Child, ChildFailed

PROGRAMS = ("cfa.reports.jobs", "cfa.customers.jobs", "cfa.customers.contract_pages.job", "cfa.excluding.jobs")
POLL_SECONDS = 0.02

_started_programs = set()


class ForkedChild(Child):
    """A program's first job gets a new Python, so its real start is tested too."""

    def __init__(self, function, program, job, *, niceness) -> None:
        super().__init__(function, program, job, niceness=niceness)
        self._program = program
        self._job = job

    async def call_once(self, *arguments):
        """Run the job, and return its result."""
        if self._program not in PROGRAMS or self._program not in _started_programs:
            _started_programs.add(self._program)
            return await super().call_once(*arguments)

        context = await asyncio.to_thread(_start_server)
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            (folder / "input").write_bytes(pickle.dumps((self._program, self._job, *arguments)))
            child = context.Process(target=_run_job, args=(folder, dict(os.environ)))
            child.start()
            try:
                while child.is_alive():
                    await asyncio.sleep(POLL_SECONDS)
            finally:
                child.kill()
                child.join()
            if child.exitcode:
                raise ChildFailed(child.exitcode, (folder / "errors").read_bytes())
            return pickle.loads((folder / "output").read_bytes())


@cache
def _start_server():
    """Return the context of multiprocessing, once its server has imported everything."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([__name__, *PROGRAMS, "weasyprint"])
    first = context.Process()
    first.start()
    first.join()
    return context


def _run_job(folder: Path, environment: dict[str, str]) -> None:
    os.environ.clear()
    os.environ.update(environment)
    sys.stderr = (folder / "errors").open("w")
    result = run_job(*pickle.loads((folder / "input").read_bytes()))
    (folder / "output").write_bytes(pickle.dumps(result))
