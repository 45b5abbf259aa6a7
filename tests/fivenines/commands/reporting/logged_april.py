"""Write lines of April 2024, and report on them under the SLA ``gold``, in the current folder."""

import csv
from datetime import UTC, datetime, timedelta
from pathlib import Path

from typer.testing import CliRunner

from fivenines import cli
from tests.collector.logs.sample_lines import line

APRIL = datetime(2024, 4, 1, tzinfo=UTC)
DAY = 1440
TERMS = "down_at: 5 %, credits: {99.99 %: 5 %, 99.9 %: 10 %}"


def minutes(first, count=1, *, host="acme", total=20, failed=0):
    """Return the lines of some minutes, counted from the start of April."""
    lines = []
    for minute in range(first, first + count):
        for number in range(total):
            moment = APRIL + timedelta(minutes=minute, seconds=60 * number // total)
            lines.append(line(host=host, time=f"{moment:%d/%b/%Y:%H:%M:%S %z}", status=503 if number < failed else 200))
    return lines


def quiet(days):
    return [each for day in days for each in minutes(day * DAY + 720, total=1)]


def run(lines, options, terms=TERMS, more=""):
    Path("access.log").write_text("".join(lines))
    Path("fivenines.yaml").write_text(f"slas:\n  gold: {{target: 99.99 %, {terms}}}\n{more}")
    result = CliRunner().invoke(cli.app, f"report --log access.log {options}", catch_exceptions=False)
    return result.exit_code, " ".join(result.stderr.split())


def table(name, *columns):
    (path,) = Path("reports").glob(f"*-{name}.csv")
    return [tuple(row[each] for each in columns) for row in csv.DictReader(path.read_text("utf-8-sig").splitlines())]


def judged(lines, options="--part host", terms=TERMS):
    status, messages = run(lines, f"--sla gold {options}", terms)
    assert status == 0, messages
    return table("parts", "part", "downtime_seconds", "uptime_verdict", "credit_percent"), messages
