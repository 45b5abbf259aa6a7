"""Commands and Python functions in files as checks."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
import uvloop

from canary.kinds.command import quote_end
from canary.protocols import process_group
from cfa.messages.description import response_facts
from cfa.messages.message import MAX_QUOTE_WORDS
from fivenines_core.wire.incident import FailureExample
from fivenines_core.wire.own_faults import OWN_FAULTS, STILL_RUNNING
from tests.canary.kinds.connecting import attempts, reason, runner_of
from tests.canary.kinds.examples import checks_in, example, probe_check, quoted, reasons_in

ROOT = Path(__file__).parents[3]
STUBBORN = "trap '' TERM; sleep 600 & echo $$ $! > new; mv new pids; wait"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", sys.path.copy())
    monkeypatch.setattr(process_group, "GRACE_SECONDS", 60)


def check_with(**settings):
    return checks_in(json.dumps({"services": {"shop": [settings]}}))[0]


def script(path, text):
    Path(path).parent.mkdir(exist_ok=True)
    Path(path).write_text(f"#!/bin/sh\n{text}\n")
    Path(path).chmod(0o755)


async def started_pids():
    async with asyncio.timeout(60):
        while not (pids := await asyncio.to_thread(read_pids)):
            await asyncio.sleep(0.01)
    return pids


def read_pids():
    return Path("pids").read_text().split() if Path("pids").exists() else []


def assert_ended(pids):
    """An orphan may stay a zombie until init reaps it."""
    for pid in pids:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for _ in range(6000):
                if ") Z " in Path(f"/proc/{pid}/stat").read_text():
                    break
                time.sleep(0.01)
            else:
                pytest.fail(f"process {pid} is still running")


def children():
    return {pid for task in Path("/proc/self/task").iterdir() for pid in read_children(task)}


def read_children(task):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return (task / "children").read_text().split()
    return []


def test_a_command_does_not_get_the_canarys_token(monkeypatch):
    monkeypatch.setenv("FIVENINES_TOKEN", "private")
    assert reasons_in("""services: {job: {run: 'test -z "$FIVENINES_TOKEN"'}}""") == ["ok"]


def test_the_example_passes_and_fails(monkeypatch):
    script("bin/npx", 'test "$3 $SHOP_PASSWORD ${PWD##*/} $FIVENINES_CHECK" = "checkout.spec.ts s3same e2e checkout"')
    monkeypatch.setenv("PATH", f"{Path('bin').absolute()}:{os.environ['PATH']}")
    monkeypatch.setenv("SHOP_PASSWORD", "s3same")
    Path("e2e").mkdir()
    Path("exports").mkdir()
    assert reasons_in(example("commands.md", "Commands")) == ["ok", "command_failed"]
    Path("exports/new").touch()
    assert reasons_in(example("commands.md", "Commands")) == ["ok", "ok"]


@pytest.mark.parametrize(
    ("run", "detail", "response"),
    [
        ("echo out; echo err >&2; exit 3", "exit status 3", "out err"),
        ("kill -9 $$", "ended by signal 9", ""),
        (r"printf '\033[31mred\033[0m\377'; read line", "exit status 1", "red\ufffd"),
        (["sh", "-c", "echo $0 $1; false", "$HOME;", "--password=abc12"], "exit status 1", "$HOME; --password=***"),
    ],
)
def test_a_failure_has_the_exit_status_and_the_output(run, detail, response):
    trace = probe_check(check_with(run=run))
    assert (reason(trace), trace.verdict.detail, quoted(trace)) == ("command_failed", detail, response)
    assert trace.http_ms > 0


def test_a_page_quotes_the_end_of_the_output():
    trace = probe_check(check_with(run="seq 1000; echo 1 test failed; false"))
    failure = FailureExample(at=0, host="", reason=reason(trace), check="", operation="check", body=quoted(trace))
    (fact,) = response_facts(failure)
    assert fact.text.endswith("1000 1 test failed")
    assert len(fact.text.split()) <= MAX_QUOTE_WORDS


def test_only_the_end_of_a_long_output_is_kept():
    output = bytearray()
    assert uvloop.run(process_group.run_in_group(["seq", "500000"], os.environ, None, output)) == 0
    assert len(output) == process_group.MAX_OUTPUT_BYTES
    text = quote_end(bytes(output), [])
    assert (text[0], text[-13:], len(text) <= 300) == ("…", "499999 500000", True)


def test_secrets_are_neither_quoted_nor_named(monkeypatch):
    monkeypatch.setenv("DEPLOY_TOKEN", "inherited")
    check = check_with(run="A=plain /bin/echo $DB_PASS $DEPLOY_TOKEN --token given; false", env={"DB_PASS": "own"})
    assert quoted(probe_check(check)) == "*** *** --token ***"
    assert (check.name, check.request_summary) == ("shop-echo", "echo")
    assert quoted(probe_check(check.model_copy(update={"excerpt": False}))) == ""


def test_arguments_stay_as_written():
    (check,) = checks_in("services: {a: [{run: [true, 1.10, 007], env: {A: 1.10}}]}")
    assert (check.run, check.env) == (("true", "1.10", "007"), {"A": "1.10"})


@pytest.mark.parametrize(
    ("settings", "remedy"),
    [
        ({"run": ["absent"]}, "install it"),
        ({"run": "absent --flag"}, "install it"),
        ({"run": ["echo two words"]}, "an entry of its own"),
        ({"run": "./plain"}, "chmod"),
        ({"run": "true", "cwd": "absent"}, "not a directory"),
    ],
)
def test_a_missing_program_is_a_configuration_problem(settings, remedy):
    Path("plain").touch()
    with pytest.raises(ValueError, match=remedy):
        check_with(**settings).prepare()


@pytest.mark.parametrize("run", [["./test.sh"], "./test.sh", "cd . && ./test.sh"])
def test_a_program_that_goes_missing_is_no_outage(run):
    script("e2e/test.sh", "true")
    check = check_with(run=run, cwd="e2e")
    with runner_of(check) as runner:
        assert uvloop.run(runner.run(check, 0, time.monotonic() + 60))[1].reason == ""
        Path("e2e/test.sh").unlink()
        assert uvloop.run(runner.run(check, 0, time.monotonic() + 60))[1].reason in OWN_FAULTS


def test_the_deadline_ends_the_command_and_leaves_no_child_or_file():
    check = check_with(run="sleep 600 | cat")
    probe_check(check_with(run="true"))
    processes, files = children(), len(list(Path("/proc/self/fd").iterdir()))
    assert reason(probe_check(check, 0.1)) == "deadline"
    assert children() <= processes
    assert len(list(Path("/proc/self/fd").iterdir())) <= files


@pytest.mark.parametrize("run", [STUBBORN, ["timeout", "600", "sh", "-c", STUBBORN]])
def test_a_shutdown_kills_a_group_that_ignores_sigterm(run, monkeypatch):
    monkeypatch.setattr(process_group, "GRACE_SECONDS", 0.05)

    async def scenario():
        task = asyncio.create_task(attempts(check_with(run=run)))
        await started_pids()
        task.cancel()
        await asyncio.wait({task})

    uvloop.run(scenario())
    assert_ended(read_pids())


def test_what_a_command_leaves_behind_is_killed_and_not_waited_for():
    assert reason(probe_check(check_with(run="sleep 600 & echo $! > pids"))) == "ok"
    assert_ended(read_pids())


@pytest.mark.slow
def test_a_containers_first_process_gets_no_zombies():
    code = """
import asyncio, ctypes, os
from canary.protocols import process_group
process_group.GRACE_SECONDS = 60
ctypes.CDLL(None).prctl(36, 1, 0, 0, 0)  # PR_SET_CHILD_SUBREAPER
asyncio.run(process_group.run_in_group(["sh", "-c", "(sleep 600 & sleep 600) &"], os.environ, None, bytearray()))
os.wait()
"""
    child = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=False)
    assert "No child processes" in child.stderr


@pytest.mark.slow
def test_the_group_ends_when_the_canary_is_killed():
    code = "import asyncio, os, sys; from canary.protocols.process_group import run_in_group as run; "
    code += "asyncio.run(run(['sh', '-c', sys.argv[1]], os.environ, None, bytearray()))"
    with subprocess.Popen([sys.executable, "-c", code, STUBBORN], env=os.environ | {"PYTHONPATH": str(ROOT)}) as canary:
        try:
            pids = asyncio.run(started_pids())
        finally:
            canary.kill()
    assert_ended(pids)


def test_runs_do_not_pile_up():
    check = check_with(run="echo $$ >> pids; until test -e go; do sleep 0.01; done")

    async def scenario(runner):
        first = asyncio.create_task(runner.run(check, 0, time.monotonic() + 60))
        await started_pids()
        second = await runner.run(check, 1, time.monotonic() + 60)
        await asyncio.to_thread(Path("go").touch)
        return [
            verdict.reason for _, verdict in (await first, second, await runner.run(check, 2, time.monotonic() + 60))
        ]

    with runner_of(check) as runner:
        assert uvloop.run(scenario(runner)) == ["", STILL_RUNNING, ""]
    assert len(read_pids()) == 2


def test_the_python_example_passes_and_fails():
    script("checks/backlog.py", example("commands.md", "Python functions", "python"))
    Path("spool").mkdir()
    (check,) = checks_in(example("commands.md", "Python functions"))
    trace = probe_check(check)
    assert (check.name, reason(trace), trace.http_ms > 0) == ("orders-depth", "ok", True)
    for number in range(501):
        Path(f"spool/{number}").touch()
    assert probe_check(check).verdict.detail == "501 orders are waiting"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "expected"),
    [("return False", "check_failed"), ("raise SystemExit(1)", "check_raised"), ("return 0", "ok")],
)
def test_a_function_in_a_file_may_be_named_like_a_library(body, expected):
    script("checks/beside_the_check.py", "")
    script("checks/queue.py", f"import queue, beside_the_check\nqueue.Queue\nasync def depth(context): {body}")
    assert reason(probe_check(check_with(python="checks/queue.py:depth"))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "source", "remedy"),
    [
        ("gone.py:f", "", "gone.py cannot be read"),
        ("a.py", "", "a.py:FUNCTION"),
        ("a.py:f", "async def g(context): ...", "its async functions: g"),
        ("a.py:f", "def f(context): ...", "async def"),
        ("a.py:f", "async def f(): ...", "one argument"),
        ("a.py:f", "import absent", "cannot be imported: ModuleNotFoundError"),
        ("a.py:f", "def (", r"SyntaxError.*line 2"),
    ],
)
def test_a_function_that_cannot_run_is_a_configuration_problem(name, source, remedy):
    script("a.py", source)
    with pytest.raises(ValueError, match=remedy):
        check_with(python=name).prepare()


@pytest.mark.slow
def test_a_function_may_be_annotated_with_a_name_that_only_a_type_checker_imports():
    script("a.py", "async def f(context: ProbeContext) -> None: ...")
    check_with(python="a.py:f").prepare()
