"""One child process runs a job again and again, and does not outlast its use."""

import asyncio
import os
import signal
import sys
from pathlib import Path

import pytest

from cfa.reports.generating import job_process, job_worker
from cfa.reports.generating.job_process import ReportFailed
from cfa.reports.generating.job_worker import JobWorker
from tests.cfa.shell_world import eventually
from tests.processes import running

pytestmark = pytest.mark.slow

PATIENCE_SECONDS = 60
JOB = """
import os, pathlib, sys, time

def job(code):
    with pathlib.Path(__file__).with_name("pids").open("a") as pids:
        print(os.getpid(), file=pids)
    exec(code)
"""
ENGINE = """
import asyncio, sys, {loop}
from cfa.reports.generating.job_worker import JobWorker

async def main():
    worker = JobWorker("job", "job")
    await worker.run("pass")
    await worker.run(sys.argv[1])
    await asyncio.sleep(600)

{loop}.run(main())
"""
HANG = "while True: time.sleep(0.01)"


@pytest.fixture
def pids(tmp_path, monkeypatch):
    """Provide the module ``job``, which runs the code that it is given. Return a function that lists each run's process."""
    (tmp_path / "job.py").write_text(JOB)
    (tmp_path / "pids").touch()
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    return lambda: [int(pid) for pid in (tmp_path / "pids").read_text().split()]


@pytest.fixture
async def worker(pids):
    worker = JobWorker("job", "job")
    yield worker
    await worker.close()
    assert all(map(has_ended, pids()))


def has_ended(pid):
    """Return whether a process is gone, or is an orphan's remains that a container's first process does not collect."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except FileNotFoundError, ProcessLookupError:
        return True


async def test_jobs_share_a_process_however_much_they_are_given_or_print(worker, pids):
    jobs = ["pass", "#" * 10**6, "print('x' * 10**6)", "print('warning' * 10**6, file=sys.stderr)"]
    await asyncio.gather(*map(worker.run, jobs))
    assert pids() == [pids()[0]] * len(jobs)


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("raise OSError('no space')", "no space"),
        ("raise KeyError(1)", "KeyError: 1"),
        ("os.kill(os.getpid(), 9)", "the report's process ended with status -9"),
        ("sys.exit(0)", "the report's process ended with status 0"),
    ],
)
async def test_a_crash_fails_only_its_own_job(worker, code, message):
    jobs = map(worker.run, ["print('a warning')", code, "pass"])
    before, failure, after = await asyncio.gather(*jobs, return_exceptions=True)
    assert (before, type(failure), str(failure), after) == (None, ReportFailed, message, None)


@pytest.mark.parametrize("code", [HANG, "while True: print('x' * 100)"])
async def test_a_job_that_hangs_is_killed_at_its_timeout(worker, pids, monkeypatch, code):
    await worker.run("pass")
    with monkeypatch.context() as patch:
        patch.setattr(job_process, "JOB_TIMEOUT_SECONDS", 0.3)
        with pytest.raises(ReportFailed, match="did not finish"):
            await worker.run(code)
    assert has_ended(pids()[0])
    await worker.run("pass")


async def test_a_cancelled_job_is_killed(worker, pids):
    job = asyncio.create_task(worker.run(HANG))
    await eventually(pids, PATIENCE_SECONDS)
    job.cancel()
    await asyncio.wait([job])
    assert has_ended(pids()[0])
    await worker.run("pass")


async def test_closing_does_not_wait_for_a_job(worker, pids):
    job = asyncio.create_task(worker.run(HANG))
    await eventually(pids, PATIENCE_SECONDS)
    await worker.close()
    with pytest.raises(ReportFailed):
        await job


async def test_an_idle_process_ends_and_the_next_job_gets_another(worker, pids, monkeypatch):
    monkeypatch.setattr(job_worker, "IDLE_SECONDS", 0)
    await worker.run("pass")
    await eventually(lambda: has_ended(pids()[0]), PATIENCE_SECONDS)
    await worker.run("pass")


async def test_a_process_is_not_idle_during_a_long_job(worker, pids, monkeypatch):
    monkeypatch.setattr(job_worker, "IDLE_SECONDS", 0.1)
    for code in ("pass", "time.sleep(0.2)", "pass"):
        await worker.run(code)
    assert len(set(pids())) == 1


@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
@pytest.mark.parametrize("code", ["pass", HANG])
async def test_a_killed_engine_leaves_no_process(tmp_path, pids, loop, code):
    with running([sys.executable, "-c", ENGINE.format(loop=loop), code], tmp_path / "log") as engine:
        await eventually(lambda: len(pids()) == 2, PATIENCE_SECONDS)
        os.kill(engine, signal.SIGKILL)
    await eventually(lambda: has_ended(pids()[0]), PATIENCE_SECONDS)
