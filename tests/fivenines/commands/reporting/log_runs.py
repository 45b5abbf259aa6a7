"""Run ``fivenines report --log`` on some lines, in the current folder."""

import json
from datetime import timedelta
from pathlib import Path

from typer.testing import CliRunner

from fivenines import cli
from tests.collector.logs.sample_lines import line


def requests(start, count=200, **values):
    """Return a line for each second."""
    moments = (start + timedelta(seconds=number) for number in range(count))
    return [line(time=f"{moment:%d/%b/%Y:%H:%M:%S %z}", **values) for moment in moments]


def run(lines, *options, formats="json"):
    Path("access.log").write_text("".join(lines))
    return CliRunner().invoke(cli.app, ["report", "--format", formats, "--log", "access.log*", *options])


def report(lines, *options):
    """Return the report by host, and the messages with single blanks."""
    result = run(lines, "--part", "host", *options)
    assert result.exit_code == 0, result.output
    return json.loads(Path(result.stdout.strip()).read_text()), " ".join(result.stderr.split())
