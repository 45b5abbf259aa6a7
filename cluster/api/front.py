"""The request router's front end: check an HTTP request, run its operation, and build the response (shell).

The checks run in DynamoDB's order: size, method and content type, JSON, operation, signature, field types, and then the
operation's own. The exception is a request with a Content-Encoding, whose signature is checked before its body is
decompressed and parsed.

A ``Via`` names the storage node and partition that served a request, and is empty if none did.
"""

import asyncio
import logging
import random
import time
from collections.abc import Callable, Mapping
from typing import Any
from zlib import crc32

import msgspec
from prometheus_client.exposition import CONTENT_TYPE_LATEST

from cluster.api import compression, cors, query_signature
from cluster.api.catalogue import OPERATIONS, SMALL_BODY_BYTES, Operation, operation_name, unknown_operation
from cluster.api.connection import Request, Response
from cluster.api.deadlines import Deadlines
from cluster.api.expressions import legacy
from cluster.api.fast_path import FastPath
from cluster.api.injection import FrontFaults
from cluster.api.metrics import RouterMetrics
from cluster.api.operations.transactions import first_table
from cluster.api.seen import IDS_MAX, SeenRequests
from cluster.api.signature import Keyring
from cluster.config import ClusterConfig
from cluster.contract.admission import Throttled
from cluster.contract.metrics_text import metrics_text
from cluster.contract.store import ErrorKind, Store, StoreError, Via
from cluster.model import complaints
from cluster.model.call import Call
from cluster.model.errors import KINDS, MEANINGS, ApiError, Invalid, Outcome, Unreadable, by_status
from cluster.model.shapes import check_shape, refuse_foreign_tables
from cluster.model.throttles import throttle_error

logger = logging.getLogger("cluster")

_JSON = "application/x-amz-json-1.0"
_CONTENT_TYPES = (_JSON, "application/json")
_BATCH_REQUESTS_AT_ONCE = 64
"""The most reads and writes that a router runs concurrently for all batch requests together."""
_DATA_SECONDS = 10.0
_CONTROL_SECONDS = 30.0
"""The time limits of an operation on items (data) and of one on tables (control)."""
_REQUEST_ID_BITS = 208  # 52 hexadecimal digits
_UNKNOWN = b"<UnknownOperationException/>\n"
_REFUSAL_ERRORS = {
    "malformed": "BadRequestException",
    "header_too_large": "RequestHeaderTooLargeException",
    "too_large": "RequestEntityTooLargeException",
    "timeout": "RequestTimeoutException",
    "pipelined": "BadRequestException",
    "too_many_connections": "ServiceUnavailable",
    "overloaded": "ServiceUnavailable",
}
_REFUSAL_REASONS = {
    "MissingAuthenticationTokenException": "unsigned",
    "IncompleteSignatureException": "incomplete_signature",
    "InvalidSignatureException": "invalid_signature",
    "UnrecognizedClientException": "unknown_client",
    "SerializationException": "malformed",
    "UnknownOperationException": "unknown_operation",
}
"""The errors that the metrics also count as refusals, each with its ``reason`` label."""
_encode = msgspec.json.Encoder().encode
_decode = msgspec.json.Decoder().decode


class Front:
    """Answers the requests of one router.

    ``hosts`` maps each endpoint to its host name, and ``secrets`` maps each access key id to its secret key.
    """

    def __init__(
        self,
        *,
        router: str,
        store: Store,
        config: ClusterConfig,
        hosts: Mapping[str, str],
        secrets: Mapping[str, str],
        faults: FrontFaults,
        metrics: RouterMetrics,
    ) -> None:
        self._router, self._store, self._config = router, store, config
        self._endpoint_by_host = {host: endpoint for endpoint, host in hosts.items()}
        self._keyring, self._faults, self.metrics = Keyring(secrets), faults, metrics
        self._gate = asyncio.Semaphore(_BATCH_REQUESTS_AT_ONCE)
        self._deadlines = Deadlines()
        self._date = ""
        self._date_second = 0
        self._seen = SeenRequests(self._now())
        self._fast_path = FastPath(
            router=router,
            store=store,
            authenticate=self._authenticate,
            faults=faults,
            metrics=metrics,
            seen=self._seen,
            endpoint_by_host=self._endpoint_by_host,
            refusal=self._refusal,
        )

    # --- called by the connection ---------------------------------------------------------------------------------------

    def max_body_bytes(self, headers: dict[str, str]) -> int:
        """Return the size limit for the body of the operation that the headers name."""
        operation = OPERATIONS.get(operation_name(headers.get("x-amz-target", "")))
        return SMALL_BODY_BYTES if operation is None else operation.max_body_bytes

    def refuse(self, reason: str) -> Response:
        """Count a request that is refused at the HTTP level, and return its response."""
        self.metrics.refused(reason)
        error = ApiError(_REFUSAL_ERRORS[reason])
        return self._response(error.meaning.status, _encode(error.body()), Via())

    def begin(self, request: Request, then: Callable[[bytes | None], None]) -> None:
        """Try the fast path. Call ``then`` with the bytes to send, or with None if :meth:`answer` is needed."""
        self._fast_path.begin(request, then)

    async def answer(self, request: Request) -> Response:
        """Return the response to any request."""
        # Allow CORS only if signatures are verified. Otherwise any web page could use the store through a browser.
        cross_origin = "origin" in request.headers and self._config.signatures == "verify"
        if request.method == "POST" and request.target[:2] in ("/", "/?"):
            if request.headers.get("content-type", "").partition(";")[0] in _CONTENT_TYPES:
                response = await self._serve(request)
                if cross_origin:
                    response.headers += cors.ANSWER_HEADERS
                return response
        elif request.method == "OPTIONS" and cross_origin:
            response = self._response(200, b"", Via(), kind="text/plain")
            response.headers += cors.preflight(request.headers)
            return response
        elif request.method == "GET" and request.target == "/":
            return self._response(
                200, f"healthy: {request.headers.get('host', '')} ".encode(), Via(), kind="text/plain"
            )
        elif request.method == "GET" and request.target == "/metrics":
            return self._metrics_page()
        elif request.method == "GET" and request.target.startswith("/requests?ids="):
            return self._seen_page(request.target[len("/requests?ids=") :].split(","))
        self.metrics.refused("not_found")
        return self._response(404, _UNKNOWN, Via(), kind="text/plain")

    def _metrics_page(self) -> Response:
        if self._faults.metrics_muted(self._router):
            return self._response(503, b"metrics are muted\n", Via(), kind="text/plain")
        self.metrics.runs(self._version())
        return self._response(200, metrics_text(self.metrics.registry), Via(), kind=CONTENT_TYPE_LATEST)

    def _seen_page(self, ids: list[str]) -> Response:
        """Report the outcomes of the recent requests with these ids.

        The page needs no signature, and ids are not cryptographically random. It shows only a request's arrival time,
        status, error name and duration, never its table, key or item.
        """
        now = self._now()
        if len(ids) > IDS_MAX or not self._seen.admits(now):
            self.metrics.refused("requests_asked_too_much")
            return self._response(503, b"at most 100 ids at once, 10 questions a second\n", Via(), kind="text/plain")
        return self._response(200, _encode(self._seen.find(ids, now)), Via(), kind="application/json")

    # --- operations -----------------------------------------------------------------------------------------------------

    async def _serve(self, request: Request) -> Response:
        started = time.perf_counter()
        request_id = random.getrandbits(_REQUEST_ID_BITS)
        self._seen.arrived(request_id, request.headers.get("amz-sdk-invocation-id", ""), self._now())
        call = self._new_call(request)
        endpoint = self._endpoint_by_host.get(call.host.partition(":")[0], request.endpoint)
        name = operation_name(request.headers.get("x-amz-target", ""))
        operation = OPERATIONS.get(name)
        kind = "" if operation is None else operation.kind
        error: ApiError | None = None
        answer: dict[str, Any] = {}
        try:
            parameters = self._parse(request, operation, call)
            assert operation is not None  # _parse has refused an unknown operation
            kind = operation.kind_of(parameters)
            self._raise_injected_error(endpoint, operation, parameters, call)
            answer = await self._run(
                operation, call, parameters, _CONTROL_SECONDS if kind == "control" else _DATA_SECONDS
            )
        except ApiError as api_error:
            error = api_error
        except Exception as exception:  # noqa: BLE001  # whatever happens, the customer gets an answer
            error = self._to_api_error(exception, call, operation)
        except asyncio.CancelledError:
            # No response is sent, but the request must not stay recorded as in flight.
            self._seen.answered(request_id, 500, "cut_off", time.perf_counter() - started)
            raise
        outcome = Outcome.SUCCESS if error is None else error.meaning.outcome
        if error is not None and error.name in _REFUSAL_REASONS:
            self.metrics.refused(_REFUSAL_REASONS[error.name])
        if call.throttles:
            self.metrics.throttled(call.throttles)
        took = time.perf_counter() - started
        self.metrics.answered(call.table, kind, endpoint, outcome.value, took)
        if error is None:
            self._seen.answered(request_id, 200, "", took)
            return await self._success(request, _encode(answer), call.via, request_id)
        self._seen.answered(request_id, error.meaning.status, error.name, took)
        return self._response(error.meaning.status, _encode(error.body()), call.via, request_id=request_id)

    def _new_call(self, request: Request) -> Call:
        return Call(
            store=self._store,
            region=self._config.region,
            account=self._config.account,
            now=self._now,
            gate=self._gate,
            host=request.headers.get("host", ""),
            body_bytes=len(request.body),
        )

    def _refusal(self, request: Request, table: str, error: StoreError, request_id: int) -> tuple[ApiError, Response]:
        """Return the API error and the response for a request that failed on the fast path."""
        call = self._new_call(request)
        call.table = table
        api_error = self._to_api_error(error, call, OPERATIONS[operation_name(request.headers["x-amz-target"])])
        return api_error, self._response(
            api_error.meaning.status, _encode(api_error.body()), call.via, request_id=request_id
        )

    async def _run(
        self, operation: Operation, call: Call, parameters: dict[str, Any], seconds: float
    ) -> dict[str, Any]:
        """Run the operation; raise TimeoutError after ``seconds``."""
        task = self._deadlines.begin(seconds)
        try:
            return await operation.run(call, parameters)
        except Invalid as first_error:
            # Like DynamoDB, report the violated constraints together in one message.
            raise complaints.gathered(first_error, parameters, operation.shape) from None
        except asyncio.CancelledError:
            if self._deadlines.ran_out(task):
                raise TimeoutError from None
            raise
        finally:
            self._deadlines.end(task)

    def _parse(self, request: Request, operation: Operation | None, call: Call) -> dict[str, Any]:
        """Decode, authenticate and type-check a request. Return its parameters, with legacy ones as expressions."""
        body = request.body
        if coding := request.headers.get("content-encoding"):
            self._authenticate(request)  # first, so that strangers cannot make the router inflate anything
            body = compression.inflated(body, coding, self.max_body_bytes(request.headers))
            call.body_bytes = len(body)
        try:
            parameters = _decode(body)
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            raise Unreadable("") from error
        if type(parameters) is not dict:
            raise Unreadable("")
        if operation is None:
            raise unknown_operation(request.headers.get("x-amz-target", ""))
        if not coding:
            self._authenticate(request)
        check_shape(parameters, operation.shape)
        refuse_foreign_tables(parameters, operation.shape, self._config.region, self._config.account)
        return legacy.rewrite(parameters, operation.shape)

    def _authenticate(self, request: Request) -> None:
        """Check the signature, in the headers or the query string. The setting "parse" checks only its form."""
        query = request.target[2:]  # after "/?"
        if self._config.signatures == "parse":
            query_signature.read(request.headers, query)
        elif self._config.signatures == "verify" and query:
            query_signature.verify(self._keyring, request.headers, query, request.body, self._now())
        elif self._config.signatures == "verify":
            self._keyring.verify(request.headers, request.body, self._now())

    def _raise_injected_error(
        self, endpoint: str, operation: Operation, parameters: dict[str, Any], call: Call
    ) -> None:
        """Raise an error if an injected fault applies. The metrics count it under the request's first table."""
        table = parameters.get("TableName") or next(iter(parameters.get("RequestItems") or ()), None)
        table = table or first_table(parameters)
        status = self._faults.error_for(self._router, endpoint, operation.side, table)
        if status is not None:
            call.table = table if isinstance(table, str) else ""
            raise ApiError(by_status(status))

    def _to_api_error(self, exception: Exception, call: Call, operation: Operation | None) -> ApiError:
        """Convert an exception to the error that the client gets."""
        if isinstance(exception, StoreError):
            call.via = exception.via
            if exception.kind is ErrorKind.THROTTLED and operation is not None:
                # A partition's throttle does not name the table or the kind of access, which the response needs.
                if not isinstance(exception, Throttled):
                    exception = Throttled(call.table, "Read" if operation.side == "read" else "Write")
                self.metrics.throttled([exception])
                return throttle_error(exception, call.arn(exception.table))
            name = KINDS[exception.kind]
            # Hide the store's internal messages. Clients see only their own mistakes.
            shows_message = MEANINGS[name].outcome is Outcome.CUSTOMER_FAULT
            message = str(exception) if shows_message else ""
            # An error without a message of its own gets the API's default message.
            return ApiError(name, "" if message == exception.kind.value else message)
        if isinstance(exception, TimeoutError):
            logger.warning("router=%s gave up on a request that took too long table=%s", self._router, call.table)
        else:
            logger.error("router=%s failed on a request table=%s", self._router, call.table, exc_info=exception)
        return ApiError("InternalServerError")

    def _now(self) -> float:
        """Return this router's wall-clock time, which an injected fault may skew."""
        return self._faults.wall_clock(self._router)

    def _version(self) -> str:
        """Return the version that this router reports."""
        return self._faults.version_of(self._router) or self.metrics.own_version

    # --- answers --------------------------------------------------------------------------------------------------------

    async def _success(self, request: Request, body: bytes, via: Via, request_id: int) -> Response:
        """Build a 200 response, compressed if it is large and the client accepts gzip.

        SDKs expect the x-amz-crc32 of the compressed bytes: github.com/smithy-lang/smithy-rs/issues/129.
        """
        if len(body) < compression.SMALLEST_BYTES or not compression.accepts_gzip(request.headers):
            return self._response(200, body, via, request_id=request_id)
        response = self._response(200, await asyncio.to_thread(compression.deflated, body), via, request_id=request_id)
        response.headers.append("Content-Encoding: gzip")
        return response

    def _response(self, status: int, body: bytes, via: Via, *, kind: str = _JSON, request_id: int = 0) -> Response:
        headers = [
            f"Content-Type: {kind}",
            f"x-amzn-RequestId: {request_id or random.getrandbits(_REQUEST_ID_BITS):052X}",
            f"x-amz-crc32: {crc32(body)}",
            f"x-router: {self._router}",
            f"x-fivenines-version: {self._version()}",
            f"Date: {self._http_date()}",
        ]
        if via.node is not None:
            headers.append(f"x-replica: {via.node}")
        if via.partition is not None:
            headers.append(f"x-partition: {via.partition}")
        return Response(status, body, headers)

    def _http_date(self) -> str:
        """Return the Date header, made once a second."""
        now = int(self._now())
        if self._date_second != now:
            self._date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(now))
            self._date_second = now
        return self._date
