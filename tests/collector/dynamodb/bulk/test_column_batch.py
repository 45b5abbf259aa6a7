"""Column frames round-trip, and invalid data is rejected."""

import random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from collector.dynamodb.bulk import admission
from collector.dynamodb.bulk.admission import Admission
from collector.dynamodb.bulk.rejections import BulkRejectedError
from fivenines_core.dynamodb.column_batch import FeedHeader, FrameError, decode, decode_counter_feed, encode_names
from tests.collector.dynamodb.bulk.frames import NOW, counts, names


@pytest.mark.slow
@given(
    st.dictionaries(st.integers(0, 2**24 - 1), st.integers(0, 2**32 - 1), max_size=50),
    st.dictionaries(st.integers(0, 100), st.integers(0, 255), max_size=50),
)
def test_counts_come_back_as_they_were_written(one: dict[int, int], other: dict[int, int]) -> None:
    """Numbers in runs and with holes, both."""
    frame = decode(counts("h", 3, NOW, {"success": one, "timeout": other}))
    got = {i.place: dict(zip(i.numbers.tolist(), i.values.tolist(), strict=True)) for i in frame.increments}
    assert got == {"success": one, "timeout": other}


@pytest.mark.slow
@given(st.lists(st.one_of(st.none(), st.text(min_size=1, max_size=20)), min_size=1, max_size=30))
def test_texts_come_back_as_they_were_written(texts: list[str | None]) -> None:
    """Constant, missing, repeated and foreign ones."""
    frame = decode(encode_names(("h", "z", "b"), np.arange(len(texts), dtype=np.uint32), [("endpoint", texts)]))
    (column,) = frame.columns
    codes = [1 if column.texts else 0] * len(texts) if column.codes is None else column.codes.tolist()
    assert [None if code == 0 else column.texts[code - 1] for code in codes] == texts


@pytest.mark.slow
def test_a_damaged_frame_is_accepted_or_rejected_with_a_reason() -> None:
    """Twenty thousand mutations of good frames raise no other error."""
    rng = random.Random(5)
    good = [
        counts("az1-a", 2, NOW, {"success": {0: 5, 2: 7}, "bucket_3": {1: 1}}),
        names("az1-a", range(8), endpoint="standard"),
    ]
    some = Admission()
    some.admit(admission.read(good[1]), good[1], at=NOW)
    refused = 0
    for _ in range(20_000):
        body = bytearray(rng.choice(good))
        for _ in range(rng.randint(1, 4)):
            body[rng.randrange(len(body))] = rng.randrange(256)
        body = body[: rng.randint(0, len(body))] if rng.random() < 0.2 else body
        try:
            some.admit(admission.read(bytes(body)), bytes(body), at=NOW)
        except BulkRejectedError:
            refused += 1
    assert refused > 5_000
    assert len(some.dictionary) < 20_000


def test_a_frames_declared_size_is_not_allocated() -> None:
    """A short frame that claims billions of values is rejected for its length."""
    body = counts("az1-a", 2, NOW, {"success": dict.fromkeys(range(100), 1)})
    large = body.replace(b"\xa5count\x64", b"\xa5count\x7f")
    assert large != body
    with pytest.raises(FrameError, match="does not fit"):
        decode(large)


def test_batch_frames_and_feed_frames_are_not_interchangeable() -> None:
    with pytest.raises(FrameError):
        list(decode_counter_feed(counts("az1-a", 1, NOW, {})))
    some = Admission()
    body = counts("az1-a", 1, NOW, {})
    taken = some.admit(admission.read(body), body, at=NOW)
    assert isinstance(taken, admission.AcceptedFrame)
    assert isinstance(decode(taken.record).header, FeedHeader)
    with pytest.raises(BulkRejectedError):
        admission.read(taken.record)
