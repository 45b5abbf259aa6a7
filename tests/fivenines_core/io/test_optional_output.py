"""Output to real terminals, pipes and full devices never blocks or fails."""

import fcntl
import os
import pty
import re
import subprocess
import sys
import termios
import threading

import pytest
from rich.console import Console

from fivenines.commands.running.live_status import live_area
from fivenines_core.io.optional_output import BACKLOG_BYTES, BackgroundWriter, DescriptorWriter, text_stream

TIMEOUT_SECONDS = 60
PROGRAM = """
import logging, sys, warnings
from fivenines_core.io.optional_output import make_output_optional

make_output_optional()
for number in range(int(sys.argv[1])):
    print("out", number, "x" * 1000, flush=True)
    print("error", number, file=sys.stderr)
sys.stdout.buffer.write(b"bytes\\n")
logging.warning("logged")
warnings.warn("warned")
print("unfinished \\udcff", end="")
sys.exit(7)
"""


def run_program(lines, *prefix, **streams):
    command = [*prefix, sys.executable, "-c", PROGRAM, str(lines)]
    return subprocess.run(command, timeout=TIMEOUT_SECONDS, check=False, **streams)


def open_paused_terminal():
    outer, inner = pty.openpty()
    termios.tcflow(inner, termios.TCOOFF)
    return outer, inner


@pytest.mark.parametrize("kind", ["terminal", "pipe", "non-blocking pipe"])
def test_blocked_output_keeps_the_newest_lines_and_counts_the_others(kind):
    outer, inner = open_paused_terminal() if kind == "terminal" else os.pipe()
    os.set_blocking(inner, kind != "non-blocking pipe")
    flags, writer, total = fcntl.fcntl(inner, fcntl.F_GETFL), DescriptorWriter(inner), 4 * BACKLOG_BYTES // 1000
    stream = text_stream(writer)
    for number in range(total):
        print(f"{number:<999}", file=stream, flush=True)
    print("end", file=stream)
    assert not writer.wait_until_idle(0)
    assert (stream.isatty(), fcntl.fcntl(inner, fcntl.F_GETFL)) == (kind == "terminal", flags)
    if kind == "terminal":
        termios.tcflow(inner, termios.TCOON)
    expected = kept = 0
    with os.fdopen(outer) as reader:
        for line in iter(reader.readline, "end\n"):
            if notice := re.fullmatch(r"fivenines: (\d+) lines? of output \w+ lost here\n", line):
                expected += int(notice[1])
            else:
                assert int(line) == expected
                expected, kept = expected + 1, kept + 1
        assert writer.wait_until_idle(TIMEOUT_SECONDS)
    os.close(inner)
    assert expected == total
    assert kept * 1000 < 2.1 * BACKLOG_BYTES


def test_a_line_that_a_full_disk_has_cut_counts_as_lost():
    written, room = bytearray(), 6

    def send(data):
        if len(written) >= room:
            raise OSError
        count = min(len(data), room - len(written))
        written.extend(data[:count])
        return count

    writer = BackgroundWriter(send)
    writer.write(b"one\ntwo\n")
    assert writer.wait_until_idle(TIMEOUT_SECONDS)
    room = 1000
    writer.write(b"three\n")
    assert writer.wait_until_idle(TIMEOUT_SECONDS)
    assert written == b"one\ntw\nfivenines: 1 line of output was lost here\nthree\n"


def test_working_output_is_complete_and_in_order():
    done = run_program(100, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    words = [line.split()[0] for line in done.stdout.splitlines()]
    assert words[:202] == ["out", "error"] * 100 + ["bytes", "WARNING:root:logged"]
    assert done.stdout.endswith("unfinished \\udcff")


@pytest.mark.parametrize(
    "kind", [pytest.param("paused terminal", marks=pytest.mark.slow), "closed terminal", "closed pipe", "full disk"]
)
def test_a_process_ends_with_its_own_status(kind):
    outer, inner = open_paused_terminal() if "terminal" in kind else os.pipe()
    with os.fdopen(outer) as reader, os.fdopen(inner, "w") as output, open("/dev/full", "w") as full:  # noqa: PTH123
        if "closed" in kind:
            reader.close()
        stream = full if kind == "full disk" else output
        assert run_program(3000, stdout=stream, stderr=stream).returncode == 7


def test_a_process_may_start_without_any_output():
    assert run_program(1, "sh", "-c", 'exec "$@" >&- 2>&-', "sh").returncode == 7


def test_a_background_job_is_not_stopped_for_printing():
    outer, inner = pty.openpty()
    shell = ["setsid", "--ctty", "--wait", "sh", "-mc", 'stty tostop; "$@" & wait $!', "sh"]
    with os.fdopen(outer), os.fdopen(inner) as terminal:
        assert run_program(1, *shell, stdin=terminal, stdout=terminal, stderr=terminal).returncode == 7


def test_a_thread_that_prints_does_not_draw_the_live_table(tmp_path):
    drawn_by = []

    class Table:
        def __rich_console__(self, *_):
            drawn_by.append(threading.current_thread())
            yield "table"

    with (
        (tmp_path / "screen").open("w") as screen,
        live_area(Console(file=screen, force_terminal=True, force_interactive=True)) as live,
    ):
        live.update(Table(), refresh=True)
        drawn_by.clear()
        print("[bold]from a check")
        assert sys.stdout.buffer.wait_until_idle(TIMEOUT_SECONDS)
        assert drawn_by
        assert threading.current_thread() not in drawn_by
    assert "[bold]from a check\ntable" in (tmp_path / "screen").read_text()
