"""The excerpt of a failed check's response: readable, short, on one line, and without secrets."""

import gzip
import json

import pytest

from canary.client.response import Response
from canary.patterns.match import search_here
from canary.web.expectations import Mismatch, verify_response
from fivenines_core.wire import attributes
from tests.canary.kinds.check_runs import check, run, site, tcp_server

NGINX = """<html>\r\n<head><title>502 Bad Gateway</title></head>\r\n<body>\r
<center><h1>502 Bad Gateway</h1></center>\r\n<hr><center>nginx/1.24.0</center>\r\n</body>\r\n</html>\r
<!-- a padding to disable MSIE and Chrome friendly error page -->"""
STYLED = f"<!doctype html><style>{'p{color:red}' * 900}</style><script>a<b</script><p>We&#39;re <b>down</b>.<p>Sorry"
S3 = '<?xml version="1.0"?><Error><Code>SlowDown</Code><Message><![CDATA[Reduce your rate]]></Message></Error>'
KEY = "9aa3d95b3bc440fa88ea12eaa4456161"


async def fail(content, response_headers=None, *, status=500, path="/", **settings):
    """Return the attributes of a check that fails against a server with this response."""
    async with site() as served:
        served.status, served.headers = status, response_headers or {}
        served.body = content if isinstance(content, bytes) else content.encode()
        reason, _, trace = await run(check(kind="http", url=f"http://127.0.0.1:{served.port}{path}", **settings))
    assert reason
    return trace.attributes or {}


@pytest.mark.parametrize(
    ("content_type", "body", "expected"),
    [
        ("text/plain", "database is\r\n\x1b[1;31mread-only\x1b[0m\x07\n", "database is read-only"),
        ("text/plain", "\x1b]0;title\x07ok \u202egnp.exe\u2066 \x9b2J", "ok gnp.exe"),
        ("text/plain", "=1+1 <b>*bold*</b> <!channel>", "=1+1 <b>*bold*</b> <!channel>"),
        ("application/problem+json", r'{"title": "\u5546\u5e97\u202e", "code": 123}', '{"title": "商店", "code": 123}'),
        ("application/json", r'"\ud800 \\u0041"', r'" \\u0041"'),
        ("", "word " * 100, "word " * 59 + "word…"),
        ("text/plain", "故障" * 2000, "故障" * 149 + "故…"),
        ("text/html", NGINX, "502 Bad Gateway nginx/1.24.0"),
        ("", NGINX, "502 Bad Gateway nginx/1.24.0"),
        ("text/html", STYLED, "We're down. Sorry"),
        ("text/html", "<p>&#x202e;cleared <a href='never closed", "cleared"),
        ("text/html", "<!--" * 20_000, None),
        ("application/xml", S3, "SlowDown Reduce your rate"),
        ("text/plain; charset=shift_jis", "障害です".encode("shift_jis"), "障害です"),
        ("text/html", "<meta charset=koi8-r>Ошибка".encode("koi8-r"), "Ошибка"),
        ("text/plain; charset=nonsense", b"caf\xe9 is closed", "caf\ufffd is closed"),
        ("text/plain", "Fehler".encode("utf-16"), "Fehler"),
        ("image/svg+xml", "<svg>x</svg>", None),
        ("application/octet-stream", bytes(range(256)), None),
        ("", bytes(range(128, 256)), None),
        ("text/plain", " \n", None),
    ],
    ids=lambda value: repr(value)[:30],
)
async def test_the_body_is_quoted_as_one_line_of_visible_text(content_type, body, expected):
    assert (await fail(body, {"Content-Type": content_type})).get("body") == expected


@pytest.mark.parametrize(
    ("coding", "body", "expected"),
    [("gzip", gzip.compress(b"full" + b" " * 9_000_000), "full"), ("gzip", b"not gzip", None), ("br", b"abc", None)],
    ids=["gzip", "broken", "unknown"],
)
async def test_a_compressed_body_is_unpacked_or_left_out(coding, body, expected):
    assert (await fail(body, {"Content-Encoding": coding})).get("body") == expected


async def test_a_wrong_body_with_a_good_status_is_quoted_too():
    assert await fail("maintenance", status=200, expect_body=["ok"]) == {"body": "maintenance"}


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("bad token hunter2, session abcd", "bad token ***, session ***"),
        ("open sesame, open%20sesame, open+sesame", "***, ***, ***"),
        (r'no "p\u00e4\"ss" or pä&quot;ss', 'no "***" or ***'),
        (f"Cannot GET /v3/{KEY}/x", "Cannot GET /v3/***/x"),
        ("hun\u200bter2", "***"),
        ("word " * 59 + "hunter2", "word " * 59 + "***"),
        ('{"api_key": "theirs", "ok": true}', '{"api_key": "***", "ok": true}'),
        ("cannot reach postgres://app:pw@db/shop", "cannot reach postgres://…@db/shop"),
        ("1 of 2 replicas, json, application/json", "1 of 2 replicas, json, application/json"),
    ],
)
async def test_secrets_in_the_body_are_masked_and_other_values_stay(tmp_path, body, expected):
    (tmp_path / "token").write_text("hunter2\n")
    quoted = await fail(
        body,
        path=f"/v3/{KEY}/x?key=open%20sesame&deep=1&format=json",
        method="POST",
        token_file=tmp_path / "token",
        headers={"Cookie": "sid=abcd", "Accept": "application/json"},
        body=json.dumps({"password": 'pä"ss'}),
    )
    assert quoted["body"] == expected


async def test_only_a_few_headers_are_quoted_and_request_ids_stay_readable():
    request_id = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"
    headers = {
        "Location": f"https://login.example/reset/{KEY}?next=%2F&code=abc",
        "Retry-After": "120",
        "Server": "nginx/1.24.0",
        "X-Request-Id": request_id,
        "Set-Cookie": "sid=abcd",
        "Authorization": "Basic abcd",
        "X-Internal": "abcd",
    }
    assert attributes.response_headers(await fail("", headers, status=302)) == {
        "location": "https://login.example/reset/***?…",
        "retry-after": "120",
        "server": "nginx/1.24.0",
        "x-request-id": request_id,
    }


async def test_the_largest_response_still_fits_the_limits_of_a_collector():
    headers = dict.fromkeys(("Location", "Server", "Via", "X-Cache", "CF-Ray", "X-Request-Id"), "🔥" * 500)
    quoted = await fail("🔥" * 5000, headers)
    assert attributes.within_limits(quoted)
    assert len(quoted["body"]) == 300


async def test_a_check_can_turn_the_excerpt_off():
    assert await fail("Ada Lovelace has no account", {"Server": "nginx"}, excerpt=False) == {}


@pytest.mark.slow
@pytest.mark.parametrize("hold", [False, True], ids=["closed", "kept open"])
async def test_a_wrong_tcp_reply_is_quoted_without_the_password(hold):
    async with tcp_server(b"-WRONGPASS hunter2\r\n", hold=hold) as (port, _):
        settings = {"kind": "tcp", "host": "127.0.0.1", "port": port, "send": "AUTH hunter2\r\n", "expect": "OK"}
        _, _, trace = await run(check(**settings), seconds=2.0)
        assert trace.attributes == {"body": "-WRONGPASS ***"}
        assert "hunter2" not in (trace.verdict.detail or "")
        if not hold:
            assert (await run(check(**settings, excerpt=False)))[2].attributes is None


@pytest.mark.parametrize(
    ("settings", "detail"),
    [
        ({"expect_json": {"state": "ok"}}, "state is 'bad key ***', expected 'ok'"),
        ({"expect_headers": {"set-cookie": "Secure"}}, "set-cookie: ***, expected /Secure/"),
    ],
)
async def test_a_mismatch_quotes_no_secret(settings, detail):
    wanted = check(kind="http", url="http://shop.test/", **settings)
    response = Response(200, {"set-cookie": "sid=abcd"}, body=b'{"state": "bad key hunter2"}')
    with pytest.raises(Mismatch) as mismatch:
        await verify_response(wanted, wanted.url, response, {}, search_here)
    assert mismatch.value.detail(["hunter2"]) == detail
