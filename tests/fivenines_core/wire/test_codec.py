"""For any input, the decoder returns a value or raises WireError."""

import contextlib
import random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from collector.ingest import batch as ingest
from collector.ingest.batch import RejectedError
from fivenines_core.wire import codec
from fivenines_core.wire.codec import WireError
from tests.collector.samples import make_batch

GOOD = codec.encode(make_batch(at=1_764_000_000.0))
DECODERS = (codec.decode_batch, codec.decode_feed, codec.decode_intervals)


def attempt(body: bytes) -> None:
    """Only WireError and RefusedError may come out."""
    for decode in DECODERS:
        with contextlib.suppress(WireError):
            decode(body)
    with contextlib.suppress(RejectedError):
        ingest.check(ingest.read(body), at=1_764_000_000.0)


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(st.binary(max_size=300))
def test_random_bytes_give_wire_errors_only(body: bytes) -> None:
    attempt(body)


def test_mutated_batches_give_wire_errors_only() -> None:
    """Bytes flipped, cut, doubled and swapped in a good batch never raise anything else."""
    rng = random.Random(5)
    for _ in range(3000):
        body = bytearray(GOOD)
        for _ in range(rng.randint(1, 6)):
            at = rng.randrange(len(body))
            match rng.randrange(4):
                case 0:
                    body[at] = rng.randrange(256)
                case 1:
                    del body[at : at + rng.randrange(1, 30)]
                case 2:
                    body[at:at] = body[: rng.randrange(1, 30)]
                case _:
                    body[at:at] = rng.choice(
                        [b"1e999", b"-1", b"null", b"[[[[", b'"\\ud800"', b"9" * 400, b"\x00", b"{}", b"true"]
                    )
            if not body:
                break
        attempt(bytes(body))


@pytest.mark.parametrize("opening", [b"[", b'{"a":', b'{"readings":[', b'{"host":"h","x":[['])
def test_deep_nesting_is_a_wire_error(opening: bytes) -> None:
    """A hundred thousand open brackets do not exhaust the stack."""
    attempt(opening * 100_000)
