"""The sender keeps counts until they are acknowledged, and reports any that it drops."""

import asyncio
import time
from collections import Counter
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from collector.config import CollectorConfig
from collector.dynamodb.bulk.admission import RegisteredFrame
from collector.dynamodb.bulk.outgoing import Outgoing
from collector.dynamodb.bulk.rejections import STATUS, BulkRejectedError
from collector.dynamodb.bulk.sender import CounterSender
from collector.dynamodb.bulk.storage import CounterStorage
from fivenines_core.wire.categories import OperationClass, Source
from fivenines_core.wire.series import Series
from tests.collector.dynamodb.bulk.frames import NOW, open_storage, totals
from tests.collector.samples import running


def series(n: int) -> Series:
    return Series(
        source=Source.CUSTOMER, host="shop", zone="az1", operation=OperationClass.WRITE, resource=f"orders-{n}"
    )  # fmt: skip


def answer_of(storage: CounterStorage, body: bytes) -> tuple[int, dict[str, Any]]:
    """What the collector would answer over HTTP."""
    (decision,) = storage.apply([body], at=NOW)
    if isinstance(decision, BulkRejectedError):
        return STATUS.get(decision.reason, 422), {"error": str(decision.reason), **decision.more}
    return 200, {"status": "registered" if isinstance(decision, RegisteredFrame) else "accepted"}


steps = st.lists(
    st.one_of(
        st.tuples(st.just("count"), st.sampled_from(("success", "timeout")), st.integers(0, 9), st.integers(1, 99)),
        st.tuples(st.sampled_from(("cut", "send", "answer lost", "no connection", "collector forgets"))),
    ),
    max_size=40,
)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(steps)
def test_each_count_arrives_once_despite_lost_responses_and_collector_restarts(story: list[Any]) -> None:
    wanted: Counter[tuple[str, str]] = Counter()
    with TemporaryDirectory() as folder:
        storage, outgoing = open_storage(Path(folder)), Outgoing("lb-7", "az1", "b")
        for step in story:
            match step:
                case ("count", place, n, count):
                    outgoing.add(place, outgoing.number(series(n)), count)
                    wanted[f"orders-{n}", place] += count
                case ("cut",):
                    outgoing.cut(NOW, sent_at=NOW)
                case ("collector forgets",):
                    sender = storage.admission.senders.get("lb-7", "b")
                    if sender is not None:
                        sender.ids = sender.ids[:0]
                case (kind,):
                    body = outgoing.next()
                    if body is not None:
                        answer = (0, {}) if kind == "no connection" else answer_of(storage, body)
                        outgoing.handle_response(*((0, {}) if kind == "answer lost" else answer), at=NOW)
        outgoing.cut(NOW, sent_at=NOW)
        while (body := outgoing.next()) is not None:
            outgoing.handle_response(*answer_of(storage, body), at=NOW)
        got: Counter[tuple[str, str]] = Counter()
        for (_, table, _, _, place), count in totals(storage).items():
            got[table, place] += count
        assert got == wanted
        assert outgoing.dropped == 0
        storage.close()


def test_counts_that_no_longer_fit_are_dropped_and_reported(tmp_path: Path) -> None:
    """The oldest batches lose their counts but keep their numbers, so the collector knows what is missing."""
    storage, outgoing = open_storage(tmp_path), Outgoing("lb-7", "az1", "b", kept_bytes_max=3000)
    for second in range(20):
        for n in range(50):
            outgoing.add("success", outgoing.number(series(n)), n + 1)
        outgoing.cut(NOW + second, sent_at=NOW)
    while (body := outgoing.next()) is not None:
        outgoing.handle_response(*answer_of(storage, body), at=NOW)
    counted = sum(totals(storage).values())
    sender = storage.admission.senders.get("lb-7", "b")
    assert sender is not None
    assert 0 < counted < 20 * 1275
    assert counted + sender.dropped == 20 * 1275
    assert (sender.dropped, sender.seen) == (outgoing.dropped, ((1, 20),))
    storage.close()


def test_a_permanently_rejected_batch_does_not_block_the_rest(tmp_path: Path) -> None:
    """A batch from the future is refused; its number is used up by an empty one that says what is missing."""
    storage, outgoing = open_storage(tmp_path), Outgoing("lb-7", "az1", "b")
    for at in (NOW + 100_000, NOW):
        outgoing.add("success", outgoing.number(series(1)), 5)
        outgoing.cut(at, sent_at=NOW)
    while (body := outgoing.next()) is not None:
        outgoing.handle_response(*answer_of(storage, body), at=NOW)
    sender = storage.admission.senders.get("lb-7", "b")
    assert sender is not None
    assert (sum(totals(storage).values()), sender.dropped, sender.seen) == (5, 5, ((1, 2),))
    storage.close()


async def test_a_sender_waits_for_its_collector(config_of: Callable[..., CollectorConfig]) -> None:
    """Counting begins before the collector is there; once it is, all arrives; the same after its restart."""
    config = config_of()
    async with CounterSender(f"http://{config.host}:{config.port}", host="lb-7", zone="az1") as sender:
        number = sender.outgoing.number(series(1))
        for n in range(2):
            sender.outgoing.add("success", number, 5)
            flushing = asyncio.create_task(sender.flush())
            await asyncio.sleep(0.05)
            async with running(config) as client, asyncio.timeout(20):
                await flushing
                path = f"/v1/counters/intervals?start={time.time() - 600}&end={time.time() + 1}&table=orders-1"
                _, rows = await client.get(path)
                assert sum(row["counts"]["success"] for row in rows) == 5 * (n + 1)


async def test_counts_keep_their_interval_while_the_collector_is_down(config_of):
    config = config_of()
    first = int(time.time()) // 300 * 300 - 900
    now = first
    url = f"http://{config.host}:{config.port}"
    async with CounterSender(url, host="lb-7", zone="az1", clock=lambda: now) as sender, asyncio.timeout(30):

        async def wait_for_batches(count):
            while sender.outgoing.waiting != count:
                await asyncio.sleep(0.01)

        number = sender.outgoing.number(series(1))
        sending = asyncio.create_task(sender.run(every_seconds=0.03125))
        for interval in range(3):
            now = first + 300 * interval
            sender.outgoing.add("timeout", number, 10**interval)
            await wait_for_batches(interval + 1)
        async with running(config) as client:
            await wait_for_batches(0)
            _, rows = await client.get(f"/v1/counters/intervals?start={first}&end={first + 900}&table=orders-1")
        sending.cancel()
        with pytest.raises(asyncio.CancelledError):
            await sending
    assert {row["start"] - first: row["counts"]["timeout"] for row in rows} == {0: 1, 300: 10, 600: 100}


def test_a_rejected_name_does_not_block_the_batches_of_earlier_series(tmp_path: Path) -> None:
    storage, outgoing = open_storage(tmp_path), Outgoing("lb-7", "az1", "b")
    good = outgoing.number(series(0))
    bad = outgoing.number(structs.replace(series(1), resource="line\nbreak"))
    for number, count in ((good, 1), (bad, 20), (good, 300)):
        outgoing.add("success", number, count)
        outgoing.cut(NOW, sent_at=NOW)
    for body in islice(iter(outgoing.next, None), 10):
        outgoing.handle_response(*answer_of(storage, body), at=NOW)
    assert outgoing.waiting == 0
    assert sum(totals(storage).values()) == 301
    assert outgoing.dropped == 20
    storage.close()
