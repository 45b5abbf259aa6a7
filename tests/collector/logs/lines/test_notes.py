"""A server's messages are no requests, and nothing that leaves lines out takes a failure with it."""

import re

import pytest

from collector.logs.lines import notes
from tests.collector.logs.lines.samples import APPLICATIONS, KNOWN, NOTES, SAMPLES, WRAPPERS, verdicts

NGINX = KNOWN["nginx"]
HEROKU = KNOWN["heroku"]
ROWS = notes._NOTES_ABOUT_REQUESTS | notes._OTHER_NOTES


@pytest.mark.parametrize("row", ROWS)
def test_each_kind_of_message_is_a_note_in_every_wrapper(row):
    assert re.match(ROWS[row], NOTES[row])
    assert [name for name, wrap in WRAPPERS.items() if verdicts(NGINX.read(wrap(NOTES[row]))) != "note"] == []


def damaged(line):
    """Yield variants of a line that all still show its method and its status."""
    for prefix in ("# ", "--- ", "ERROR ", "\t", "    x ", "Started ", "level=info msg=", "?"):
        yield prefix + line
    for old, new in ['"', ""], ['"', "'"], [" ", "  "], [" ", "\t"], [" ", ","], ["[", ""], ["2024", "x"], ["}", ""]:
        yield line.replace(old, new)
    yield re.sub("(?i)status|code", "outcome", line)
    yield re.sub("time|ts", "when", line)
    yield line[: max(line.rfind("503"), line.rfind("PUT")) + 3]
    yield line[min(line.find("503"), line.find("PUT")) :]


def hidden(sample, lines, beside=(), **settings):
    """Return the lines that are neither failed nor unreadable."""
    results = {line: verdicts(sample.read(*beside, line, **settings)) for line in lines}
    return [line for line, result in results.items() if not re.search("failed|unreadable", result)]


@pytest.mark.slow
@pytest.mark.parametrize("name", SAMPLES)
def test_a_damaged_failure_is_failed_or_unreadable_whatever_is_skipped(name):
    sample = SAMPLES[name]
    assert hidden(sample, damaged(sample.line(status=503)), beside=[sample.line()], skip=".") == []


@pytest.mark.parametrize("row", NOTES)
def test_a_failure_that_is_written_into_a_note_is_failed_or_unreadable(row):
    names = ("combined", "haproxy", "envoy", "caddy", "nginx json")
    assert hidden(NGINX, [NOTES[row] + KNOWN[name].line(status=503) for name in names]) == []


@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("nginx", {"status": 499}),
        ("nginx", {"status": "000"}),
        ("nginx", {"status": 599}),
        ("envoy", {"status": 0, "flags": "UC"}),
        ("envoy json", {"status": 0, "flags": "UC"}),
        ("caddy", {"status": 0}),
        ("haproxy", {"status": -1, "ending": "SH--"}),
    ],
)
def test_skip_keeps_the_rarer_kinds_of_failure(name, values):
    line = KNOWN[name].line(**values).replace("[", "").replace("{", "").replace("2024", "x")
    assert verdicts(NGINX.read(line, skip=".")) == "unreadable"


def test_skip_applies_to_the_text_or_the_prefix_of_lines_that_no_format_reads():
    lines = ["web-1  | cache is warm", "db-1  | checkpoint", "what?", f"db-1  | {NGINX.line()}"]
    assert verdicts(NGINX.read(*lines, skip="^cache|^db-1")) == "good note note unreadable"


@pytest.mark.parametrize("name", APPLICATIONS)
def test_beside_its_server_an_applications_success_is_a_note_and_its_failure_is_unreadable(name):
    own = [KNOWN[name].line(status=status) for status in (200, 503)]
    assert verdicts(NGINX.read(NGINX.line(), *own)) == "good note unreadable"


def test_a_stray_line_of_a_server_does_not_displace_an_applications():
    assert verdicts(NGINX.read(NGINX.line(), *[KNOWN["gin"].line(status=503)] * 5)) == "failed " * 5 + "good"


def test_an_application_may_print_anything_that_is_no_request():
    assert verdicts(NGINX.read(KNOWN["gin"].line(), "cache is warm", "PUT went wrong")) == "good note unreadable"


def test_on_heroku_only_the_router_counts_if_it_is_there():
    own = f"2024-03-04T10:00:02.000000+00:00 app[web.1]: {NGINX.line(status=503)}"
    assert verdicts(HEROKU.read(own)) == "failed"
    assert verdicts(HEROKU.read(own, HEROKU.line(status=503))) == "failed note"
    assert hidden(HEROKU, damaged(HEROKU.line(status=503)), beside=[HEROKU.line()]) == []
