"""Every error a customer can be told: its DynamoDB name, HTTP status, whether a retry may help, and whose fault it is (pure).

Sources: the DynamoDB API reference (common errors, errors of each operation). The message texts are those that
established DynamoDB-compatible servers have recorded.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from cluster.contract.store import ErrorKind


class Outcome(StrEnum):
    """The outcome of a request, as counted in ``store_requests_total``."""

    SUCCESS = "success"
    SERVER_FAULT = "server_fault"
    THROTTLED = "throttled"
    CUSTOMER_FAULT = "customer_fault"


@dataclass(frozen=True, slots=True)
class Meaning:
    """The response for one kind of error. ``type`` is the body's ``__type``, and ``message`` is the default text."""

    type: str
    status: int
    retryable: bool
    outcome: Outcome
    message: str = ""


# The prefixes of ``__type``, for errors of DynamoDB's own API and of Coral, the Amazon framework that serves it.
_MODEL = "com.amazonaws.dynamodb.v20120810#"
_CORAL = "com.amazon.coral.service#"
_CAPITAL_MESSAGE = (
    "TransactionCanceledException",
    "TransactionInProgressException",
    "IdempotentParameterMismatchException",
)
"""The errors whose body has the field "Message" instead of "message", as in DynamoDB's API model."""
_THROTTLED = (
    "The level of configured provisioned throughput for the table was exceeded. "
    "Consider increasing your provisioning level with the UpdateTable API."
)
_SIGNATURE = (
    "The request signature we calculated does not match the signature you provided. "
    "Check your AWS Secret Access Key and signing method. Consult the service documentation for details."
)


def _customer(prefix: str, name: str, message: str = "", *, status: int = 400, retryable: bool = False) -> Meaning:
    return Meaning(prefix + name, status, retryable, Outcome.CUSTOMER_FAULT, message)


MEANINGS: dict[str, Meaning] = {
    "InternalServerError": Meaning(
        _MODEL + "InternalServerError", 500, True, Outcome.SERVER_FAULT, "Internal server error"
    ),
    "ServiceUnavailable": Meaning(
        _CORAL + "ServiceUnavailable", 503, True, Outcome.SERVER_FAULT, "Service is temporarily unavailable"
    ),
    "ProvisionedThroughputExceededException": Meaning(
        _MODEL + "ProvisionedThroughputExceededException", 400, True, Outcome.THROTTLED, _THROTTLED
    ),
    "ThrottlingException": Meaning(
        "com.amazon.coral.availability#ThrottlingException", 400, True, Outcome.THROTTLED, "Rate exceeded"
    ),
    "RequestLimitExceeded": Meaning(
        _MODEL + "RequestLimitExceeded", 400, True, Outcome.THROTTLED, "Throughput exceeds your account's quota"
    ),
    "ConditionalCheckFailedException": _customer(
        _MODEL, "ConditionalCheckFailedException", "The conditional request failed"
    ),
    "ResourceNotFoundException": _customer(_MODEL, "ResourceNotFoundException", "Requested resource not found"),
    "ResourceInUseException": _customer(_MODEL, "ResourceInUseException", "Table already exists"),
    "TableNotFoundException": _customer(_MODEL, "TableNotFoundException"),
    "PolicyNotFoundException": _customer(_MODEL, "PolicyNotFoundException", "The table has no resource-based policy"),
    "TransactionCanceledException": _customer(_MODEL, "TransactionCanceledException"),
    # This name is internal. Clients see a cancelled transaction, but the metrics count it as throttled.
    "TransactionThrottled": Meaning(_MODEL + "TransactionCanceledException", 400, False, Outcome.THROTTLED),
    "TransactionConflictException": _customer(
        _MODEL, "TransactionConflictException", "Transaction is ongoing for the item"
    ),
    "TransactionInProgressException": _customer(
        _MODEL, "TransactionInProgressException", "The transaction with this token is in progress", retryable=True
    ),
    "IdempotentParameterMismatchException": _customer(
        _MODEL,
        "IdempotentParameterMismatchException",
        "The token was used with other parameters in the last 10 minutes",
    ),
    "ReplicatedWriteConflictException": _customer(
        _MODEL, "ReplicatedWriteConflictException", status=409, retryable=True
    ),
    "LimitExceededException": _customer(_MODEL, "LimitExceededException", retryable=True),
    "ValidationException": _customer("com.amazon.coral.validate#", "ValidationException"),
    "SerializationException": _customer(_CORAL, "SerializationException"),
    "UnknownOperationException": _customer(_CORAL, "UnknownOperationException"),
    "AccessDeniedException": _customer(_CORAL, "AccessDeniedException"),
    "MissingAuthenticationTokenException": _customer(
        _CORAL, "MissingAuthenticationTokenException", "Request is missing Authentication Token"
    ),
    "IncompleteSignatureException": _customer(_CORAL, "IncompleteSignatureException"),
    "InvalidSignatureException": _customer(_CORAL, "InvalidSignatureException", _SIGNATURE),
    "UnrecognizedClientException": _customer(
        _CORAL, "UnrecognizedClientException", "The security token included in the request is invalid."
    ),
    "RequestEntityTooLargeException": _customer(
        _CORAL, "RequestEntityTooLargeException", "Request entity too large", status=413
    ),
    "RequestTimeoutException": _customer(
        _CORAL, "RequestTimeoutException", "The request did not arrive in time", status=408, retryable=True
    ),
    "BadRequestException": _customer(_CORAL, "BadRequestException", "The request is not valid HTTP"),
    "RequestHeaderTooLargeException": _customer(
        _CORAL, "RequestHeaderTooLargeException", "Request header fields too large", status=431
    ),
}

KINDS: dict[ErrorKind, str] = {
    ErrorKind.NO_LEADER: "InternalServerError",
    ErrorKind.TIMEOUT: "InternalServerError",
    ErrorKind.UNREACHABLE: "InternalServerError",
    ErrorKind.UNAVAILABLE: "ServiceUnavailable",
    ErrorKind.THROTTLED: "ProvisionedThroughputExceededException",
    ErrorKind.NO_SUCH_TABLE: "ResourceNotFoundException",
    ErrorKind.TABLE_EXISTS: "ResourceInUseException",
    ErrorKind.CONFLICT: "TransactionConflictException",
    ErrorKind.REPLICATED_CONFLICT: "ReplicatedWriteConflictException",
    ErrorKind.UNSUPPORTED: "ValidationException",
    ErrorKind.IN_PROGRESS: "TransactionInProgressException",
    ErrorKind.TOKEN_MISMATCH: "IdempotentParameterMismatchException",
    ErrorKind.CORRUPT: "InternalServerError",
    ErrorKind.DISK_FULL: "InternalServerError",
    ErrorKind.INTERNAL: "InternalServerError",
}
"""The DynamoDB error that a customer gets for each kind of back-end error."""


class ApiError(Exception):
    """An answer other than success: ``name`` is a key of :data:`MEANINGS`, ``extra`` further fields of the body."""

    def __init__(self, name: str, message: str = "", *, extra: dict[str, Any] | None = None) -> None:
        self.name = name
        self.meaning = MEANINGS[name]
        self.message = message or self.meaning.message
        self.extra = extra
        super().__init__(self.message)

    def body(self) -> dict[str, Any]:
        """Return the JSON body."""
        field = "Message" if self.meaning.type.endswith(_CAPITAL_MESSAGE) else "message"
        return {"__type": self.meaning.type, field: self.message, **(self.extra or {})}


class Invalid(ApiError):
    """The request breaks a rule of the API: a ValidationException."""

    def __init__(self, message: str) -> None:
        super().__init__("ValidationException", message)


class EmptyKey(Invalid):
    """A key attribute of a table or an index is empty.

    In a transaction's write this is a ValidationException, whereas other invalid keys cancel the transaction.
    """


class Unreadable(ApiError):
    """The request's JSON has a value of the wrong type: a SerializationException."""

    def __init__(self, message: str) -> None:
        super().__init__("SerializationException", message)


def by_status(status: int) -> str:
    """Return the name of the error for an injected fault with this HTTP status."""
    if status == 503:
        return "ServiceUnavailable"
    if status >= 500:
        return "InternalServerError"
    return "ThrottlingException" if status == 429 else "ValidationException"
