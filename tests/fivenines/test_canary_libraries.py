"""A canary needs only the libraries of requirements/canary.txt, which are all that its image has."""

import ast
import functools
import os
import re
import subprocess
import sys
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest
from packaging.utils import canonicalize_name

from fivenines.commands.shared.missing_library import missing_library
from tests.end_to_end.reload_support import until
from tests.ports import free_port
from tests.processes import running

ROOT = Path(__file__).parents[2]
# The full image lacks these too.
EXTRAS = {"botocore", "nats"}
COMMAND_LINE = "from fivenines.__main__ import main; main()"
IMPORT_THE_CANARY = """
import canary, importlib, pkgutil
for module in pkgutil.walk_packages(canary.__path__, "canary."):
    importlib.import_module(module.name)
"""


def pins(file):
    return set(re.findall(r"^([\w.-]+)==(\S+)", (ROOT / "requirements" / file).read_text(), re.MULTILINE))


@functools.cache
def other_libraries():
    """The top-level modules that are installed here, but not in the canary's image."""
    listed = {name for name, _ in pins("canary.txt")} | {"fivenines"}
    installed = packages_distributions()
    return {module for module, owners in installed.items() if listed.isdisjoint(map(canonicalize_name, owners))}


def small_python(program):
    """The command for a Python that cannot import the other libraries."""
    return [sys.executable, "-c", f"import sys; sys.modules.update(dict.fromkeys({other_libraries()}))\n{program}"]


def run(folder, command):
    return subprocess.run(
        [*small_python(COMMAND_LINE), *command.split()],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )


@pytest.fixture
def config(tmp_path):
    file = tmp_path / "fivenines.yaml"
    file.write_text(f"""
state_dir: {tmp_path}/state
services:
  job: {{run: "touch {tmp_path}/probed", every: 2s}}
collector: {{port: {free_port()}}}
canary: {{zones: [az1], admin_ports: {{az1: {free_port()}}}, collectors: ["http://127.0.0.1:{free_port()}"]}}
""")
    return file


def test_the_canary_has_the_versions_that_are_tested_and_that_the_full_image_has():
    assert pins("canary.txt") <= pins("dev.txt") & pins("image.txt")


def test_a_missing_module_of_fivenines_itself_is_not_blamed_on_the_installation():
    assert missing_library(ModuleNotFoundError(name="numpy.typing")) == "numpy"
    assert missing_library(ModuleNotFoundError(name="cfa.misspelt")) is None
    assert missing_library(ValueError()) is None


@pytest.mark.slow
def test_the_canary_imports_no_other_library_even_lazily():
    imports = {"import fivenines.commands.running.join"}
    for file in (ROOT / "canary").rglob("*.py"):
        for node in ast.walk(ast.parse(file.read_text())):
            if isinstance(node, ast.Import | ast.ImportFrom):
                statement = ast.unparse(node).removeprefix("lazy ")
                library = statement.split()[1].partition(".")[0]
                if library not in EXTRAS | sys.stdlib_module_names:
                    imports.add(statement)
    subprocess.run(small_python(IMPORT_THE_CANARY + "\n".join(sorted(imports))), cwd=ROOT, check=True)


@pytest.mark.slow
def test_the_help_says_which_commands_are_not_available(tmp_path):
    result = run(tmp_path, "--help")
    assert re.search(r"join +Probe from this machine", result.stdout), result.stderr
    assert re.search(r"report +Not available", result.stdout)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["report", "up", "collector run"])
def test_a_command_of_the_centre_names_the_image_that_can_run_it(config, command):
    result = run(config.parent, command)
    assert "Traceback" not in result.stderr
    assert "use the image fivenines" in result.stderr
    assert result.returncode == 2


@pytest.mark.slow
def test_a_canary_with_its_own_file_probes_and_is_healthy(config, tmp_path):
    command = [*small_python(COMMAND_LINE), "canary", "run", "--zone", "az1", "--config", str(config)]
    assert run(tmp_path, "canary run --help").returncode == 0
    with running(command, tmp_path / "log", PYTHONPATH=str(ROOT)):
        until((tmp_path / "probed").exists)
        until(lambda: run(tmp_path, "health").returncode == 0)
    assert "Traceback" not in (tmp_path / "log").read_text()
