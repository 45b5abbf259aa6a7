"""Journeys against real sockets: kept values, cleanup, shared settings, and what reaches pages and the console."""

import asyncio
import json

import pytest

from canary.config import CanaryConfig
from canary.schedule.check_retries import retry_settings
from fivenines_core.wire import attributes
from fivenines_core.wire.steps import decode_steps
from tests.canary.web_server import probe, redirect, server, short

AWKWARD = 'a/b "c"&d={{n}} é'
DOCUMENT = {"text": json.dumps({"v": AWKWARD, "n": 7, "empty": "", "dots": "..", "lines": "a\r\nX: b"})}


def states(trace):
    return [step.state for step in trace.steps]


async def test_a_kept_value_is_escaped_for_its_place():
    async with server({"/": DOCUMENT}) as site:
        reason, _ = await probe(
            steps=[
                {"get": site.url, "keep": {"v": "v", "n": "n"}},
                {"post": "/x/{{v}}?q={{ v }}", "form": {"f": "{{v}}"}, "headers": {"X-V": "<{{v}}>"}},
                {"post": "/json", "json": {"v": "{{v}}", "n": "{{n}}", "in": "#{{n}} {{v}}", "{{n}}": 1}},
                {"post": "/text", "json": '{"n": {{n}}, "v": {{v}}}'},
                {"post": "/xml", "body": "<v>{{v}}</v>", "headers": {"Content-Type": "text/xml"}},
                {"get": "/", "expect": {"n": "{{n}}"}, "require": ["n >= {{n}}", "v matches ^{{v}}$", "v == {{v}}"]},
            ]
        )
    _, form, document, text, xml, _ = site.requests
    escaped = "a%2Fb%20%22c%22%26d%3D%7B%7Bn%7D%7D%20%C3%A9"
    assert (reason, form.path, form.headers["X-V"]) == ("", f"/x/{escaped}?q={escaped}", f"<{AWKWARD}>")
    assert form.body == f"f={escaped.replace('%20', '+')}"
    assert json.loads(document.body) == {"v": AWKWARD, "n": 7, "in": f"#7 {AWKWARD}", "7": 1}
    assert json.loads(text.body) == {"n": 7, "v": AWKWARD}
    assert xml.body == "<v>a/b &quot;c&quot;&amp;d={{n}} é</v>"


async def test_values_come_from_headers_cookies_and_patterns():
    headers = [
        ("Location", "/carts/12"),
        ("Set-Cookie", "a=x%3D; Expires=Wed, 21 Oct 2099 07:28:00 GMT"),
        ("Set-Cookie", "b=2"),
    ]
    async with server(
        {"/": {"text": "<a href='?p=1&amp;copy=2'>", "content_type": "text/html", "headers": headers}}
    ) as site:
        keep = {"h": {"header": "Location", "pattern": r"\d+"}, "c": {"cookie": "a"}, "p": {"pattern": "href='(.*)'"}}
        await probe(steps=[{"get": site.url, "keep": keep}, {"post": "/next", "body": "{{h}} {{c}} {{p}}"}])
    assert (site.requests[1].body, site.requests[1].headers["Cookie"]) == ("12 x= ?p=1&copy=2", "a=x%3D; b=2")


@pytest.mark.parametrize(
    ("path", "cleanup", "reason", "expected"),
    [
        ("absent", {"delete": "/carts/{{v}}"}, "value_missing", ["failed", "skipped"]),
        ("empty", {"delete": "/carts/{{v}}"}, "value_missing", ["failed", "skipped"]),
        ("dots", {"delete": "/carts/{{v}}"}, "value_unusable", ["ok", "failed"]),
        ("lines", {"delete": "/carts", "token": "{{v}}"}, "value_unusable", ["ok", "failed"]),
        ("lines", {"delete": "/carts", "headers": {"X-V": "{{v}}"}}, "value_unusable", ["ok", "failed"]),
    ],
)
async def test_a_value_that_would_change_the_request_is_never_sent(path, cleanup, reason, expected):
    async with server({"/": DOCUMENT}) as site:
        found, trace = await probe(steps=[{"get": site.url, "keep": {"v": path}}, cleanup | {"always": True}])
    assert (found, states(trace), len(site.requests)) == (reason, expected, 1)


@pytest.mark.parametrize(("status", "cleanup"), [(201, "ok"), (500, "skipped")])
async def test_what_a_step_created_is_removed_even_if_its_body_was_wrong(status, cleanup):
    async with server({"/": DOCUMENT | {"status": status}}) as site:
        create = {"post": site.url, "expect": "paid", "keep": {"n": "n"}}
        _, trace = await probe(steps=[create, "/look", {"delete": "/{{n}}", "always": True}])
    assert states(trace) == ["failed", "skipped", cleanup]


@pytest.mark.slow
async def test_cleanups_get_time_after_a_timeout_even_if_one_of_them_hangs():
    async with server({"/hang": lambda _: asyncio.Event().wait()}) as site:
        cleanups = [{"delete": path, "always": True} for path in ("/hang", "/cart")]
        reason, trace = await probe(2.0, steps=[f"{site.url}/hang", *cleanups])
    assert (reason, trace.failed_step) == ("deadline", f"step 1, GET {site.url}/hang")
    assert [request.path for request in site.requests] == ["/hang", "/hang", "/cart"]


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        (["/hang", "/look", "!/hang", "!/cart"], ["/hang", "/hang", "/cart"]),
        (["/", "!/hang", "!/cart"], ["/", "/hang", "/cart"]),
        (["/hang", "/look"], ["/hang"]),
    ],
)
async def test_a_cancelled_journey_sends_each_cleanup_once_and_nothing_else(monkeypatch, steps, expected):
    monkeypatch.setattr("canary.kinds.journey.MAX_CLEANUP_SECONDS", 0.9)
    hangs = asyncio.Event()
    async with server({"/hang": lambda _: hangs.set() or asyncio.Event().wait()}) as site:
        written = [{"get": site.url + step.lstrip("!"), "always": step.startswith("!")} for step in steps]
        journey = asyncio.create_task(probe(3600.0, steps=written))
        await hangs.wait()
        journey.cancel()
        await asyncio.wait([journey], timeout=30)
    assert (journey.cancelled(), [request.path for request in site.requests]) == (True, expected)


async def test_steps_inherit_the_journeys_settings_unless_they_have_their_own():
    async with server({"/moved": redirect("/here")}) as site:
        own = {"get": "/moved", "status": 302, "username": "a", "password": "b", "headers": {"x-a": "2"}}
        reason, _ = await probe(steps=[f"{site.url}/moved", own], follow=True, token="t", headers={"X-A": "1"})
    sent = [(request.headers["Authorization"], *request.headers.getall("X-A")) for request in site.requests]
    assert (reason, sent) == ("", [("Bearer t", "1"), ("Bearer t", "1"), ("Basic YTpi", "2")])


async def test_a_kept_value_can_be_the_login_of_later_steps():
    async with server({"/": DOCUMENT}) as site:
        logins = [{"get": "/", "token": "t{{n}}"}, {"get": "/", "username": "{{n}}", "password": "{{n}}"}]
        await probe(steps=[{"get": site.url, "keep": {"n": "n"}}, *logins])
    assert [request.headers.get("Authorization") for request in site.requests] == [None, "Bearer t7", "Basic Nzo3"]


async def test_a_kept_url_on_another_origin_gets_no_login():
    async with server() as other, server({"/": {"headers": {"Link": f"{other.url}/file?sig=1"}}}) as site:
        steps = [{"get": site.url, "keep": {"next": {"header": "link"}}}, "{{next}}", "/back"]
        reason, trace = await probe(steps=steps, token="t0ken")
    assert (reason, trace.address) == ("", f"127.0.0.1:{site.port}")
    assert (other.requests[0].path, other.requests[0].headers.get("Authorization")) == ("/file?sig=1", None)
    assert site.requests[1].headers["Authorization"] == "Bearer t0ken"


async def test_the_longest_journey_fits_into_an_observation():
    async with server({"/last": {"status": 500, "text": "broken " * 100}}) as site:
        _, trace = await probe(steps=[{"get": site.url, "name": "注" * 40}] * 19 + ["/last"])
    assert attributes.within_limits(trace.attributes)
    assert [step.state for step in decode_steps(trace.attributes["steps"])] == ["ok"] * 19 + ["failed"]
    assert trace.attributes["body"].startswith("broken")


def test_a_journey_is_retried_like_a_write_and_head_like_a_read():
    assert retry_settings(short(steps=["http://shop.test/"]), CanaryConfig()).may_write
    assert not retry_settings(short(head="http://shop.test/"), CanaryConfig()).may_write


@pytest.mark.parametrize(
    ("steps", "remedy"),
    [
        (["/login"], "the first step needs a whole URL"),
        (["{{uuid}}"], "the first step needs a whole URL"),
        (["http://a.test/", "/{{cart}}"], "step 2 uses {{cart}}, which no earlier step keeps"),
        ([{"get": "http://a.test/", "keep": {"a": "a"}, "expect": "{{a}}"}], "step 1 uses {{a}}"),
        (["http://{{uuid}}.test/"], "cannot be part of the host"),
        ([{"get": "http://a.test/", "keep": {"a": {"header": "A", "cookie": "b"}}}], "write a JSON path"),
        ([{"head": "http://a.test/", "keep": {"a": "id"}}], "HEAD has no body"),
        ([], "at least 1"),
    ],
)
def test_a_journey_that_cannot_work_is_refused(steps, remedy):
    with pytest.raises(ValueError) as error:  # noqa: PT011
        short(steps=steps)
    assert remedy in str(error.value)


def test_a_step_can_undo_the_settings_of_its_journey_also_after_it_was_saved():
    shared = {"verify": False, "proxy": "http://127.0.0.1:1", "username": "u", "password": "p"}
    steps = [{"get": "https://a.test/"}, {"get": "https://b.test/", "verify": True, "proxy": None, "token": None}]
    written = short(steps=steps, **shared)
    for journey in (written, type(written).model_validate_json(written.model_dump_json())):
        first, second = ({name: getattr(step, name) for name in shared} for step in journey.resolved_steps())
        assert first == shared
        assert second == {"verify": True, "proxy": None, "username": None, "password": None}


def test_a_path_in_a_placeholder_is_refused():
    with pytest.raises(ValueError, match="a placeholder holds only a name"):
        short(steps=[{"get": "https://a.test/", "keep": {"cart": "cart"}}, {"delete": "/carts/{{cart.id}}"}])


@pytest.mark.parametrize(
    ("settings", "remedy"),
    [({"expect": "ok"}, "move it into an entry of steps"), ({"token": "Bearer abc"}, "write the token alone")],
)
def test_a_misplaced_setting_is_refused_with_its_remedy(settings, remedy):
    with pytest.raises(ValueError, match=remedy):
        short(steps=["https://a.test/"], **settings)
