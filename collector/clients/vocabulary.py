"""Classify SDK requests: API names as operation classes, and statuses and errors as outcomes (pure).

For example, ``PutItem`` is a write, and HTTP 503 is a server fault. A client's request can be invalid, so a 4xx
counts as a customer fault and is excluded from availability. The database's own servers count it the same way. This
module runs inside client programs, so it needs only the standard library.

Sources: ``botocore/retryhandler.py`` and ``retries/standard.py`` (throttling codes, transient exceptions), and the
DynamoDB API reference (operations, "Common Error Types").
"""

import re

from fivenines_core.wire.categories import OperationClass, Outcome

OPERATIONS: dict[str, OperationClass] = {
    "GetItem": OperationClass.EVENTUAL_READ,
    "PutItem": OperationClass.WRITE,
    "UpdateItem": OperationClass.WRITE,
    "DeleteItem": OperationClass.WRITE,
    "BatchWriteItem": OperationClass.WRITE,
    "BatchGetItem": OperationClass.BATCH,
    "Query": OperationClass.QUERY,
    "Scan": OperationClass.QUERY,
    "ExecuteStatement": OperationClass.QUERY,
    "BatchExecuteStatement": OperationClass.BATCH,
    "TransactGetItems": OperationClass.TRANSACTION,
    "TransactWriteItems": OperationClass.TRANSACTION,
    "ExecuteTransaction": OperationClass.TRANSACTION,
}
"""Data-plane APIs; all others are control plane. ``GetItem`` defaults to an eventual read, as it does in AWS."""
_LABELS = {api.lower(): operation for api, operation in OPERATIONS.items()} | {
    operation.replace("_", ""): operation for operation in OperationClass
}

THROTTLES = frozenset(
    {
        "BandwidthLimitExceeded",
        "EC2ThrottledException",
        "LimitExceededException",
        "PriorRequestNotComplete",
        "ProvisionedThroughputExceededException",
        "RequestLimitExceeded",
        "RequestThrottled",
        "RequestThrottledException",
        "SlowDown",
        "ThrottledException",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
        "TransactionInProgressException",
    }
)

_OUTCOME_BY_CODE: dict[str, Outcome] = {
    **dict.fromkeys(THROTTLES, Outcome.THROTTLED),
    **dict.fromkeys(
        (
            "AccessDeniedException",
            "BackupInUseException",
            "BackupNotFoundException",
            "ConditionalCheckFailedException",
            "DuplicateItemException",
            "ExpiredTokenException",
            "GlobalTableNotFoundException",
            "IdempotentParameterMismatchException",
            "IncompleteSignatureException",
            "IndexNotFoundException",
            "InvalidSignatureException",
            "ItemCollectionSizeLimitExceededException",
            "MissingAuthenticationTokenException",
            "ResourceInUseException",
            "ResourceNotFoundException",
            "SerializationException",
            "TableAlreadyExistsException",
            "TableInUseException",
            "TableNotFoundException",
            "TransactionCanceledException",
            "TransactionConflictException",
            "UnrecognizedClientException",
            "ValidationException",
        ),
        Outcome.CUSTOMER_FAULT,
    ),
    **dict.fromkeys(("InternalFailure", "InternalServerError", "ServiceUnavailable"), Outcome.SERVER_FAULT),
}
"""The outcome that an error code implies when there is no HTTP status."""
_GENERIC_SERVICE_ERRORS = frozenset(
    {"AmazonDynamoDBException", "AmazonServiceException", "AwsServiceException", "ClientError", "DynamoDbException"}
)
"""The SDKs' catch-all classes for error responses. They do not show which side is at fault."""

_CORRUPT_RESPONSE_HINTS = ("checksum", "responseparser", "crc")
_NEVER_SENT_HINTS = (
    "paramvalidation",
    "credential",
    "unknownservice",
    "noregion",
    "invalidregion",
    "configuration",
    "token",
    "sso",
)
"""Substrings of SDK exceptions raised before anything is sent. The program or its configuration is at fault."""


def operation_of(api: str, *, strong: bool | None = None) -> OperationClass:
    """Return the operation class of an API name. ``strong`` is True for a read known to be strongly consistent."""
    known = OPERATIONS.get(api, OperationClass.CONTROL)
    return OperationClass.STRONG_READ if strong and known is OperationClass.EVENTUAL_READ else known


def operation_of_label(label: str) -> OperationClass:
    """Return the operation class that a label names, directly or by API, in any spelling (``Write``, ``put_item``).

    An unknown name counts as control plane. Without a label, the class is ``CHECK``, as for any service's requests.
    """
    return _LABELS.get(re.sub(r"[\W_]", "", label).lower(), OperationClass.CONTROL) if label else OperationClass.CHECK


def outcome_of(status: int | None, code: str | None, exception: str | None) -> tuple[Outcome, str]:
    """Return the outcome of an attempt or call, and its reason.

    ``status`` is the HTTP status, ``code`` the service's error code, and ``exception`` the class name of the SDK's own
    error. If all three are missing, the client gave up before sending anything.
    """
    code = code and unqualified_name(code)
    if code in THROTTLES or status == 429:
        return Outcome.THROTTLED, code or "http_429"
    if exception:
        return _classify_exception(exception)
    if not status:
        return Outcome.CUSTOMER_FAULT, code or "not_sent"
    if status < 400 and not code:
        return Outcome.SUCCESS, ""
    if status == 408:
        return Outcome.TIMEOUT, "http_408"
    if 400 <= status < 500:
        return Outcome.CUSTOMER_FAULT, code or f"http_{status}"
    return Outcome.SERVER_FAULT, f"http_{status}" if status >= 500 else (code or "error")


def unqualified_name(error: str) -> str:
    """Strip the package or namespace from an error name: ``…dynamodb.model.X``, ``…v20120810#X``, ``Errors::X``."""
    return re.split(r"[.#:$/\\]", error)[-1]


def outcome_of_code(code: str) -> Outcome | None:
    """Return the outcome for a service error code, or a class named after one with ``Exception`` added, if known."""
    name = unqualified_name(code)
    return _OUTCOME_BY_CODE.get(name) or _OUTCOME_BY_CODE.get(name.removesuffix("Exception"))


def outcome_of_error(error: str) -> Outcome | None:
    """Return the outcome for an error code or class name, or None for an error response of unknown kind."""
    if unqualified_name(error) in _GENERIC_SERVICE_ERRORS:
        return None
    return outcome_of_code(error) or _classify_exception(error)[0]


def parse_status(value: object) -> int | None:
    """Parse an HTTP status from a number, text or a class such as ``5xx``. Return None if it is not a status."""
    digits = str(value).lower().replace("xx", "00")
    return int(digits) if re.fullmatch("[1-5][0-9][0-9]", digits) else None


def _classify_exception(name: str) -> tuple[Outcome, str]:
    lowered = unqualified_name(name).lower()
    reason = unqualified_name(name)[:64]
    if "timeout" in lowered or "timedout" in lowered or "deadline" in lowered:
        return Outcome.TIMEOUT, reason
    if any(hint in lowered for hint in _CORRUPT_RESPONSE_HINTS):
        return Outcome.WRONG_ANSWER, reason
    if any(hint in lowered for hint in _NEVER_SENT_HINTS):
        return Outcome.CUSTOMER_FAULT, reason
    return Outcome.UNREACHABLE, reason


def table_of(name: str) -> str:
    """Return the table name, given a name or an ARN."""
    return name.partition(":table/")[2].partition("/")[0] if name.startswith("arn:") else name
