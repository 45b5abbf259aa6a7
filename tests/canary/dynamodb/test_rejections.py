"""An expired key, a wrong clock or a missing permission is reported as the canary's fault, never as an outage."""

from typing import Any

import pytest

from canary.client.classify import TIMEOUT_REASONS, classify_response
from canary.dynamodb.rejections import LIST_TABLES, WAIT_SECONDS, RejectionTracker
from fivenines_core.wire.own_faults import OWN_FAULTS
from fivenines_core.wire.series import Unobserved
from tests.canary.running.fake_stack import free_ports
from tests.canary.running.fake_stack import running as canary
from tests.canary.world import FakeCollector, collector_server, config, dns_server, store_server

GET, PUT = "DynamoDB_20120810.GetItem", "DynamoDB_20120810.PutItem"


@pytest.mark.parametrize(
    ("status", "error", "message", "reason"),
    [
        (400, "ExpiredTokenException", "The security token included in the request is expired", "key_expired"),
        (400, "UnrecognizedClientException", "The security token included in the request is invalid.", "key_refused"),
        (400, "InvalidSignatureException", "The request signature we calculated does not match", "key_refused"),
        (400, "InvalidSignatureException", "Signature expired: 2012 is now earlier than 2026", "clock_refused"),
        (400, "InvalidSignatureException", "Signature not yet current: 2030 is still later", "clock_refused"),
        (
            403,
            "AccessDeniedException",
            "User: arn:aws:iam::1:user/c is not authorized to perform",
            "permission_missing",
        ),
        (400, "ResourceNotFoundException", "Requested resource not found", "table_missing"),
        (400, "ValidationException", "One or more parameter values were invalid", "unexpected_4xx"),
    ],
)
def test_each_refusal_has_its_own_reason(status: int, error: str, message: str, reason: str) -> None:
    """By the documented error codes, and the message where a code has several meanings."""
    body = f'{{"__type": "com.amazon.coral.service#{error}", "message": "{message}"}}'.encode()
    assert classify_response(status, {}, body).reason == reason


def taking(*targets: str) -> RejectionTracker[str]:
    """A store that has taken these questions."""
    refusals = RejectionTracker[str]()
    for target in targets:
        refusals.accepted(0.0, target)
    return refusals


def test_what_nobody_accepts_is_our_own_fault() -> None:
    """After a moment in which the store could have shown that it takes the key elsewhere."""
    refusals = taking(GET)
    assert refusals.hold("a", 10.0, "key_expired", GET)
    assert refusals.overdue(10.0 + WAIT_SECONDS / 2) == []
    assert refusals.overdue(10.0 + WAIT_SECONDS) == [("key_expired", "a")]
    assert refusals.overdue(99.0) == []


def test_what_is_accepted_elsewhere_is_the_stores_fault() -> None:
    """By an attempt that began after the refusal; one that was under way proves nothing."""
    refusals = taking(GET)
    refusals.hold("a", 10.0, "clock_refused", GET)
    assert refusals.accepted(9.9, PUT) == []
    assert refusals.accepted(10.1, PUT) == ["a"]
    assert refusals.overdue(99.0) == []


@pytest.mark.parametrize("before", [(), (GET,)])
def test_what_was_refused_until_the_key_was_mended_is_ours(before: tuple[str, ...]) -> None:
    """The last refusals before the first good answer are no failures: neither of a new canary nor after a spell."""
    refusals = taking(*before)
    if before:
        refusals.hold("a", 10.0, "key_refused", GET)
        assert refusals.overdue(15.0) == [("key_refused", "a")]
    refusals.hold("b", 15.0, "key_refused", GET)
    assert refusals.accepted(16.0, GET) == []
    assert refusals.overdue(16.0) == [("key_refused", "b")]


def test_a_permission_for_one_question_is_none_for_another() -> None:
    """GetItem that is allowed does not make ListTables allowed."""
    refusals = taking(GET, LIST_TABLES)
    refusals.hold("a", 10.0, "permission_missing", LIST_TABLES)
    assert refusals.accepted(11.0, GET) == []
    assert refusals.accepted(11.0, LIST_TABLES) == ["a"]


def test_a_table_that_was_never_there_is_ours_to_make_and_one_that_has_vanished_is_an_outage() -> None:
    """A list of tables says nothing about this one."""
    refusals = taking(LIST_TABLES)
    refusals.hold("a", 10.0, "table_missing", GET)
    assert refusals.accepted(11.0, LIST_TABLES) == []
    assert refusals.overdue(20.0) == [("table_missing", "a")]
    refusals.accepted(30.0, GET)
    assert not refusals.hold("b", 31.0, "table_missing", GET)
    assert not refusals.hold("c", 31.0, "http_500", GET)


def unobserved(told: FakeCollector) -> list[Unobserved]:
    return [one for batch in told.batches for one in batch.unobserved if one.reason in OWN_FAULTS]


@pytest.mark.slow
async def test_a_key_that_expires_fails_nothing_and_is_told() -> None:
    """From then on nothing is counted of the store, and each attempt is unobserved with the reason."""
    error = b'{"__type": "com.amazon.coral.service#ExpiredTokenException", "message": "expired"}'

    def expired(_target: str, _parameters: dict[str, Any]) -> Any:
        return 400, {}, error

    async with (
        dns_server() as dns,
        store_server() as store,
        collector_server() as told,
        canary(config(dns, store, (told.url,), free_ports()), "az1"),
    ):
        await told.until(lambda: bool(told.readings()), 30.0)
        store.hook = expired
        await told.until(lambda: len(unobserved(told)) > 10, 30.0)
    assert {one.reason for one in unobserved(told)} == {"key_expired"}
    assert {f.reason for one in told.readings() for f in one.failures} <= TIMEOUT_REASONS  # a busy machine's
