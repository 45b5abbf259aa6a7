"""`make prove`, tried on a small repository with this project's conftest.py."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.prove import hash_source

ROOT = Path(__file__).parents[1]
SETTINGS = "[pytest]\nmarkers =\n  proof\n  simulated\naddopts = -ra -p xdist.plugin\n"


@pytest.fixture
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "--quiet"], check=True)
    Path("tests").mkdir()
    for name in ("conftest.py", "proof_parts.py", "prove.py"):
        shutil.copy(ROOT / "tests" / name, "tests")
    shutil.copy(ROOT / ".gitignore", ".")
    Path("pytest.ini").write_text(SETTINGS)


def add_proof(name, arguments, body="pass"):
    with Path(f"tests/test_{name}.py").open("a") as file:
        number = file.tell()
        file.write(f"import pytest\n@pytest.mark.proof({arguments})\ndef test_{number}():\n    {body}\n")


def prove(*parts):
    """Return the exit status, the result and tests of each part in the table, and all output."""
    quick = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_XDIST_AUTO_NUM_WORKERS": "0"}
    command = [sys.executable, "-m", "tests.prove", *parts]
    done = subprocess.run(command, env=os.environ | quick, capture_output=True, text=True, check=False)
    rows = [re.split(r"  +", line) for line in done.stdout.splitlines() if re.search(r"  \d+:\d\d$", line)]
    table = {part: (result, tests) for part, result, tests, _ in rows}
    return done.returncode, table, done.stdout + done.stderr


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
def test_it_goes_on_after_a_failure_and_repeats_only_what_has_not_passed():
    add_proof("one", 'part="alerts"', "assert 1 == 2")
    add_proof("two", 'part="model"')
    add_proof("two", 'part="model"', "pytest.skip('spin is not installed')")
    add_proof("three", 'part="worlds"', "open('build/runs', 'a').write('x')")
    add_proof("three", 'part="worlds"', "pytest.xfail('a known fault')")

    status, table, output = prove("alerts", "model", "twins", "worlds")
    assert status == 1
    assert table == {
        "alerts": ("FAILED", "1 failed"),
        "model": ("not run", "1 passed, 1 skipped"),
        "twins": ("not run", "none"),
        "worlds": ("passed", "1 passed, 1 xfailed"),
    }
    assert "FAILED tests/test_one.py::test_0" in output
    assert "spin is not installed" in output
    assert "assert 1 == 2" in Path("build/proofs", hash_source(), "alerts.log").read_text()

    assert sorted(path.name for path in Path("build").rglob("*.passed")) == ["worlds.passed"]
    assert prove("worlds")[:2] == (0, {"worlds": ("passed before", "1 passed, 1 xfailed")})
    assert Path("build/runs").read_text() == "x"
    Path("new.py").touch()
    assert prove("worlds")[0] == 0
    assert Path("build/runs").read_text() == "xx"


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
def test_a_part_has_not_passed_if_the_source_changed_under_it():
    add_proof("one", 'part="stack"', "open('new.py', 'w').close()")
    assert prove("stack")[:2] == (1, {"stack": ("source changed", "1 passed")})
    assert not list(Path("build").rglob("*.passed"))


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(("name", "arguments"), [("one", "ci=True"), ("one", 'part="stak"'), ("two", "ci=True")])
def test_a_proof_in_no_part_is_an_error(name, arguments):
    add_proof("one", 'part="stack"')
    add_proof(name, arguments)
    status, _, output = prove("stack")
    assert status != 0
    logs = "".join(log.read_text() for log in Path("build").rglob("*.log"))
    assert "in no part" in output + logs


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("folder", "name", "matters"),
    [
        ("cfa", "engine.py", True),
        ("deploy", "compose.yaml", True),
        ("docs", "guide/read.md", True),
        ("docs", "guide/unread.md", False),
        (".", "README.md", False),
        ("build", "manual.txt", False),
    ],
)
def test_the_hash_follows_every_file_that_a_proof_may_read(folder, name, matters):
    add_proof("one", 'part="stack"', "page = 'guide/read.md'")
    path = Path(folder, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    without = hash_source()
    path.write_text("one")
    created = hash_source()
    subprocess.run(["git", "add", "."], check=True)
    assert hash_source() == created
    path.write_text("two")
    assert len({without, created, hash_source()}) == (3 if matters else 1)
    path.unlink()
    assert hash_source() == without
