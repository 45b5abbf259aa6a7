"""The `fivenines` command with its clock set to PROMISED_TIME: `python -m tests.promises.shifted_cli up`.

Without arguments it runs one command for each line of standard input and prints `[stdout, error]` as a line of JSON.
That saves starting an interpreter for each command.
"""

import json
import runpy
import shlex
import sys
from importlib import import_module

from typer.testing import CliRunner

import tests.promises.clock  # noqa: F401


def run_lines() -> None:
    """Run commands until the input ends."""
    app = import_module("fivenines.cli").app  # not at the top, where it would be sorted before the clock
    for line in sys.stdin:
        result = CliRunner().invoke(app, shlex.split(line))
        print(json.dumps([result.stdout, f"{result.stderr} {result.exception!r}"]), flush=True)


if __name__ == "__main__":
    if sys.argv[1:]:
        runpy.run_module("fivenines", run_name="__main__")
    else:
        run_lines()
