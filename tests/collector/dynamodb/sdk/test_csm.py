"""SDK client-side monitoring: an unmodified boto3 program is a customer, counted exactly."""

import asyncio
import json
import time
from collections.abc import Callable
from typing import Any

import pytest

from collector.clients.directory import IgnoreReason
from collector.config import CollectorConfig
from collector.config.customers import CustomerConfig, CustomersConfig
from collector.dynamodb.sdk import csm
from collector.dynamodb.sdk.csm import IgnoredError
from fivenines_core.wire.categories import Level, OperationClass, Outcome
from tests.collector.clients.endpoint import failing
from tests.collector.clients.programs import PLAN, ledger_of, run_program
from tests.collector.samples import running
from tests.ports import free_port

SERVICES = frozenset({"DynamoDB"})


@pytest.mark.slow
@pytest.mark.parametrize(("mode", "calls"), [("legacy", 150), ("standard", 24)])
async def test_a_boto3_loop_is_counted_as_it_counts_itself(
    config_of: Callable[..., CollectorConfig], mode: str, calls: int
) -> None:
    """In both of the SDK's retry modes, per table, attempts are what the failing endpoint did and calls are what the programs counted, exactly."""
    port = free_port()
    known = (CustomerConfig(name="checkout", ids=("checkout-prod-7",), table="sessions", zone="az2"),)
    config = config_of(customers=CustomersConfig(csm_port=port, known=known))
    monitoring = {"AWS_CSM_ENABLED": "true", "AWS_CSM_PORT": str(port), "AWS_RETRY_MODE": mode}
    async with running(config) as client:
        with failing(*PLAN) as endpoint:
            orders, sessions = await asyncio.gather(
                run_program(endpoint.port, "orders", calls, AWS_CSM_CLIENT_ID="orders-service/orders", **monitoring),
                run_program(endpoint.port, "sessions", calls // 2, AWS_CSM_CLIENT_ID="checkout-prod-7", **monitoring),
            )
        attempts = {table: dict(counts) for table, counts in endpoint.attempts.items()}
        sent = sum(sum(counts.values()) for counts in (orders, sessions, *attempts.values()))
        found = await ledger_of(client, at_least=sent)
        customers = {(row.series.host, row.series.zone) for row in await client.rows(vantage="customer")}
        _, metrics = await client.get("/metrics")
        _, failures = await client.get(f"/v1/failures?start={time.time() - 600}&end={time.time() + 60}&limit=1000")
    assert found["orders", "attempt"] == attempts["orders"]
    assert found["orders", "call"] == orders
    assert found["sessions", "attempt"] == attempts["sessions"]
    assert found["sessions", "call"] == sessions
    assert sum(orders.values()) == calls
    assert mode == "standard" or set(attempts["orders"]) == {outcome.value for outcome in Outcome} - {"wrong_answer"}
    assert customers == {("orders-service", ""), ("checkout", "az2")}
    assert "collector_customers_csm_dropped_total 0.0" in metrics
    by_id = {failure["observation"]["request_id"] for failure in failures}
    assert any(word and word.startswith("r-") for word in by_id)


def event(**changes: Any) -> bytes:
    known = {
        "Version": 1,
        "ClientId": "shop",
        "Type": "ApiCallAttempt",
        "Service": "DynamoDB",
        "Api": "PutItem",
        "Timestamp": 1_000_000_000_000,
        "AttemptLatency": 4,
        "Fqdn": "localhost:8000",
        "HttpStatusCode": 200,
        "AccessKey": "AKIA",
    }
    return json.dumps({name: value for name, value in {**known, **changes}.items() if value is not None}).encode()


def read(datagram: bytes) -> csm.SdkEvent:
    return csm.parse_event(datagram, at=1_000_000_000.0, services=SERVICES)


def test_an_attempt_event_gives_its_outcome() -> None:
    """Operation, outcome, latency and request id of an attempt are understood; keys are not read."""
    found = read(event(XAmznRequestId="R1"))
    assert (found.operation, found.outcome, found.bucket) == (OperationClass.WRITE, Outcome.SUCCESS, 2)
    assert found.request_id == "R1"
    assert "AKIA" not in repr(found)


@pytest.mark.parametrize(
    ("changes", "outcome"),
    [
        ({"HttpStatusCode": 500, "AwsException": "InternalServerError"}, Outcome.SERVER_FAULT),
        ({"HttpStatusCode": 400, "AwsException": "ThrottlingException"}, Outcome.THROTTLED),
        (
            {"HttpStatusCode": 400, "AWSException": "ThrottlingException"},
            Outcome.THROTTLED,
        ),  # as the SDK for .NET says it
        ({"HttpStatusCode": 400, "AwsException": "ValidationException"}, Outcome.CUSTOMER_FAULT),
        ({"HttpStatusCode": None, "SdkException": "ConnectTimeoutError"}, Outcome.TIMEOUT),
        ({"HttpStatusCode": None, "SdkException": "EndpointConnectionError"}, Outcome.UNREACHABLE),
        ({"HttpStatusCode": None, "SdkException": "ChecksumError"}, Outcome.WRONG_ANSWER),
        ({"HttpStatusCode": None, "SdkException": "NoCredentialsError"}, Outcome.CUSTOMER_FAULT),
    ],
)
def test_each_kind_of_response_has_its_own_outcome(changes: dict[str, Any], outcome: Outcome) -> None:
    assert read(event(**changes)).outcome is outcome


def test_a_call_has_the_outcome_of_its_last_attempt() -> None:
    """It is counted at the level of calls."""
    found = read(event(Type="ApiCall", FinalHttpStatusCode=200, Latency=70, AttemptCount=3, HttpStatusCode=None))
    assert (found.level, found.outcome, found.latency_ms) == (Level.CALL, Outcome.SUCCESS, 70)


@pytest.mark.parametrize(
    ("datagram", "reason"),
    [
        (b"{", IgnoreReason.MALFORMED),
        (b"\xff\xfe", IgnoreReason.MALFORMED),
        (b"[" * 8000, IgnoreReason.MALFORMED),
        (b'{"Version": 1, "Type": 7}', IgnoreReason.MALFORMED),
        (b" " * 9000, IgnoreReason.OVERSIZED),
        (event(Version=2), IgnoreReason.VERSION),
        (event(Type="Heartbeat"), IgnoreReason.OTHER_TYPE),
        (event(Service="S3"), IgnoreReason.OTHER_SERVICE),
        (event(Timestamp=1_000_000_900_000), IgnoreReason.FROM_THE_FUTURE),
        (event(Timestamp=1), IgnoreReason.TOO_OLD),
        (event(Timestamp=1e300), IgnoreReason.FROM_THE_FUTURE),
    ],
)
def test_ignored_events_have_a_reason(datagram: bytes, reason: IgnoreReason) -> None:
    """Malformed, foreign and untimely events are ignored, each for its reason."""
    with pytest.raises(IgnoredError) as caught:
        read(datagram)
    assert caught.value.reason is reason


def test_a_php_request_without_a_response_is_a_failure() -> None:
    attempt = read(event(HttpStatusCode=None, AwsException=""))
    call = read(event(Type="ApiCall", HttpStatusCode=None, FinalAwsException=""))
    assert attempt.outcome is call.outcome is Outcome.UNREACHABLE
    assert read(event(AwsException="")).outcome is Outcome.SUCCESS
    assert read(event(Type="ApiCall", HttpStatusCode=None)).outcome is Outcome.CUSTOMER_FAULT
