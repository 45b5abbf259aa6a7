"""Each format is recognised from its lines, and gives the same fields."""

import json
import random
from zoneinfo import ZoneInfo

import pytest

from collector.logs.verdicts import Verdict
from tests.collector.logs.sample_lines import FORMATS, WITH_HOST, WITHOUT_HOST, blocks_of, good, judged, line


@pytest.mark.parametrize("client", ["192.0.2.7", "2001:db8::7"])
@pytest.mark.parametrize("name", FORMATS)
def test_every_format_has_the_same_fields(name, client):
    fields = {"path": "t/blue/cart", "method": "PUT", "status": "200"}
    fields["host"] = "acme.test" if name in WITH_HOST else "other"
    fields["user_agent"] = "shop-app" if "$agent" in FORMATS[name] else "other"
    for field, value in fields.items():
        assert judged(line(name, client=client), part=field) == [good(value)]


@pytest.mark.parametrize("first", FORMATS)
def test_formats_may_be_mixed_whichever_comes_first(first):
    _, *requests = judged(line(first), "".join(map(line, FORMATS)))
    assert sorted(requests) == [good("acme.test")] * len(WITH_HOST) + [good("other")] * len(WITHOUT_HOST)


@pytest.mark.parametrize("name", ["nginx", "nginx json"])
@pytest.mark.parametrize(
    "values",
    [
        {"agent": r"a \"quoted\" word"},
        {"agent": r"a \x22quoted\x22 word"},
        {"path": r"/say\" 500 1"},
        {"user": "Ann Lee"},
        {"host": "ACME.test.:8443"},
        {"time": "04/Mar/2024:15:30:02 +0530"},
        {"time": "03/Mar/2024:23:00:02 -1100"},
    ],
    ids=str,
)
def test_unusual_values_change_nothing(name, values):
    assert judged(line(name, **values)) == [good("acme.test")]


@pytest.mark.parametrize("time", ["2024-03-04T11:00:02", "04/Mar/2024:11:00:02", "2024-03-04T10:00:02Z", 1709546402000])
def test_only_a_time_without_an_offset_is_in_the_given_zone(time):
    assert judged(line("nginx json", time=time), zone=ZoneInfo("Europe/Berlin")) == [good("acme.test")]


@pytest.mark.parametrize(
    ("template", "text"),
    [
        ("$time_iso8601|$http_x_tenant|$status|$request_time", "2024-03-04T11:00:02+01:00|blue|200|0.100"),
        (r"$msec\t${status}\t$http_x_tenant", "1709546402.000\t200\tblue?page=2"),
        ("$msec $upstream_status $status $http_x_tenant", "1709546402.000 502, 200 200 blue"),
        ("log_format own '[$time_local] '\n '$status $http_x_tenant';", "[04/Mar/2024:10:00:02 +0000] 200 blue"),
    ],
)
def test_each_variable_of_a_given_format_is_a_field(template, text):
    assert judged(f"{text}\n", part="http_x_tenant", format=template) == [good("blue")]


INSERTIONS = [*(bytes([each]) for each in b'"\\ \t\n\r\0\xff[]{}-:,/'), b"", b"\\x", b"\\ud800", b"1e999", b"9" * 30]


def mutated(text, rng):
    data = bytearray(text.encode())
    for _ in range(rng.randint(1, 3)):
        start = rng.randrange(len(data) + 1)
        data[start : start + rng.choice([0, 1, 3, 40])] = rng.choice(INSERTIONS)
    return bytes(data)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_every_damaged_line_is_accounted_for_once(seed):
    rng = random.Random(seed)
    lines = [line(name, status=rng.choice([200, 499, 503])) for name in rng.choices(list(FORMATS), k=1000)]
    data = b"".join(mutated(text, rng) for text in lines)

    requests = judged(*blocks_of(data, 20_000), excluded='path="/health"')

    assert len(requests) == sum(1 for text in data.split(b"\n") if text.strip(b" \t\r\0"))
    assert {Verdict.GOOD, Verdict.FAILED, Verdict.UNREADABLE} <= {request.verdict for request in requests}


@pytest.mark.parametrize("name", ["haproxy", "caddy"])
@pytest.mark.parametrize("wrapper", ['{"date":1709546402.1,"log":%s}', '{"log":%s,"stream":"stdout"}'])
def test_a_line_counts_alike_inside_the_object_of_a_shipper(name, wrapper):
    assert judged(wrapper % json.dumps(line(name)) + "\n") == judged(line(name))
