"""A slow pattern fails its own check, and holds up neither the event loop nor other checks."""

import asyncio
import re
import threading
from time import monotonic, thread_time
from types import SimpleNamespace

import dns.rrset
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from canary.client.probe import Probe
from canary.patterns import search
from canary.patterns.cost import max_steps
from canary.patterns.match import PatternTooSlow, search_here
from canary.patterns.pacing import TURN_STEPS, take_turn
from canary.patterns.search import BoundedSearch
from canary.protocols.dns_records import RecordPatterns
from tests.canary.kinds.connecting import attempts, check_of, serving
from tests.canary.web_server import probe, server

ENDLESS, TEXT = "(a+)+$", "a" * 60 + "b"
PAGE = '<div class="a">hello world 12</div>\n' * 1400 + '<input name="csrf" value="abc">'


@pytest.fixture(autouse=True)
def short_limit(monkeypatch):
    monkeypatch.setattr(search, "_LONG_SEARCH", search._Helper(0.03))
    monkeypatch.setattr(search, "_slow_patterns", {})


@pytest.mark.parametrize(
    ("pattern", "text"),
    [
        ("Welcome", PAGE * 10),
        ('name="csrf" value="([^"]+)"', PAGE),
        ("<title>.*</title>", PAGE),
        ("(?i)error|fatal", PAGE[:30_000]),
        (r'"version":\s*"\d+\.\d+', '{"version": "2.1"}' + " " * 5000),
        (r"^max-age=\d+", "max-age=31536000; includeSubDomains"),
        (rb"^250(?: (\d+))?$", b"250 22"),
    ],
    ids=lambda value: value[:12],
)
def test_ordinary_searches_stay_on_the_loop(pattern, text):
    assert max_steps(pattern, text) <= TURN_STEPS


@pytest.mark.parametrize(
    ("pattern", "text"),
    [
        (ENDLESS, TEXT),
        ("(a|aa)*c", TEXT),
        ("a?" * 30 + "a" * 30, "a" * 30),
        ("(?=(a+)+$)", TEXT),
        (r"(a*)*\1c", TEXT),
        ("(?i:(a+)+$)", TEXT),
        ("(?i)(?:[a-z]+A)+$", "a" * 99 + "!"),
        (".*Welcome.*", "x" * 50_000),
        (r"\s+$", " " * 50_000 + "x"),
        (r"(?m)^\s+x", "\n" * 50_000),
        ("<h1>.*</h2>", "<h1>" * 12_000),
    ],
    ids=lambda value: value[:12],
)
def test_slow_searches_leave_the_loop(pattern, text):
    assert max_steps(pattern, text) > TURN_STEPS


PATTERNS = st.recursive(
    st.sampled_from(["a", "b", "ab", ".", "[ab]", "[^b]", r"\w", "^", "$", r"\b", ""]),
    lambda inner: (
        st.tuples(inner, inner).map("".join)
        | st.builds("(?:{}|{})".format, inner, inner)
        | st.builds(str.format, st.sampled_from(["({})*", "(?:{})+", "(?:{})*?", "(?:{}){{2,9}}", "(?={})"]), inner)
    ),
    max_leaves=6,
)


@pytest.mark.slow
@settings(deadline=None, max_examples=300)
@given(PATTERNS, st.sampled_from(["a", "ab", "aab", "a "]))
def test_a_search_on_the_loop_is_quick(pattern, piece):
    pattern += "c"
    texts = [text for size in range(19) if max_steps(pattern, text := piece * (2**size - 1)) <= TURN_STEPS]
    compiled, began = re.compile(pattern), thread_time()
    compiled.search(texts[-1] if texts else "")
    assert thread_time() - began < 0.1


@pytest.mark.parametrize(
    ("pattern", "text"),
    [(r"(?<=-)(?P<w>\w+)(x)?-\1", "-m²-m²\udc80"), (r"(a)\1{e}", "aa"), (rb"(\xff+)\1\w?", b"\xff\xff\xe9")],
)
async def test_the_helper_process_finds_what_re_finds(pattern, text):
    assert max_steps(pattern, text) > TURN_STEPS
    assert await BoundedSearch("it", monotonic() + 60)(pattern, text) == await search_here(pattern, text)


@pytest.mark.slow
@pytest.mark.parametrize(
    "written",
    [
        {"expect_body_pattern": ENDLESS},
        {"lacks_pattern": ENDLESS},
        {"expect_url": ENDLESS},
        {"expect_headers": {"x-a": ENDLESS}},
        {"lacks_headers": {"x-a": ENDLESS}},
        {"require": f"a not matches {ENDLESS}"},
    ],
)
async def test_a_slow_pattern_fails_an_http_check(written):
    async with server({f"/{TEXT}": {"text": f'{{"a": "{TEXT}"}}', "headers": {"x-a": TEXT}}}) as served:
        reason, trace = await probe(name="it", url=f"{served.url}/{TEXT}", **written)
    assert (reason, trace.verdict.detail.split()[0]) == ("pattern_too_slow", f"/{ENDLESS}/")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scheme", "written"),
    [
        ("tcp", {"expect": ENDLESS}),
        ("tcp", {"talk": [{"expect": ENDLESS}]}),
        ("http", {"expect_body_pattern": "(a+)+c"}),
    ],
)
async def test_a_slow_pattern_fails_a_check_whose_reply_never_ends(scheme, written):
    def reply(sock):
        sock.sendall(f"HTTP/1.1 200 OK\r\n\r\n{TEXT}\n".encode())
        while sock.recv(4096):
            pass

    with serving(reply) as port:
        (trace,) = await attempts(check_of(f"{scheme}://127.0.0.1:{port}", **written))
    assert trace.verdict.reason == "pattern_too_slow"


@pytest.mark.slow
async def test_a_slow_pattern_of_keep_fails_a_journey():
    async with server({"/": {"text": TEXT}}) as served:
        reason, _ = await probe(name="it", steps=[{"get": served.url, "keep": {"id": {"pattern": ENDLESS}}}])
    assert reason == "pattern_too_slow"


@pytest.mark.slow
async def test_a_slow_pattern_fails_a_check_of_a_database_or_of_dns():
    database = check_of("redis://127.0.0.1", command="GET a", expect_pattern=ENDLESS)
    with pytest.raises(PatternTooSlow):
        await database.verify_result(TEXT, Probe(SimpleNamespace(stood_still=float), 0, monotonic() + 60))
    records = [dns.rrset.from_text("a.", 1, "IN", "TXT", TEXT)]
    with pytest.raises(PatternTooSlow):
        await RecordPatterns(none=ENDLESS).problem(records, BoundedSearch("it", monotonic() + 60))


@pytest.mark.slow
async def test_a_quick_search_passes_slow_ones_and_a_slow_check_recovers(monkeypatch):
    monkeypatch.setattr(search, "_LONG_SEARCH", search._Helper(0.5))
    slow = [asyncio.create_task(BoundedSearch(f"c{n}", monotonic() + 600)(ENDLESS, TEXT)) for n in range(10)]
    await asyncio.sleep(0)
    for check in ("healthy", "c0"):
        assert await BoundedSearch(check, monotonic() + 600)(ENDLESS, "a" * 60)
    assert not slow[-1].done()
    for task in slow:
        task.cancel()


async def test_a_search_is_given_up_at_the_deadline(monkeypatch):
    monkeypatch.setattr(search, "MIN_WAIT_SECONDS", 0)
    with pytest.raises(PatternTooSlow):
        await BoundedSearch("it", monotonic())(".*Welcome.*", "x" * 50_000)


@pytest.mark.slow
async def test_a_search_that_only_waited_for_others_is_no_failure(monkeypatch):
    monkeypatch.setattr(search, "_LONG_SEARCH", helper := search._Helper(0.03))
    release = threading.Event()
    helper._thread.submit(release.wait)
    with pytest.raises(PatternTooSlow, match="pattern_not_searched"):
        await BoundedSearch("it", monotonic())(ENDLESS, TEXT)
    release.set()
    await asyncio.wrap_future(helper._thread.submit(release.clear))  # it is timed, though no probe gets a turn
    helper._thread.submit(release.wait)
    with pytest.raises(PatternTooSlow, match="pattern_too_slow"):
        await BoundedSearch("it", monotonic())(ENDLESS, TEXT)
    release.set()


async def test_the_loop_runs_between_turns():
    done = []

    async def work():
        await take_turn(TURN_STEPS / 2)
        done.append(1)

    tasks, counts = [asyncio.create_task(work()) for _ in range(8)], [0]
    while not all(task.done() for task in tasks):
        await asyncio.sleep(0)
        counts.append(len(done))
    assert sorted(set(counts)) == [0, 2, 4, 6, 8]
