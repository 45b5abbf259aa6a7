"""What an SDK saw, in our words: its operation's class, its outcome and a reason (pure; standard library only).

Sources: ``botocore/retryhandler.py`` and ``retries/standard.py`` (codes that are throttles, exceptions that are transient),
and the API reference of DynamoDB (operations, "Common Error Types"). A customer's request may well be wrong, so a 4xx is the customer's fault
and excluded, as the store's own servers count it.
"""

import re
from bisect import bisect_left

from fivenines_core.wire.observation import OperationClass, Outcome
from fivenines_core.wire.series import LATENCY_BOUNDS_MS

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
"""What is not here is the control plane. A ``GetItem`` is an eventual read unless someone knows better: that is AWS's default."""
_LABELS = {api.lower(): one for api, one in OPERATIONS.items()} | {one.replace("_", ""): one for one in OperationClass}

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

_FAULTS: dict[str, Outcome] = {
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
"""What a code says when no status comes with it."""
_ANSWERED = frozenset(
    {"AmazonDynamoDBException", "AmazonServiceException", "AwsServiceException", "ClientError", "DynamoDbException"}
)
"""Classes for all errors that a service answers and an SDK has no class for: anybody's fault."""

_WRONG = ("checksum", "responseparser", "crc")
_NEVER_SENT = (
    "paramvalidation",
    "credential",
    "unknownservice",
    "noregion",
    "invalidregion",
    "configuration",
    "token",
    "sso",
)
"""Exceptions of an SDK that has not asked anybody: the program, or its configuration, is to blame."""


def operation_of(api: str, *, strong: bool | None = None) -> OperationClass:
    """The class of an API's name; ``strong``: whether a read asked for consistency, as far as it is known."""
    known = OPERATIONS.get(api, OperationClass.CONTROL)
    return OperationClass.STRONG_READ if strong and known is OperationClass.EVENTUAL_READ else known


def operation_of_label(word: str) -> OperationClass:
    """The class that a metric's label names: ours or an API's, in any case (``Write``, ``putItem``, ``put_item``)."""
    return _LABELS.get(re.sub(r"[\W_]", "", word).lower(), OperationClass.CONTROL) if word else OperationClass.CHECK


def outcome_of(status: int | None, code: str | None, exception: str | None) -> tuple[Outcome, str]:
    """What came of an attempt or call, and the reason.

    ``status``: of the answer; ``code``: the service's error code; ``exception``: the class name of the SDK's own error. When
    none of the three is known, nothing was sent: the customer's side gave up before.
    """
    code = code and name_of(code)
    if code in THROTTLES or status == 429:
        return Outcome.THROTTLED, code or "http_429"
    if exception:
        return _of_exception(exception)
    if not status:
        return Outcome.CUSTOMER_FAULT, code or "not_sent"
    if status < 400 and not code:
        return Outcome.SUCCESS, ""
    if status == 408:
        return Outcome.TIMEOUT, "http_408"
    if 400 <= status < 500:
        return Outcome.CUSTOMER_FAULT, code or f"http_{status}"
    return Outcome.SERVER_FAULT, f"http_{status}" if status >= 500 else (code or "error")


def name_of(error: str) -> str:
    """An error's name without its package, module or namespace: ``…services.dynamodb.model.X``, ``…v20120810#X``, ``Errors::X``."""
    return re.split(r"[.#:$/\\]", error)[-1]


def outcome_of_code(code: str) -> Outcome | None:
    """What the service's error code says alone; classes that are named after a code end in ``Exception``."""
    name = name_of(code)
    return _FAULTS.get(name) or _FAULTS.get(name.removesuffix("Exception"))


def outcome_of_error(error: str) -> Outcome | None:
    """What an error's code or class says alone; None: the service has answered, and nobody knows what."""
    if name_of(error) in _ANSWERED:
        return None
    return outcome_of_code(error) or _of_exception(error)[0]


def status_of(word: object) -> int | None:
    """An HTTP status, as a number or as text, also as a class (``5xx``); None: it is none."""
    digits = str(word).lower().replace("xx", "00")
    return int(digits) if re.fullmatch("[1-5][0-9][0-9]", digits) else None


def _of_exception(name: str) -> tuple[Outcome, str]:
    word = name_of(name).lower()
    reason = name_of(name)[:64]
    if "timeout" in word or "timedout" in word or "deadline" in word:
        return Outcome.TIMEOUT, reason
    if any(part in word for part in _WRONG):
        return Outcome.WRONG_ANSWER, reason
    if any(part in word for part in _NEVER_SENT):
        return Outcome.CUSTOMER_FAULT, reason
    return Outcome.UNREACHABLE, reason


def bucket_of(milliseconds: float) -> int:
    """The place of a latency in the histogram."""
    return bisect_left(LATENCY_BOUNDS_MS, milliseconds)


def table_of(name: str) -> str:
    """A table's name out of a name or an ARN."""
    return name.partition(":table/")[2].partition("/")[0] if name.startswith("arn:") else name
