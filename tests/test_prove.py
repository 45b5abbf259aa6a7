"""`make prove`, tried on a small repository with this project's conftest.py."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.proof_fingerprints import take_fingerprints
from tests.proof_syntax import CACHE

ROOT = Path(__file__).parents[1]
SETTINGS = "[pytest]\nmarkers =\n  proof\n  simulated\naddopts = -ra -p xdist.plugin\n"
MARK = "proof"
"""If the whole decorator were spelled out here, real parts would take this file for one of their proofs."""


@pytest.fixture
def empty_repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "--quiet"], check=True)
    Path("tests").mkdir()
    shutil.copy(ROOT / ".gitignore", ".")


@pytest.fixture
def repository(empty_repository):
    for name in (
        "conftest.py",
        "forked_jobs.py",
        "proof_fingerprints.py",
        "proof_parts.py",
        "proof_syntax.py",
        "prove.py",
    ):
        shutil.copy(ROOT / "tests" / name, "tests")
    Path("pytest.ini").write_text(SETTINGS)


def write(file, text):
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    Path(file).write_text(text)


def fingerprint(part):
    return take_fingerprints([part])[part]


def repeated_after_writing(file, text="new"):
    """Return which of two parts get a new fingerprint."""
    parts = ["stack", "installations"]
    before = take_fingerprints(parts)
    write(file, text)
    after = take_fingerprints(parts)
    return [part for part in parts if before[part] != after[part]]


def add_proof(name, arguments, body="pass"):
    with Path(f"tests/test_{name}.py").open("a") as file:
        number = file.tell()
        file.write(f"import pytest\n@pytest.mark.{MARK}({arguments})\ndef test_{number}():\n    {body}\n")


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
    assert "assert 1 == 2" in Path("build/proofs/alerts", f"{fingerprint('alerts')}.log").read_text()

    assert sorted(path.parent.name for path in Path("build").rglob("*.passed")) == ["worlds"]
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


@pytest.mark.usefixtures("empty_repository")
@pytest.mark.parametrize(
    ("folder", "name", "matters"),
    [
        ("product", "engine.py", True),
        ("product", "template.md", True),
        ("product", "README.md", False),
        ("deploy", "compose.yaml", True),
        ("docs", "guide/read.md", True),
        ("docs", "guide/unread.md", False),
        (".", "README.md", False),
        ("build", "manual.txt", False),
    ],
)
def test_the_fingerprint_follows_every_file_that_a_proof_may_read(folder, name, matters):
    add_proof("one", 'part="stack"', "page = 'guide/read.md'")
    path = Path(folder, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    without = fingerprint("stack")
    path.write_text("one")
    created = fingerprint("stack")
    subprocess.run(["git", "add", "."], check=True)
    assert fingerprint("stack") == created
    path.write_text("two")
    assert len({without, created, fingerprint("stack")}) == (3 if matters else 1)
    path.unlink()
    assert fingerprint("stack") == without


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
def test_a_page_that_changes_during_a_run_spoils_only_the_part_that_reads_it():
    add_proof("one", 'part="traffic"', "page = 'NOTES.md'")
    add_proof("two", 'part="stack"', "open('NOTES.' + 'md', 'w').close()")
    table = {"traffic": ("source changed", "1 passed"), "stack": ("passed", "1 passed")}
    assert prove("traffic", "stack")[:2] == (1, table)
    table = {"traffic": ("passed", "1 passed"), "stack": ("passed before", "1 passed")}
    assert prove("traffic", "stack")[:2] == (0, table)


@pytest.mark.usefixtures("empty_repository")
@pytest.mark.parametrize(
    ("old", "new", "matters"),
    [
        ("x = ['a']", '# Why.\nx = [\n    "a",\n]\n', False),
        ("x = 1", "x = 1.0", True),
        ("def up(): 'Start.'", "def up(): 'Start all.'", True),
        ("#!/usr/bin/python3", "#!/usr/bin/python2", True),
        ("not valid (", "still not valid (", True),
    ],
)
def test_python_counts_by_its_syntax(old, new, matters):
    write("product/engine.py", old)
    assert bool(repeated_after_writing("product/engine.py", new)) == matters


@pytest.mark.usefixtures("empty_repository")
@pytest.mark.parametrize("helper", ["inspect.getsource(function)", "from inspect import getsourcelines"])
def test_a_comment_repeats_the_part_that_reads_source_as_text(helper):
    add_proof("one", 'part="stack"', "import tests.faults")
    write("tests/faults.py", helper)
    write("product/engine.py", "x = 1")
    assert repeated_after_writing("product/engine.py", "x = 1  # Why.") == ["stack"]


@pytest.mark.usefixtures("empty_repository")
@pytest.mark.parametrize(
    ("body", "repeated"),
    [
        ("read('guide/report.md')", ["stack"]),
        ("read(ROOT / 'docs' / 'guide' / 'report.md')", ["stack"]),
        ("read('../docs/guide/report.md')", ["stack"]),
        ("read(f'guide/{topic}.md')", ["stack"]),
        ("run('cat /checkout/docs/guide/report.md | sh')", ["stack"]),
        ("ROOT.glob('docs/guide/**/*.md')", ["stack"]),
        ("read('reference/report.md')", []),
        ("pass  # as in docs/guide/report.md", []),
        ("'''As in docs/guide/report.md'''", []),
    ],
)
def test_a_page_repeats_the_part_that_names_it_in_a_string(body, repeated):
    add_proof("one", 'part="stack"', body)
    assert repeated_after_writing("docs/guide/report.md") == repeated


@pytest.mark.usefixtures("empty_repository")
@pytest.mark.parametrize(
    ("body", "helper", "repeated"),
    [
        ("from tests.support import helper", "tests/support/helper.py", ["stack"]),
        ("from .helper import run", "tests/helper.py", ["stack"]),
        ("import benchmarks.helper", "benchmarks/helper.py", ["stack"]),
        ("run('python -m tests.child')", "tests/child/__main__.py", ["stack"]),
        ("run(HERE / 'child.py')", "tests/child.py", ["stack"]),
        ("pass", "tests/conftest.py", ["stack"]),
        ("pass", "tests/unused.py", []),
        ("HERE.glob('*.py')", "tests/unused.py", []),
    ],
)
def test_a_page_repeats_the_part_whose_helpers_read_it(body, helper, repeated):
    add_proof("one", 'part="stack"', body)
    write(helper, "import tests.reader")
    write("tests/reader.py", "read('deploy/README.md')")
    assert repeated_after_writing("deploy/README.md") == repeated


@pytest.mark.usefixtures("empty_repository")
def test_a_page_that_a_message_of_the_product_names_repeats_nothing():
    add_proof("one", 'part="stack"', "import product.engine")
    write("product/engine.py", "print('see docs/README.md')")
    assert repeated_after_writing("docs/README.md") == []


@pytest.mark.usefixtures("empty_repository")
def test_the_readme_repeats_the_part_that_builds_packages():
    assert repeated_after_writing("README.md") == ["installations"]


@pytest.mark.usefixtures("empty_repository")
def test_a_half_written_cache_does_not_change_the_fingerprint():
    add_proof("one", 'part="stack"')
    before = fingerprint("stack")
    CACHE.write_bytes(CACHE.read_bytes()[:20])
    assert fingerprint("stack") == before
