"""A function runs in a child process, which does not outlive its use."""

import asyncio
import os
import signal

import pytest
import uvloop

from fivenines_core.io import child_process
from fivenines_core.io.child_process import Child, ChildFailed

pytestmark = pytest.mark.slow

LOWEST_PRIORITY = 19
JOB = """
import os, pathlib, signal, sys, time
scratch = pathlib.Path(__file__).with_name("scratch")

def run(code):
    names = {}
    exec(code, globals(), names)
    return names.get("result")
"""
SLEEPER = """
signal.signal(signal.SIGTERM, {handler})
scratch.write_text(str(os.getpid()))
time.sleep(60)
"""


@pytest.fixture
async def child(tmp_path, monkeypatch):
    """Provide a child that runs the code that it is given, and returns its variable ``result``."""
    (tmp_path / "job.py").write_text(JOB)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    child = Child("job:run", niceness=3)
    yield child
    await child.close()


async def test_a_child_runs_at_a_lower_priority(child):
    assert await child.call("result = os.nice(0)") == min(os.nice(0) + 3, LOWEST_PRIORITY)


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_what_a_function_prints_does_not_garble_a_large_result(child, run):
    code = "print('x' * 10**6); print('x' * 10**6, file=sys.stderr); result = b'y' * 10**7" + " " * 10**6
    assert run(child.call_once(code)) == b"y" * 10**7


async def test_a_failure_has_the_status_and_the_last_line(child):
    with pytest.raises(ChildFailed) as raised:
        await child.call("raise OSError('no space')")
    assert (raised.value.status, raised.value.last_line) == (1, "OSError: no space")


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_a_child_that_cannot_start_fails_though_it_has_not_read_its_arguments(run):
    with pytest.raises(ChildFailed) as raised:
        run(Child("no_such_module:run", niceness=0).call("x" * 10**7))
    assert raised.value.last_line == "ModuleNotFoundError: No module named 'no_such_module'"


async def test_the_arguments_are_not_on_the_command_line(child):
    assert "hunter2" not in await child.call("result = str(sys.orig_argv)  # hunter2")


async def test_a_file_in_the_current_folder_replaces_no_module(child, tmp_path, monkeypatch):
    (tmp_path / "settings").mkdir()
    monkeypatch.chdir(tmp_path / "settings")
    (tmp_path / "settings" / "pickle.py").write_text("raise SystemExit")
    assert await child.call("result = 1") == 1


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
async def test_a_child_leaves_the_signals_of_a_terminal_to_its_parent(child, number):
    pid = await child.call("result = os.getpid()")
    os.kill(pid, number)
    assert await child.call("result = os.getpid()") == pid


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_a_child_that_floods_its_output_is_stopped_at_the_timeout(child, run):
    with pytest.raises(TimeoutError):
        run(asyncio.wait_for(child.call("while True: print('x' * 100, file=sys.stderr)"), 0.3))


@pytest.mark.parametrize(
    ("handler", "stop_seconds", "leaves_scratch"),
    [("signal.SIG_IGN", 1, True), ("lambda *_: sys.exit(scratch.unlink())", 30, False)],
)
async def test_a_cancelled_child_may_clean_up_and_is_then_killed(
    child, tmp_path, monkeypatch, *, handler, stop_seconds, leaves_scratch
):
    monkeypatch.setattr(child_process, "STOP_SECONDS", stop_seconds)
    scratch = tmp_path / "scratch"
    scratch.touch()
    running = asyncio.create_task(child.call(SLEEPER.format(handler=handler)))
    while not (pid := scratch.read_text()):
        assert not running.done()
        await asyncio.sleep(0.01)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert scratch.exists() == leaves_scratch
    with pytest.raises(ProcessLookupError):
        os.getpgid(int(pid))
