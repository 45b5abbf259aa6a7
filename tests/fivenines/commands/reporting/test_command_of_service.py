"""``report --log`` prints the command that counts as the customers' service does."""

import json
import shlex
from pathlib import Path

import pytest
from typer.testing import CliRunner

from collector.config.logs import LoggedRequests
from fivenines import cli
from fivenines.config import parse
from fivenines.log_report.service_options import options_of
from tests.collector.logs.stored_log import BEGIN, Pushed, lines

SETTINGS = {
    "part": "host",
    "part_pattern": r"^(\w+)\.",
    "total": 'host=~".*[.](api|old)",method!="HEAD"',
    "excluded": ['status="501"', 'path="/it\'s $HOME"'],
    "bad": 'status=~"50[0-3]"',
    "good": 'status="404"',
}
LINES = "".join(
    lines("acme.api acme.old acme.shop", BEGIN + status, status=status) for status in (200, 403, 404, 501, 503, 504)
)


@pytest.fixture(autouse=True)
def _with_two_logs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("my access.log").write_text(LINES)
    Path("more.log").write_text(lines("birch.api"))


def configure(settings):
    services = {
        "api": {"objective": "99.5 %", "clients": {"log": "pushed"} | settings},
        "blog": {"clients": {"log": "pushed", "part": "path"}},
    }
    customers = {"acme": {"sla": "gold", "services": ["api/acme" if settings else "api"]}}
    config = {"services": services, "slas": {"gold": {"target": 0.999}}, "customers": customers}
    Path("own.yaml").write_text(json.dumps(config))


def commands(*options):
    typed = ["report", "--log", "my access.log", "more.log", "-c", "own.yaml", "--month", "2024-03", "--format", "json"]
    result = CliRunner().invoke(cli.app, [*typed, *options])
    assert result.exit_code == 0, result.output
    return [shlex.split(line) for line in result.stderr.splitlines() if line.startswith("  fivenines report")]


@pytest.mark.slow
def test_the_printed_command_counts_as_the_running_service_does():
    configure(SETTINGS)
    ((_, *arguments),) = commands()
    assert "--name api --objective 99.5% --part host" in " ".join(arguments)
    result = CliRunner().invoke(cli.app, arguments)
    assert result.exit_code == 0, result.output
    assert "by other settings" not in result.stderr
    assert list(Path("reports/statements-api").glob("*acme-2024-03*"))

    running = Pushed(**SETTINGS)
    running.push(LINES + lines("birch.api"), BEGIN + 600)
    parts = json.loads(Path(result.stdout.strip()).read_text())["parts"]
    assert {part["part"]: (part["requests"], part["failed_requests"]) for part in parts} == {
        name: (running.good[name] + running.failed[name], running.failed[name]) for name in ("acme", "birch")
    }


@pytest.mark.parametrize(
    ("settings", "options"), [(SETTINGS, "--part host"), (SETTINGS, "--name blog"), (SETTINGS, "--sla gold"), ({}, "")]
)
def test_no_command_is_printed_if_the_choice_was_made_or_changes_nothing(settings, options):
    configure(settings)
    assert commands(*options.split()) == []


def test_a_format_of_keys_and_a_time_limit_read_back_as_they_were():
    log = LoggedRequests(service="api", format={"time": "@timestamp", "status": "http.code"}, fails_after_seconds=0.25)
    options = options_of(log)
    clients = {"log": "pushed", "format": options["--log-format"][0], "fails_after": options["--fails-after"][0]}
    (read,) = parse(json.dumps({"services": {"api": {"clients": clients}}}), "").collector.logs
    assert (read.format, read.fails_after_seconds) == (log.format, 0.25)
