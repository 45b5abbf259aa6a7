"""``watch`` and ``config check`` show how an access log counts, and what to change about it."""

import gzip
import json
import os
import re
import shlex
from functools import partial
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.guessing.log_names import is_log
from fivenines.guessing.log_tail import SAMPLE_BYTES
from tests.collector.logs.sample_lines import WITH_HOST, line
from tests.ports import free_port

FILE = Path("fivenines.yaml")
LOG = Path("access.log")


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(*words, status=0):
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    without_the_refused_line = re.sub(r"access\.log, line \d+:\n.*", "", result.output)
    assert "192.0.2.7" not in without_the_refused_line
    assert "page=2" not in without_the_refused_line
    return result.output


watch = partial(run, "watch", "--name", "api", "--no-start", "--clients")


def written():
    return yaml.safe_load(FILE.read_text(encoding="utf-8"))["services"]["api"]["clients"]


def ask(lines, status=0, service=None, **settings):
    LOG.write_text(lines, encoding="utf-8")
    api = {"clients": {"log": str(LOG), **settings}, **(service or {})}
    FILE.write_text(yaml.safe_dump({"services": {"api": api}}), encoding="utf-8")
    return run("config", "check", "--ask", status=status)


@pytest.mark.slow
@pytest.mark.parametrize("name", WITH_HOST)
def test_a_log_is_recognised_and_written_with_its_past(name):
    LOG.write_text(line(name) + line(name, host="b.test", status=503) + line(name, host="scanner.test", status=404))
    output = watch("access.log", "--part", "host")
    assert "3 lines sampled, 2 tenants\n  good      200 (1)\n  failed    503 (1)\n  left out  404 (1)\n" in output
    assert written() == {"log": str(LOG.absolute()), "past": "62d", "part": "host"}


def test_the_help_names_the_past_that_is_written():
    assert "The last 62 days are read too" in " ".join(run("watch", "--help").split())


def test_health_checks_and_many_tenants_are_allowed_for_before_the_past_is_read():
    LOG.write_text(line(path="/healthz") + "".join(line(host=f"t{number}.test") for number in range(300)))
    output = watch("access.log", "--part", "host")
    assert "Warning" not in output
    assert "301 lines sampled, 1 health check left out, 300 tenants" in output
    assert written()["parts_max"] == 1000
    assert "has these clients already" in watch("access.log", "--part", "host")


@pytest.mark.slow
def test_only_the_newest_lines_are_read():
    LOG.write_text(line(status=500) + line() * (SAMPLE_BYTES // len(line())) + line(status=503) + line()[:30])
    output = watch("access.log")
    assert "failed    503 (1)\n" in output
    assert "Warning" not in output


def test_an_empty_log_is_judged_by_its_newest_rotated_file():
    LOG.touch()
    assert "Found an empty log" in watch("access.log")
    Path("access.log.1.gz").write_bytes(gzip.compress(line(status=502).encode()))
    Path("access.log.2").write_text(line(status=500))
    os.utime("access.log.2", (1, 1))
    assert "failed    502 (1)\n" in watch("access.log")


def test_a_glob_stays_a_glob_and_needs_quotes():
    Path("a.log").write_text(line())
    Path("b.log").write_text(line())
    assert "in quotes" in watch("a.log", "b.log", status=2)
    assert "2 lines" in watch("*.log")
    assert written()["log"] == str(Path("*.log").absolute())


def test_a_name_and_a_format_are_taken_literally():
    Path("our shop, eu").write_text("1709546402.0|200|blue\n1709546402.0|500|red\n")
    output = watch("our shop, eu", "--log-format", "$msec|${status}|$tenant", "--total", 'tenant="blue"')
    assert "200 (1)\n  failed    none" in output
    assert "200 (1)" in run("config", "check", "--ask")


@pytest.mark.parametrize("typed", ["acess.log", "access.lgo", "var/log/access", "./web", "web_log.1", "~nobody-here/x"])
def test_a_mistyped_path_is_no_address(typed):
    LOG.touch()
    assert is_log(typed)
    assert re.search("no file matches|No such file", watch(typed, status=1))
    assert not FILE.exists()


@pytest.mark.parametrize("typed", ["lb", "lb/metrics", "lb.log:80", "http://lb/a.log", "logs.example", "otlp:a.log"])
def test_an_address_is_no_log(typed):
    assert not is_log(typed)


@pytest.mark.skipif(os.geteuid() == 0, reason="root reads every file")
def test_a_forbidden_log_names_the_user():
    LOG.touch(0)
    assert re.search(r"the user \S+ may not read .*usermod", watch("access.log", status=1))


def test_a_log_that_is_still_missing_can_be_written_and_gets_a_warning():
    watch("access.log", "--anyway")
    assert "warning: api/clients/log: no file matches" in run("config", "check")
    assert "warning: api/" not in run("config", "check", "--files-of", "none")


def test_a_pushed_log_has_no_past_and_is_given_its_address():
    port = free_port()
    FILE.write_text(f"collector:\n  port: {port}\n")
    watch("pushed", "--part", "X-Tenant")
    assert written() == {"log": "pushed", "part": "X_Tenant"}
    assert f"POST the lines to http://127.0.0.1:{port}/v1/logs/api with" in run("config", "check", "--ask")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "settings", "remedy"),
    [
        (line("combined"), {"part": "host"}, "log_format tenants '$host"),
        (line("ingress-nginx"), {"part": "host"}, "log-format-upstream"),
        (line("haproxy"), {"part": "host"}, "capture request header Host"),
        (line("combined"), {"fails_after": "30s"}, "$request_time"),
        (line(), {"part": "http_x_tenant"}, "$http_x_tenant"),
        ("from 192.0.2.7\n", {}, "1 of 1 lines are not understood"),
        (line(time="04/Mar/2999:10:00:02 +0000"), {}, "in the future"),
    ],
)
def test_a_log_that_cannot_be_counted_fails_with_a_remedy(lines, settings, remedy):
    assert remedy in ask(lines, status=1, **settings)


@pytest.mark.parametrize(
    ("lines", "settings", "doubt"),
    [
        (line() + "from 192.0.2.7\n", {}, "1 of 2 lines are not understood"),
        (line("combined"), {"service": {"slow": "500ms"}}, "no request can count as slow"),
        (line(status=503), {"bad": 'status="500"'}, "503 counts as good"),
        (line(), {"total": 'host="Acme.test"'}, "total matches none"),
        (line(status=404), {"part": "host"}, "none of these lines counts"),
        (line(), {"part": "host", "part_pattern": "(.+)[.]example"}, "part_pattern matches no host"),
        (line() + line(host="b.test"), {"part": "host", "parts_max": 1}, "raise parts_max"),
        (line("haproxy"), {}, "this machine's zone"),
    ],
)
def test_doubtful_settings_get_a_warning(lines, settings, doubt):
    assert doubt in ask(lines, **settings)


@pytest.mark.parametrize(("name", "is_warned"), [("common", True), ("combined", False)])
def test_probes_count_if_the_log_has_no_user_agent(name, is_warned):
    LOG.write_text(line(name))
    FILE.write_text("services:\n  api: https://api.example/up\n")
    assert ("""log it, or add 'path="/up"'""" in watch("access.log")) is is_warned


def test_the_duration_that_apache_is_told_to_log_is_understood():
    assert "too slow (1)" in ask(line("apache").replace("\n", " 31000ms\n"), fails_after="30s")


HOME_MADE = "1709546402 192.0.2.7 200\n" * 5 + "1709546403 192.0.2.7 503\n" + "worker is idle\n" * 4


@pytest.mark.slow
def test_watch_proposes_options_and_writes_them():
    LOG.write_text(HOME_MADE)
    (options,) = re.findall("(?m)^  --.*", watch("access.log", status=1))
    assert not FILE.exists()
    output = watch("access.log", *shlex.split(options))
    assert "10 lines sampled (4 other lines, 0 unreadable)\n  good      200 (5)\n  failed    503 (1)" in output
    assert (written()["format"], written()["skip"]) == ("$msec $other $status", "^(worker)")


@pytest.mark.slow
def test_ask_proposes_settings_and_keeps_the_line_out_of_json():
    output = ask(HOME_MADE, status=1)
    assert "1709546402 192.0.2.7 200" in output
    document = run("config", "check", "--ask", "--json", status=1)
    assert json.loads(document)["counters"][0]["said"] == "10 of 10 lines are not understood"
    assert "worker" not in document
    settings = yaml.safe_load("\n".join(re.findall("(?:format|skip): '.*", output)))
    assert "11 lines sampled (4 other lines, 1 unreadable)" in ask(HOME_MADE + "noise\n", **settings)


@pytest.mark.slow
def test_a_line_of_a_long_file_is_numbered_from_the_end(monkeypatch):
    monkeypatch.setattr("fivenines.guessing.log_tail.SAMPLE_BYTES", 1000)
    assert "access.log, line 9 from the end:" in ask(line() * 50 + "noise\n" * 9, status=1)


def test_skip_needs_a_log():
    assert "--skip applies only to an access log" in watch("otlp:api", "--skip", "^worker", status=2)
