"""Runs ``fivenines import`` on files that a test writes."""

import json
import textwrap
from pathlib import Path

import yaml
from typer.testing import CliRunner

from fivenines.cli import app


def run(*arguments):
    return CliRunner().invoke(app, arguments, catch_exceptions=False)


def write(files):
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(textwrap.dedent(content) if isinstance(content, str) else yaml.safe_dump(content))


def imported(files, *paths):
    """Write ``files``, import them or ``paths``, and return the report."""
    write(files)
    result = run("import", *(paths or files), "--json")
    assert result.stdout, result.output
    return json.loads(result.stdout)


def written():
    return yaml.safe_load(Path("fivenines.yaml").read_text())


def services():
    """The services of the file, each with what it inherits from ``defaults``."""
    file = written()
    return {
        name: file.get("defaults", {}) | (service if isinstance(service, dict) else {"url": service})
        for name, service in file["services"].items()
    }


def statuses(report):
    return {check["name"]: check["status"] for check in report["checks"]}


def reasons(check):
    return " ".join(check["reasons"])
