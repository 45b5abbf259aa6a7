"""A Python check runs in a process of its own, so whatever it does affects only itself."""

# ruff: noqa: ASYNC240

import asyncio
import gc
import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from canary.probes import function
from fivenines_core.wire.categories import Phase
from tests.canary.web_server import canary_host, short

HEAD = """
import asyncio, ctypes, os, re, time
from pathlib import Path
from canary.probes.python import ProbeFailed

async def ignore_cancellation():
    while True:
        try:
            await asyncio.sleep(600)
        except asyncio.CancelledError:
            pass

async def pid(context):
    raise ProbeFailed(os.getpid())
"""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(function, "IMPORT_WAIT_SECONDS", 60)


def write(body, top=""):
    Path("mine.py").write_text(f"{HEAD}\n{top}\nasync def depth(context):\n    {body}\n")


def python(name="it", probe="mine.py:depth", **options):
    return short(name=name, python=probe, options=options)


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except FileNotFoundError, ProcessLookupError:
        return True


@pytest.mark.slow
async def test_a_function_passes_or_fails_with_a_reason_and_survives_its_process():
    write("exec(context.options['code'])")
    for code, expected, detail in [
        ("assert (context.name, context.zone) == ('it', 'az1') and context.deadline > time.monotonic()", "", None),
        ("raise ProbeFailed('queue is 900 long')", "check_failed", "queue is 900 long"),
        ("raise KeyError(context.options['password'])", "check_raised", "KeyError: '***'"),
        ("raise TimeoutError", "deadline", None),
        ("raise SystemExit(3)", "check_raised", "SystemExit: 3"),
        ("raise KeyboardInterrupt", "check_raised", "KeyboardInterrupt: "),
        ("raise asyncio.CancelledError", "check_raised", "CancelledError: "),
        ("os._exit(4)", "check_raised", "the function's process ended with status 4"),
        ("os.kill(os.getpid(), 9)", "check_raised", "the function's process ended by signal 9"),
        ("asyncio.ensure_future(ignore_cancellation())", "", None),
    ]:
        with canary_host(python(code=code, password="hunter2")) as attempt:
            reason, trace = await attempt()
        assert (reason, trace.verdict and trace.verdict.detail, trace.phase) == (expected, detail, Phase.SEMANTIC)


@pytest.mark.slow
async def test_entry_points_are_found_and_their_result_is_ignored(tmp_path, monkeypatch):
    write("return False", top="def plain(context): ...")
    (info := tmp_path / "mine-1.dist-info").mkdir()
    (info / "METADATA").write_text("Name: mine\nVersion: 1\n")
    (info / "entry_points.txt").write_text("[fivenines.probes]\nqueue = mine:depth\nplain = mine:plain\n")
    monkeypatch.syspath_prepend(tmp_path)
    with canary_host(python(probe="queue")) as attempt:
        assert (await attempt())[0] == ""
    for name, remedy in (("absent", "it has: plain, queue"), ("plain", "not an async function")):
        with pytest.raises(ValueError, match=remedy):
            python(probe=name).prepare()


@pytest.mark.slow
@pytest.mark.parametrize(
    "hang",
    ["time.sleep(600)", "any(iter(int, 1))", "re.search('(a+)+$', 'a' * 99 + 'b')", "await ignore_cancellation()"],
)
async def test_a_stuck_function_times_out_alone_and_is_replaced(hang, monkeypatch):
    monkeypatch.setattr(function, "CANCEL_SECONDS", 0.1)
    write(f"if os.path.exists(context.name): os.rename(context.name, str(os.getpid())); {hang}")
    stuck, other = python("stuck"), python("other")
    Path("stuck").touch()
    with canary_host(stuck, other) as attempt:
        threads, first = threading.active_count(), asyncio.create_task(attempt(stuck, seconds=2))
        await until(lambda: not Path("stuck").exists())
        assert (await attempt(other))[0] == ""
        assert (await first)[0] == "deadline"
        (pid,) = Path().glob("[0-9]*")
        await until(lambda: has_ended(pid))
        assert (await attempt(stuck))[0] == ""
        await until(lambda: threading.active_count() <= threads)


@pytest.mark.slow
async def test_state_outlasts_timeouts_and_reloads_until_the_check_is_dropped(monkeypatch):
    monkeypatch.setattr(function, "CANCEL_SECONDS", 60)
    write(
        "loops.append(asyncio.get_running_loop())\n"
        "    await asyncio.sleep(context.options['sleep'])\n"
        "    raise ProbeFailed(f'{len(loops) > 1} {len(set(loops))} {os.getpid()}')",
        top="loops = []",
    )
    checks = [python(sleep=0), python(sleep=600), python(sleep=0)]
    results = []
    for check in checks:
        with canary_host(check) as attempt:
            results.append((await attempt(seconds=0.05 if check.options["sleep"] else 30))[1].verdict)
    pid = results[0].detail.split()[-1]
    assert (results[1].reason, results[2].detail) == ("deadline", f"True 1 {pid}")
    del checks, check, attempt
    await until(lambda: gc.collect() is None or has_ended(pid))


@pytest.mark.slow
async def test_an_import_that_blocks_is_awaited_once_and_times_out_its_own_checks(monkeypatch):
    monkeypatch.setattr(function, "IMPORT_WAIT_SECONDS", 0.1)
    write("pass", top="while not os.path.exists('go'): time.sleep(0.01)")
    with canary_host(python("a"), python("b", "mine.py:pid")) as attempt:
        assert (await attempt(seconds=0.1))[0] == "deadline"
        Path("go").touch()
        assert (await attempt())[0] == ""


@pytest.mark.slow
async def test_many_checks_of_one_function_share_processes(monkeypatch):
    monkeypatch.setattr(function, "MAX_PROCESSES", 2)
    write("pass")
    checks = [python(f"c{number}", "mine.py:pid") for number in range(4)]
    with canary_host(*checks) as attempt:
        pids = [(await attempt(check))[1].verdict.detail for check in checks]
    assert sorted(map(pids.count, set(pids))) == [2, 2]


async def test_what_a_function_prints_is_logged(caplog):
    write("print('900 waiting')")
    with canary_host(python()) as attempt:
        await attempt()
        await until(lambda: "mine.py:depth: 900 waiting" in caplog.text)


@pytest.mark.slow
async def test_a_function_cleans_up_when_the_canary_stops(monkeypatch):
    monkeypatch.setattr(function, "STOP_SECONDS", 30)
    write("try: Path('began').touch(); await asyncio.sleep(600)\n    finally: Path('cleaned').touch()")
    with canary_host(python()) as attempt:
        task = asyncio.create_task(attempt(seconds=600))
        await until(Path("began").exists)
        task.cancel()
        await asyncio.wait({task})
        assert Path("cleaned").exists()


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["pass", "os.kill(os.getpid(), 9)"])
async def test_a_stuck_process_ends_with_the_canary(ending):
    source = b"import os; open('new', 'w').write(str(os.getpid())); os.rename('new', 'pid'); any(iter(int, 1))"
    program = (
        "import os, time; from canary.probes.process import *\n"
        f"FunctionProcess(Code('a.py:f', 'a.py', {source}))\n"
        f"while not os.path.exists('pid'): time.sleep(0.01)\n{ending}"
    )
    env = os.environ | {"PYTHONPATH": str(Path(function.__file__).parents[2])}
    await asyncio.to_thread(subprocess.run, [sys.executable, "-c", program], env=env, timeout=60, check=False)
    await until(lambda: has_ended(Path("pid").read_text()))
