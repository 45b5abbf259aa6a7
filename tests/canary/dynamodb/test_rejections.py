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


def test_a_key_that_is_rejected_everywhere_is_our_own_fault() -> None:
    """The verdict waits briefly, in case the store accepts the key elsewhere."""
    refusals = taking(GET)
    assert refusals.hold("a", 10.0, "key_expired", GET)
    assert refusals.overdue(10.0 + WAIT_SECONDS / 2) == []
    assert refusals.overdue(10.0 + WAIT_SECONDS) == [("key_expired", "a")]
    assert refusals.overdue(99.0) == []


def test_rejecting_a_key_that_is_accepted_elsewhere_is_the_stores_fault() -> None:
    """The accepted attempt must have begun after the rejection."""
    refusals = taking(GET)
    refusals.hold("a", 10.0, "clock_refused", GET)
    assert refusals.accepted(9.9, PUT) == []
    assert refusals.accepted(10.1, PUT) == ["a"]
    assert refusals.overdue(99.0) == []


@pytest.mark.parametrize("before", [(), (GET,)])
def test_rejections_before_the_key_was_fixed_are_our_own_fault(before: tuple[str, ...]) -> None:
    """The last rejections before the first success are not failures, whether at the start or later."""
    refusals = taking(*before)
    if before:
        refusals.hold("a", 10.0, "key_refused", GET)
        assert refusals.overdue(15.0) == [("key_refused", "a")]
    refusals.hold("b", 15.0, "key_refused", GET)
    assert refusals.accepted(16.0, GET) == []
    assert refusals.overdue(16.0) == [("key_refused", "b")]


def test_permission_for_one_operation_says_nothing_about_another() -> None:
    """GetItem that is allowed does not make ListTables allowed."""
    refusals = taking(GET, LIST_TABLES)
    refusals.hold("a", 10.0, "permission_missing", LIST_TABLES)
    assert refusals.accepted(11.0, GET) == []
    assert refusals.accepted(11.0, LIST_TABLES) == ["a"]


def test_a_table_that_never_existed_is_a_setup_problem_and_one_that_vanished_is_an_outage() -> None:
    """A list of tables says nothing about this one."""
    refusals = taking(LIST_TABLES)
    refusals.hold("a", 10.0, "table_missing", GET)
    assert refusals.accepted(11.0, LIST_TABLES) == []
    assert refusals.overdue(20.0) == [("table_missing", "a")]
    refusals.accepted(30.0, GET)
    assert not refusals.hold("b", 31.0, "table_missing", GET)
    assert not refusals.hold("c", 31.0, "http_500", GET)


def unobserved(collector: FakeCollector) -> list[Unobserved]:
    return [one for batch in collector.batches for one in batch.unobserved if one.reason in OWN_FAULTS]


@pytest.mark.slow
async def test_an_expired_key_is_reported_and_fails_no_probe() -> None:
    """From then on each attempt is unobserved, with the reason."""
    error = b'{"__type": "com.amazon.coral.service#ExpiredTokenException", "message": "expired"}'

    def expired(_target: str, _parameters: dict[str, Any]) -> Any:
        return 400, {}, error

    async with (
        dns_server() as dns,
        store_server() as store,
        collector_server() as collector,
        canary(config(dns, store, (collector.url,), free_ports()), "az1"),
    ):
        await collector.until(lambda: bool(collector.readings()), 30.0)
        store.hook = expired
        await collector.until(lambda: len(unobserved(collector)) > 10, 30.0)
    assert {one.reason for one in unobserved(collector)} == {"key_expired"}
    assert {f.reason for one in collector.readings() for f in one.failures} <= TIMEOUT_REASONS  # a busy machine's
