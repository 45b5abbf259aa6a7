"""Every format gives the same request, in every wrapper and whatever a stranger writes into it."""

import pickle
import re

import pytest

from tests.collector.logs.lines.samples import GIVEN, KNOWN, SAMPLES, WRAPPERS, text_of, verdicts
from tests.collector.logs.sample_lines import ENDED_AT, good, judged
from tests.collector.logs.stored_log import Pushed, append


@pytest.mark.slow
@pytest.mark.parametrize("name", KNOWN | GIVEN)
@pytest.mark.parametrize("part", ["host", "path"])
def test_a_wrapper_changes_nothing(name, part):
    sample = SAMPLES[name]
    bare = [sample.line(status=status) for status in (200, 404, 503)]
    expected = sample.read(*bare, part=part)
    assert [each for each, wrap in WRAPPERS.items() if sample.read(*map(wrap, bare), part=part) != expected] == []


@pytest.mark.slow
@pytest.mark.parametrize("name", SAMPLES)
def test_a_format_has_its_fields_and_is_dated_by_the_end_of_the_request(name):
    sample = SAMPLES[name]
    fields = {"path": "t/blue/cart", "method": "PUT"}
    fields["host"] = "acme.test" if "$host" in sample.template else "other"
    fields["user_agent"] = "shop-app" if "$agent" in sample.template else "other"
    for field, value in fields.items():
        assert sample.read(sample.line(), part=field) == [good(value)]
    assert verdicts(sample.read(sample.line(status=404), sample.line(status=503))) == "callers_fault failed"


@pytest.mark.parametrize("name", [name for name in SAMPLES if re.search(r"\$\{?(ms|seconds)", SAMPLES[name].template)])
def test_a_duration_has_its_unit(name):
    sample = SAMPLES[name]
    assert verdicts(sample.read(sample.line(), fails_after_seconds=1.99)) == "too_slow"
    assert verdicts(sample.read(sample.line(), fails_after_seconds=2.01)) == "good"


@pytest.mark.parametrize("prefix", ["", "I0304 10:00:02.000001 7 web.go:5] "])
@pytest.mark.parametrize("status", ['503,"response_code":200', '503.0,"status_code":200', '"info","status_code":503'])
def test_the_key_status_decides_if_it_holds_one(status, prefix):
    assert verdicts(judged(f'{prefix}{{"time":{ENDED_AT},"status":{status}}}\n')) == "failed"


STRANGERS_TEXTS = (
    "GET / 200 1ms",
    r"\x22GET / HTTP/1.1\x22 200 1",
    "a time=2024-03-04T10:00:02Z path=/ status=200 b",
    "a|time|status|b",
    "#Fields: time sc-status",
    "heroku[router]: at=info method=GET path=",
    "| 200 | 1ms | a | GET /",
)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in SAMPLES if '"$agent"' in SAMPLES[name].template])
def test_a_user_agent_changes_neither_its_own_line_nor_the_next(name):
    sample = SAMPLES[name]
    for agent in STRANGERS_TEXTS:
        requests = sample.read(sample.line(status=503, agent=agent), sample.line(status=503, host="shop.app"))
        assert verdicts(requests) == "failed failed", agent


@pytest.mark.slow
@pytest.mark.parametrize("part", ["host", "path"])
@pytest.mark.parametrize("name", SAMPLES)
def test_no_line_address_or_query_string_is_stored(name, part, path, follow):
    sample = SAMPLES[name]
    private = {"client": "198.51.100.9", "path": "/cart?private", "agent": "private", "user": "private"}
    bare = [sample.line(status=status, **private) for status in (200, 503)]
    wrappers = [str] if sample.header else WRAPPERS.values()
    text = text_of(sample.header or "private", *(wrap(line) for wrap in wrappers for line in bare), "private")
    pushed = Pushed(part=part, format=sample.setting)
    followed = follow(path, part=part, format=sample.setting)
    append(path, text)

    stored = pickle.dumps([pushed.push(text, ENDED_AT), followed.poll(), followed.bookmarks])

    assert not re.search(rb"private|198\.51", stored.replace(bytes(path), b""))
    assert pushed.unreadable == followed.unreadable <= 2
