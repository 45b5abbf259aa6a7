"""``POST /v1/logs/SERVICE`` on a real collector."""

import asyncio
import gzip
import time
from collections import Counter
from contextlib import asynccontextmanager

import aiohttp
import pytest

from collector.logs import pushed_log
from collector.logs.push_route import BODY_BYTES_MAX, LINES_MAX
from fivenines_core.wire.codec import decode_feed
from tests.collector.child_process import process
from tests.collector.logs.stored_log import lines, once
from tests.collector.samples import Client, running

SHOP = {"service": "shop", "part": "host"}
TOKEN = {"Authorization": "Bearer the-token"}
GZIP = {"Content-Encoding": "gzip"}
KEY = {"Idempotency-Key": "1"}


@pytest.fixture
def collector(config_of, tmp_path):
    (tmp_path / "token").write_text("the-token")

    @asynccontextmanager
    async def start(logs=(SHOP,), run=running, **settings):
        config = config_of(logs=logs, token_file=tmp_path / "token", **settings)
        async with run(config), aiohttp.ClientSession(headers=TOKEN) as session:
            yield Client(config, session)

    return start


def batch(hosts):
    return lines(hosts, time.time()).encode()


async def post(client, body, headers=None, to="shop"):
    response = await client.session.post(f"{client.base}/v1/logs/{to}", data=body, headers=headers)
    await response.read()
    return response


async def answer_to(client, body, headers=None, to="shop"):
    return await (await post(client, body, headers, to)).json()


async def stored(client):
    requests = Counter()
    for row in await client.rows():
        requests[row.series.resource] += sum(row.counts.values())
    return requests


@pytest.mark.slow
async def test_plain_and_compressed_lines_are_stored_before_the_answer(collector):
    async with collector() as client:
        answer = await answer_to(client, b"what?\r\n" + batch("a").rstrip())
        assert answer == {"status": "accepted", "lines": 2, "unreadable": 1}
        await post(client, gzip.compress(batch("b")), GZIP)
        await post(client, gzip.compress(batch("c")) + gzip.compress(batch("d")), GZIP)
        assert await stored(client) == once("shop/a shop/b shop/c shop/d")


@pytest.mark.slow
async def test_a_refused_batch_counts_nothing(collector):
    body = batch("a")
    packed = gzip.compress(body)
    refusals = [
        (401, body, {"Authorization": "Bearer another"}),
        (401, body, {"Authorization": ""}),
        (400, body, GZIP),
        (400, packed[:-1], GZIP),
        (400, packed + packed[:30], GZIP),
        (415, body, {"Content-Encoding": "zstd"}),
        (413, body, {"Content-Length": str(BODY_BYTES_MAX + 1)}),
        (413, body + b"\n" * LINES_MAX, {}),
        (413, packed + gzip.compress(b" " * BODY_BYTES_MAX), GZIP),
    ]
    async with collector() as client:
        for status, sent, headers in refusals:
            assert (await post(client, sent, headers)).status == status
        assert await stored(client) == {}


@pytest.mark.slow
async def test_the_address_must_name_one_pushed_log(collector, path):
    async with collector([SHOP, SHOP | {"counted_by": "servers"}, {"service": "filed", "files": [path]}]) as client:
        for to, status in {"nobody": 404, "filed": 404, "shop": 400, "shop?source=servers": 200}.items():
            assert (await post(client, batch("a"), to=to)).status == status
        assert [row.series.source for row in await client.rows()] == ["server"]


@pytest.mark.slow
async def test_a_shipper_is_known_by_its_name_or_else_by_its_address(collector):
    async with collector() as client:
        for query, status in {"from=web1": 200, "from=": 200, "from=a%0Ab": 400, f"from={'a' * 254}": 400}.items():
            assert (await post(client, batch("a"), to=f"shop?{query}")).status == status
        response = await client.session.get(f"{client.base}/v1/feed?after=0")
        writers = [parts.writer for entry in decode_feed(await response.read()) for parts in entry.by_part]
    assert writers == ["the shipper web1", "the shipper at 127.0.0.1"]


@pytest.mark.slow
async def test_a_repeated_batch_counts_once_across_a_kill_and_a_rename(collector):
    body = batch("a")
    async with collector(run=process) as client:
        answers = await asyncio.gather(*(answer_to(client, body, KEY) for _ in range(3)))
        assert Counter(answer["status"] for answer in answers) == {"accepted": 1, "duplicate": 2}
    async with collector([SHOP | {"service": "store"}], renamed={"shop": "store"}) as client:
        for name in ("shop", "store"):
            assert await answer_to(client, body, KEY, to=name) == {"status": "duplicate"}
        await post(client, batch("b"), KEY)  # other lines under the same key
        assert await stored(client) == once("store/a store/b")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("paths", "second_shipper", "times"),
    [(range(10), "web1", 1), (range(10), "web2", 2), (range(9), "web1", 2), ([1, 2] * 10, "web1", 2)],
    ids=str,
)
async def test_without_a_key_a_shippers_repeated_batch_counts_once_unless_it_has_few_different_lines(
    collector, paths, second_shipper, times
):
    body = "".join(lines("a", time.time(), path=f"/{path}") for path in paths).encode()
    async with collector(run=process) as client:
        await post(client, body, to="shop?from=web1")
    async with collector() as client:
        await post(client, gzip.compress(body), GZIP, to=f"shop?from={second_shipper}")
        assert await stored(client) == {"shop/a": len(paths) * times}


@pytest.mark.slow
async def test_only_the_latest_keys_are_remembered(collector, monkeypatch):
    monkeypatch.setattr(pushed_log, "KEYS_MAX", 2)
    body = batch("a")
    async with collector() as client:
        answers = [await answer_to(client, body, {"Idempotency-Key": key}) for key in "12321"]
    assert [answer["status"] for answer in answers[3:]] == ["duplicate", "accepted"]


@pytest.mark.slow
async def test_a_batch_beyond_the_queue_gets_429_at_once_and_counts_when_it_is_sent_again(collector, monkeypatch):
    may_count = asyncio.Event()
    run = pushed_log.PushedLog.run

    async def run_later(log):
        await may_count.wait()
        await run(log)

    monkeypatch.setattr(pushed_log.PushedLog, "run", run_later)
    body = batch("a")
    keys = [{"Idempotency-Key": str(number)} for number in range(pushed_log.WAITING_BATCHES_MAX + 1)]
    async with collector() as client:
        posts = [asyncio.create_task(post(client, body, key)) for key in keys]
        (first,), _ = await asyncio.wait(posts, return_when=asyncio.FIRST_COMPLETED)
        assert (first.result().status, first.result().headers["Retry-After"]) == (429, "1")
        may_count.set()
        await asyncio.gather(*posts)
        await post(client, body, keys[posts.index(first)])
        assert await stored(client) == {"shop/a": len(keys)}
