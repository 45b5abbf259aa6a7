"""What the settings of an HTTP check mean: statuses, ``expect``, ``json`` and conditions."""

import re

import pytest

from canary.patterns.match import search_here
from canary.web.conditions import parse_condition
from canary.web.statuses import accepted_codes
from tests.canary.web_server import short

URL = "http://shop.test/"
CODES = (200, 204, 301, 404, 500, 999)


@pytest.mark.parametrize(
    ("written", "accepted", "texts"),
    [
        ({"expect": "2xx"}, [200, 204], ()),
        ({"expect": "200-399"}, [200, 204, 301], ()),
        ({"expect": "< 400"}, [200, 204, 301], ()),
        ({"expect": "204"}, [204], ()),
        ({"expect": ["2XX", 404, "ready"]}, [200, 204, 404], ("ready",)),
        ({"expect": "any"}, [200], ("any",)),
        ({"expect": "123"}, [200], ("123",)),
        ({"expect": "555-777"}, [200], ("555-777",)),
        ({"expect": ["200", "ready"]}, [200], ("200", "ready")),
        ({"expect": "404", "status": 200}, [200], ("404",)),
        ({"expect": "a", "expect_body": ["b"]}, [200], ("a", "b")),
        ({"status": "any"}, list(CODES), ()),
        ({"status": "!= 500"}, [200, 204, 301, 404, 999], ()),
        ({"status": "200, 3xx"}, [200, 301], ()),
    ],
)
def test_expected_statuses_and_texts_are_distinguished(written, accepted, texts):
    check = short(get=URL, **written)
    assert [code for code in CODES if code in accepted_codes(check.expect_status)] == accepted
    assert check.expect_body == texts


@pytest.mark.parametrize(
    ("written", "body"),
    [('{"a": 1}', '{"a": 1}'), ("[1]", "[1]"), ({"a": 1}, '{"a": 1}'), ("[x] y", '"[x] y"'), ("1", '"1"')],
)
def test_a_json_text_is_sent_as_it_is(written, body):
    assert short(post=URL, json=written).body == body


@pytest.mark.parametrize(
    ("written", "remedy"),
    [
        ({"expect": True}, 'in quotes ("true")'),
        ({"expect": 42}, "write a status such as 200"),
        ({"expect": {"n": "> 1"}}, 'require: "n > 1"'),
        ({"expect": 200, "status": 204}, "the status is set twice"),
        ({"status": [">= 200", "< 300"]}, "write a range"),
        ({"status": ["!= 500", "!= 502"]}, "write a range"),
        ({"status": "299-200"}, "write a status"),
        ({"status": True}, "write a status"),
        ({"follow": -1}, "write true, false or"),
        ({"json": "{'a': 1}"}, "not valid JSON"),
        ({"json": {}, "form": {}}, "one body"),
        ({"form": {"a": 1}}, "write post: URL"),
        ({"form": {"a": {"b": 1}}}, "use json"),
        ({"token": "a", "token_file": "b"}, "keep token or token_file"),
        ({"password": "a"}, "belong together"),
        ({"oauth2": {"token_url": URL, "client_id": "a"}}, "client_secret"),
        ({"get": f"{URL}a {URL}b"}, "more than one URL"),
        ({"get": f"{URL}a,{URL}b"}, "more than one URL"),
    ],
)
def test_ambiguous_settings_are_rejected_with_the_remedy(written, remedy):
    with pytest.raises(ValueError, match=re.escape(remedy)):
        short(**{"get": URL} | written)


@pytest.mark.parametrize(
    "path",
    [
        "a b",
        "login?next=http://shop.test/a,http://shop.test/b",
        "web/http://shop.test/",
        "w=100,http://shop.test/a.png",
    ],
)
def test_one_url_may_hold_a_space_or_another_url(path):
    assert short(get=URL + path).url == URL + path


DOCUMENT = {
    "db": {"lag": 0.4, "size": "0012"},
    "nodes": [{"up": True}, 2, "eu"],
    "state": "warm",
    "note": "up and running",
    "none": None,
    "a b": 2,
    "max-n": 2,
}
TRUE = [
    "db.lag < 2.5", "db.lag>=0.4", "db.size > 11", "len(nodes) >= 3", "len( state ) == 4", "len($) > 1", "has(db.lag)",
    "not has(none)", "not has(x.y)", "state in [ok, warm]", "state not in ['a, b', \"c\"]", "state == warm",
    'note == "up and running"', "nodes[0].up == true", "nodes[0].up != 1", "none == null", '["a b"] == $.max-n',
    "nodes contains eu", "note contains 'and'", "nodes not contains 3", r"db.lag matches ^0\.\d$",
    "note matches 'p and r'", "state not matches ^ok|up$", 'max-n in [2, "2"]', 'nodes[0] == {"up": true}',
]  # fmt: skip
FALSE = [
    "db.lag > 2.5", "state > 1", "nodes[0].up > 0", "x != 1", "x not in [1]", "x not matches a", "len(max-n) != 1",
    "has(none)", 'max-n == "2"', "max-n != $.x", "max-n not contains 1", "none < 1",
]  # fmt: skip


async def test_conditions_are_evaluated():
    assert [text for text in TRUE + FALSE if await parse_condition(text).holds(DOCUMENT, {}, search_here)] == TRUE


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("a = 1", "write =="),
        ("a", "write a condition such as"),
        ("size(a) > 1", "write a condition such as"),
        ("a > 1 && b < 2", "an entry of its own"),
        ("a == x or a == y", "an entry of its own"),
        ("a < 2s", "without a unit"),
        ("a <", "write a value"),
        ("a === 1", "write a number, true"),
        ("a == two words", "a text in quotes"),
        ("a == True", "as JSON does"),
        ("a in ok", "write a list"),
        ("a in [ok", "quote the whole condition"),
        ("len(a) == x", "whole number"),
        ("a matches (", "not a regular expression"),
        ("a matches x and b > 1", "in quotes"),
        ("a..b == 1", "not a path"),
        ("a[*] == 1", "not a path"),
    ],
)
def test_a_wrong_condition_names_the_remedy(text, remedy):
    with pytest.raises(ValueError, match=re.escape(remedy)):
        parse_condition(text)
