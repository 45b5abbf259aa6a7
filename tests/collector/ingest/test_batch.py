"""A batch is accepted, a duplicate, or refused for a named reason."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from collector.ingest import batch as ingest
from collector.ingest.batch import Accepted, Duplicate, RejectedError, RejectionReason
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import MAX_READINGS_PER_BATCH
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_health, make_series

NOW = 1_764_000_000.0


def plain() -> Any:
    return json.loads(codec.encode(make_batch(at=NOW)))


def change(path: str, value: Any) -> bytes:
    body = plain()
    place = body
    *parents, last = [int(step) if step.isdigit() else step for step in path.split(".")]
    for step in parents:
        place = place[step]
    place[last] = value
    return json.dumps(body).encode()


def refusal_of(work: Callable[[], object]) -> RejectedError:
    with pytest.raises(RejectedError) as caught:
        work()
    return caught.value


def test_a_valid_batch_round_trips() -> None:
    batch = make_batch(at=NOW, health=make_health(NOW))
    assert ingest.read(codec.encode(batch)) == batch
    ingest.check(batch, at=NOW)


@pytest.mark.parametrize(
    ("path", "value", "reason", "named"),
    [
        ("bogus", 1, RejectionReason.UNKNOWN_FIELD, "bogus"),
        ("readings.0.bogus", 1, RejectionReason.UNKNOWN_FIELD, "$.readings"),
        ("readings.0.series.bogus", 1, RejectionReason.UNKNOWN_FIELD, "series"),
        ("readings.0.failures.0.bogus", 1, RejectionReason.UNKNOWN_FIELD, "failures"),
        ("readings.0.counts.success", -1, RejectionReason.NEGATIVE_COUNT, "counts"),
        ("readings.0.counts.success", 10**12, RejectionReason.COUNT_TOO_LARGE, "counts"),
        ("readings.0.counts.success", 1.5, RejectionReason.MALFORMED, "counts"),
        ("readings.0.counts.sucess", 1, RejectionReason.MALFORMED, "counts"),
        ("readings.0.latency.3", -1, RejectionReason.NEGATIVE_COUNT, "latency"),
        ("readings.0.series.endpoint", "x" * 300, RejectionReason.TEXT_LENGTH, "endpoint"),
        ("readings.0.failures.0.detail", "x" * 3000, RejectionReason.TEXT_LENGTH, "detail"),
        ("readings.0.failures.0.attributes", {"body": "x" * 3000}, RejectionReason.TEXT_LENGTH, "attributes"),
        ("readings.0.failures.0.attributes", {"body": {"nested": 1}}, RejectionReason.MALFORMED, "attributes"),
        ("host", "", RejectionReason.TEXT_LENGTH, "host"),
        ("sequence", 0, RejectionReason.SEQUENCE_NOT_POSITIVE, "sequence"),
        ("sequence", "1", RejectionReason.MALFORMED, "sequence"),
        ("readings.0.series.operation", "wirte", RejectionReason.MALFORMED, "operation"),
        ("readings", 7, RejectionReason.MALFORMED, "readings"),
    ],
)
def test_a_malformed_batch_is_rejected_with_the_fields_name(
    path: str, value: Any, reason: RejectionReason, named: str
) -> None:
    refused = refusal_of(lambda: ingest.read(change(path, value)))
    assert refused.reason is reason
    assert named in refused.detail


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (b"", RejectionReason.MALFORMED),
        (b"{", RejectionReason.MALFORMED),
        (b"[]", RejectionReason.MALFORMED),
        (b"\xff\xfe", RejectionReason.MALFORMED),
        (
            codec.encode(make_batch(at=NOW)).replace(b'"sent_at":1764000000.0', b'"sent_at":NaN'),
            RejectionReason.MALFORMED,
        ),
        (
            codec.encode(make_batch(at=NOW)).replace(b'"sent_at":1764000000.0', b'"sent_at":1e999'),
            RejectionReason.MALFORMED,
        ),
        (b"x" * (codec.MAX_BODY_BYTES + 1), RejectionReason.OVERSIZED),
    ],
)
def test_invalid_bytes_are_rejected_with_a_reason(text: bytes, reason: RejectionReason) -> None:
    """Torn, foreign, infinite or huge bytes get a typed reason."""
    assert refusal_of(lambda: ingest.read(text)).reason is reason


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"sent_at": NOW + 301}, RejectionReason.FROM_THE_FUTURE),
        ({"sent_at": NOW - ingest.LATE_SECONDS - 1}, RejectionReason.TOO_OLD),
        ({"sent_at": float("nan")}, RejectionReason.NOT_FINITE),
        ({"sent_at": float("inf")}, RejectionReason.NOT_FINITE),
        ({"sequence": -3}, RejectionReason.SEQUENCE_NOT_POSITIVE),
        ({"boot": "a\nb"}, RejectionReason.NOT_PRINTABLE),
        ({"health": make_health(NOW + 400)}, RejectionReason.FROM_THE_FUTURE),
        ({"health": make_health(NOW, host="az2-canary-1")}, RejectionReason.FOREIGN_HOST),
        ({"host": "az2-canary-1", "readings": make_batch(at=NOW).readings}, RejectionReason.FOREIGN_HOST),
        ({"readings": make_batch(at=NOW + 400).readings}, RejectionReason.FROM_THE_FUTURE),
        ({"readings": make_batch(at=NOW - 8 * 86400).readings}, RejectionReason.TOO_OLD),
        ({"readings": make_batch(at=NOW).readings * (MAX_READINGS_PER_BATCH + 1)}, RejectionReason.TOO_MANY_READINGS),
        (
            {"readings": (Reading(series=make_series(), at=int(NOW), counts={}, latency=(1, 2)),)},
            RejectionReason.LATENCY_BUCKETS,
        ),
        (
            {
                "readings": tuple(
                    Reading(series=make_series(source=v), at=int(NOW), counts={Outcome.SUCCESS: 1}) for v in Source
                )
            },
            RejectionReason.MIXED_SOURCES,
        ),
    ],
)
def test_an_implausible_batch_is_rejected(changes: dict[str, Any], reason: RejectionReason) -> None:
    """Times, counts and names that cannot be true are refused, each for its reason."""
    batch = make_batch(**({"at": NOW} | changes))
    assert refusal_of(lambda: ingest.check(batch, at=NOW)).reason is reason


def test_a_clock_five_minutes_ahead_is_still_accepted() -> None:
    """The bound itself is allowed."""
    ingest.check(make_batch(at=NOW + 300), at=NOW)


def test_an_empty_batch_with_a_wrong_clock_is_accepted() -> None:
    """A sender whose batch was refused can use its number up, whatever its clock says."""
    ingest.check(make_batch(at=NOW + 9000, readings=()), at=NOW)


def test_the_second_arrival_is_a_duplicate() -> None:
    """What was seen once is a duplicate, whatever came in between."""
    first = ingest.decide(make_batch(5, at=NOW), ())
    assert isinstance(first, Accepted)
    second = ingest.decide(make_batch(1, at=NOW), first.seen)
    assert isinstance(second, Accepted)
    assert isinstance(ingest.decide(make_batch(5, at=NOW), second.seen), Duplicate)


def test_a_sender_with_a_thousand_holes_is_refused() -> None:
    """The memory that one sender can take is bounded."""
    holes = tuple((n, n) for n in range(1, 2001, 2))
    assert refusal_of(lambda: ingest.decide(make_batch(5000, at=NOW), holes)).reason is RejectionReason.TOO_MANY_HOLES


def test_a_rejected_batch_keeps_its_number_and_its_counts() -> None:
    """Its probes become unobserved with the rejection's reason, and an implausible time becomes now."""
    now = 1_764_000_030.0
    batch = make_batch(7, at=now + 9e5)
    left = ingest.build_placeholder(batch, RejectionReason.FROM_THE_FUTURE, at=now)
    assert (left.host, left.boot, left.sequence, left.readings, left.health) == (batch.host, "b1", 7, (), None)
    assert [(u.reason, u.count, u.at) for u in left.unobserved] == [("refused_from_the_future", 3, 1_764_000_000)]
    ingest.check(left, at=now)
    again = ingest.build_placeholder(left, RejectionReason.TOO_OLD, at=now)
    assert [(u.reason, u.count) for u in again.unobserved] == [("refused_too_old", 3)]


@pytest.mark.parametrize(
    "attributes", [{f"key{n}": "" for n in range(17)}, {"k" * 65: ""}, {"a": "商" * 300, "b": "商" * 300}]
)
def test_attributes_are_bounded_in_number_and_size(attributes):
    batch = ingest.read(change("readings.0.failures.0.attributes", attributes))
    refused = refusal_of(lambda: ingest.check(batch, at=NOW))
    assert refused.reason is RejectionReason.TEXT_LENGTH
    assert "failures[0].attributes" in refused.detail
