"""Decoding only the wanted values of JSON gives the same as decoding each line whole."""

import json
import random

import pytest

from collector.logs.lines import json_format
from collector.logs.lines.entries import KeyedFormat, json_entry
from collector.logs.lines.json_format import KEYS_MAX, JsonFormat
from collector.logs.lines.keyed_formats import JSON_KEYS, given_keys, logged_object
from tests.collector.logs.lines.samples import KNOWN, NOTES, SAMPLES

FIELDS = ("time", "status", "duration", "host", "path", "method", "user_agent", "flags", "X_Tenant", "request.proto")
GIVEN_KEYS = [given_keys({"time": "ts time", "status": "status.code status", "host": "message.host request"})]
OBJECTS = [entry for sample in SAMPLES.values() if (entry := json_entry(sample.line()))]
VALUES = [None, True, False, 0, 1, 200, 503, 2**70, 0.0, -0.0, 1.0, 200.0, 0.25, "", "-", "000", "200", "GET /a HTTP/2"]
VALUES += ["é\u2028", [], ["first", "second"], [7], [[1]], {}, {"code": 500, "host": "a.test", "method": "GET"}]
KEYS = ["status", "Status", "status_code", "method", "X-Tenant", "x_tenant", "request", "req", "res", "request.proto"]
KEYS += ["duration_ms", "host", "RouterName", "date", "", 'a"b', "a\\b", "a\nb", "ü", "class", "key_0"]
TO_CORRECT = [
    {"message": {"status": 502, "host": "inner.test"}},
    {"message": "a text"},
    {"ts": 1709546402, "logger": "http.log.error.log0"},
    {"properties": {"isReceivedFromClient": False}},
    {"sc-status": "000", "time-taken": 12},
    {"msg": "request aborted", "res": {"statusCode": None}},
    {"jsonPayload": {"statusDetails": "client_disconnected"}, "httpRequest": {"requestUrl": "https://a.test/"}},
    {"status": 0, "resp_headers": {"Upgrade": ["websocket"]}},
    {"response_code": 0, "method": None},
]
DAMAGES = [" ", "\t", "{", "}", '"', ",", "\\", r"\x22", r"\ud800", r"\u00", "\x01", "tru", "01", "1.", "[" * 3000]


def changed(entry, rng):
    """Return a copy with one value removed, added or replaced, at any depth."""
    key = rng.choice([*entry, rng.choice(KEYS)])
    if isinstance(entry.get(key), dict) and rng.random() < 0.7:
        return entry | {key: changed(entry[key], rng)}
    if rng.random() < 0.3:
        return {name: value for name, value in entry.items() if name != key}
    return entry | {key: rng.choice(VALUES)}


def damaged(line, rng):
    cut = rng.choice([0, len(line), rng.randrange(len(line))])
    repeated_key = f'{line[:-1]},"status":503}}'
    inserted = line[:cut] + rng.choice(DAMAGES) + line[cut:]
    return rng.choice([line[:cut], line[cut:], line + line, repeated_key, inserted, inserted, inserted])


def odd_line(entry, rng):
    match rng.randrange(5):
        case 0:
            return damaged(json.dumps(entry), rng)
        case 1:
            return json.dumps(entry | rng.choice(TO_CORRECT))
        case 2:
            return rng.choice([*NOTES.values(), KNOWN["caddy console"].line(), json.dumps(rng.choice(OBJECTS))])
        case _:
            return json.dumps(changed(changed(entry, rng), rng), ensure_ascii=False)


def blocks_for(seed):
    """Yield the blocks of a log whose format changes now and then."""
    rng = random.Random(seed)
    entry = OBJECTS[seed % len(OBJECTS)]
    for _ in range(12):
        odd_share = rng.choice([0, 0.1, 0.9])
        yield [
            odd_line(entry, rng) if rng.random() < odd_share else json.dumps(entry) for _ in range(rng.randrange(30))
        ]
        if rng.random() < 0.2:
            entry = changed(entry, rng) or entry


def outcome(log_format, lines, fields=FIELDS):
    found, rest = log_format.parse(lines, fields)
    return [each._replace(lines=list(each.lines)) for each in found], list(rest)


@pytest.mark.slow
@pytest.mark.parametrize("programs", [JSON_KEYS, GIVEN_KEYS], ids=["known", "given"])
@pytest.mark.parametrize("seed", range(2 * len(OBJECTS)))
def test_any_lines_are_read_as_if_each_were_decoded_whole(seed, programs):
    learning = JsonFormat(programs)
    whole = KeyedFormat(logged_object, programs)
    for lines in blocks_for(seed):
        for fields in (FIELDS, ("status", "remote_addr")):
            assert outcome(learning, lines, fields) == outcome(whole, lines, fields)


@pytest.mark.parametrize("values", [[1, 1.0, True], [0.0, -0.0, 0.5], [0, None, "0"], [7, [8], {}]], ids=str)
def test_equal_numbers_keep_their_own_spellings(values):
    lines = [json.dumps({"time": 1709546402, "status": 200, "tenant": value}) for value in values]
    log_format = JsonFormat(JSON_KEYS)

    def tenants_in(lines):
        (found,), _ = log_format.parse(lines, ("status", "tenant"))
        return found.values.get("tenant", [""])

    one_by_one = [tenant for line in lines for tenant in tenants_in([line])]
    assert tenants_in(lines) == one_by_one


@pytest.mark.parametrize("name", ["nginx json", "caddy", "traefik", "envoy json", "cloudflare", "pino"])
def test_only_odd_lines_are_decoded_whole_once_the_keys_are_known(name, monkeypatch):
    usual = KNOWN[name].line()
    with_new_key = f'{usual[:-1]},"new":1}}'
    log_format = JsonFormat(JSON_KEYS)
    log_format.parse([usual], FIELDS)
    log_format.parse([usual, with_new_key], FIELDS)
    decoded = []
    monkeypatch.setattr(json_format, "logged_object", lambda line: decoded.append(line) or logged_object(line))
    log_format.parse([usual, with_new_key, usual[:-5]] * 3, FIELDS)
    # The first request shows the format's fields.
    assert set(decoded) == {usual[:-5], usual}
    assert decoded.count(usual) == 1


@pytest.mark.slow
def test_a_log_that_makes_up_its_keys_is_read_too():
    log_format = JsonFormat(JSON_KEYS)
    for number in range(KEYS_MAX + 5):
        (found,), _ = log_format.parse([json.dumps({"time": 1709546402, "status": 503, f"k{number}": 1})], FIELDS)
        assert found.values["status"] == ["503"]
