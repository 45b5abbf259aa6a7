"""A botocore event hook that counts a program's DynamoDB attempts and calls exactly, by table (shell).

    from collector.customers.botocore_hook import watch
    watch(boto3.client("dynamodb"), customer="orders-service", collector="http://127.0.0.1:8081")

Unlike the SDK's client-side monitoring, it knows the table and the requested consistency, and has no datagrams to lose.
It subscribes to the same events as botocore's own monitor (``botocore/monitoring.py``) and needs only the standard
library.
"""

import logging
import time
from typing import Any

from collector.clients.vocabulary import operation_of, outcome_of, table_of
from collector.dynamodb.sdk.recorder import CountKey, Failure, Recorder
from fivenines_core.wire.categories import Connection, Level, Outcome, Phase

logger = logging.getLogger("fivenines.customer")

_CONTEXT_KEY = "fivenines_call"


class _CallState:
    """One SDK call in progress.

    ``at`` and ``attempt_at`` are the start of the call and of its current attempt, in epoch seconds. ``began`` and
    ``attempt_began`` are the same moments on the monotonic clock. ``status``, ``code`` and ``exception`` describe the
    latest finished attempt.
    """

    __slots__ = ("at", "attempt_at", "attempt_began", "began", "code", "exception", "operation", "status", "table")

    def __init__(self, api: str, params: dict[str, Any]) -> None:
        self.table = request_table(params)
        self.operation = operation_of(api, strong=is_consistent_read(params))
        self.at = self.attempt_at = time.time()
        self.began = self.attempt_began = time.monotonic()
        self.status: int | None = None
        self.code: str | None = None
        self.exception: str | None = None


class BotocoreHook:
    """Botocore event handlers that count into a :class:`Recorder`. Their errors never reach the program."""

    def __init__(self, recorder: Recorder, endpoint: str | None = None) -> None:
        self._recorder = recorder
        self._endpoint = endpoint

    def register(self, events: Any) -> None:
        """Subscribe to the DynamoDB events of a client or session."""
        handlers = {
            "before-parameter-build.dynamodb": self._on_call_start,
            "request-created.dynamodb": self._on_attempt_start,
            "response-received.dynamodb": self._on_attempt_end,
            "after-call.dynamodb": self._on_call_end,
            "after-call-error.dynamodb": self._on_call_end,
        }
        for name, handler in handlers.items():
            events.register_last(name, _guard_handler(handler), unique_id=f"fivenines-{name}")

    def _on_call_start(self, params: Any, model: Any, context: Any, **_: Any) -> None:
        context[_CONTEXT_KEY] = _CallState(model.name, params if isinstance(params, dict) else {})

    def _on_attempt_start(self, request: Any, **_: Any) -> None:
        call: _CallState = request.context[_CONTEXT_KEY]
        call.attempt_at, call.attempt_began = time.time(), time.monotonic()

    def _on_attempt_end(self, parsed_response: Any, context: Any, exception: Any, **_: Any) -> None:
        call: _CallState = context[_CONTEXT_KEY]
        response = parsed_response or {}
        metadata, error = response.get("ResponseMetadata", {}), response.get("Error", {})
        call.status = metadata.get("HTTPStatusCode")
        call.code = error.get("Code")
        call.exception = None if exception is None or response else type(exception).__name__
        outcome, reason = outcome_of(call.status, call.code, call.exception)
        latency = (time.monotonic() - call.attempt_began) * 1000
        failure = None
        if outcome is not Outcome.SUCCESS:
            detail = error.get("Message") or (str(exception) if exception is not None else None)
            failure = self._build_failure(
                call, (outcome, reason), latency, request_id=metadata.get("RequestId"), detail=detail
            )
        self._recorder.count(self._key(call, Level.ATTEMPT), call.attempt_at, outcome, latency, failure)

    def _on_call_end(self, context: Any, **_: Any) -> None:
        """Count a finished call with the outcome of its last attempt. One that was never sent is a customer fault."""
        call: _CallState = context.pop(_CONTEXT_KEY)
        outcome, _reason = outcome_of(call.status, call.code, call.exception)
        self._recorder.count(self._key(call, Level.CALL), call.at, outcome, (time.monotonic() - call.began) * 1000)

    def _key(self, call: _CallState, level: Level) -> CountKey:
        return CountKey(call.operation, call.table, level, self._endpoint)

    def _build_failure(
        self,
        call: _CallState,
        outcome_and_reason: tuple[Outcome, str],
        latency: float,
        *,
        request_id: str | None,
        detail: str | None,
    ) -> Failure:
        failure = {
            "at": call.attempt_at,
            "endpoint": self._endpoint or "",
            "connection": Connection.POOLED,
            "operation": call.operation,
            "table": call.table,
            "outcome": outcome_and_reason[0],
            "reason": outcome_and_reason[1][:255],
            "phase": Phase.WAIT if call.status is None else Phase.HTTP,
            "status": call.status,
            "request_id": None if request_id is None else request_id[:255],
            "detail": None if detail is None else detail[:512],
            "total_ms": latency,
        }
        return {name: value for name, value in failure.items() if value is not None}


def watch(
    client_or_session: Any,
    *,
    customer: str,
    collector: str = "http://127.0.0.1:8081",
    token: str | None = None,
    zone: str = "",
    endpoint: str | None = None,
) -> Recorder:
    """Start counting the requests of a boto3 client, resource or session, or of a botocore client or session.

    Returns the recorder, which :meth:`Recorder.close` stops. ``endpoint`` is the name under which the endpoint appears
    in statistics, if it should be counted separately. Raises ``ValueError`` if ``collector`` is not a URL.
    """
    recorder = Recorder(customer, collector, token=token, zone=zone)
    BotocoreHook(recorder, endpoint).register(_event_emitter_of(client_or_session))
    return recorder


def _event_emitter_of(client_or_session: Any) -> Any:
    if hasattr(client_or_session, "get_component"):
        return client_or_session.get_component("event_emitter")
    if hasattr(client_or_session, "events"):
        return client_or_session.events
    meta = client_or_session.meta
    return (meta.client.meta if hasattr(meta, "client") else meta).events


def request_table(params: dict[str, Any]) -> str:
    """Return the table that a request addresses, or "" if it addresses none or several."""
    name = params.get("TableName")
    if isinstance(name, str):
        return table_of(name)
    names = set()
    if isinstance(params.get("RequestItems"), dict):
        names = {table_of(str(table)) for table in params["RequestItems"]}
    elif isinstance(params.get("TransactItems"), list):
        actions = (action for item in params["TransactItems"] if isinstance(item, dict) for action in item.values())
        names = {table_of(str(action.get("TableName", ""))) for action in actions if isinstance(action, dict)}
    return names.pop() if len(names) == 1 else ""


def is_consistent_read(params: dict[str, Any]) -> bool:
    """Return True if the request asks for a strongly consistent read."""
    return params.get("ConsistentRead") is True


def _guard_handler(handler: Any) -> Any:
    """Wrap a handler so that it never raises and returns nothing, since a return value would change the call."""

    def handle(**event: Any) -> None:
        try:
            handler(**event)
        except Exception:
            logger.debug("an SDK event was not counted", exc_info=True)

    return handle
