"""Name the status of failed requests as a person reads it, such as ``HTTP 503`` (pure)."""

import re
from collections.abc import Mapping

from fivenines_core.model.plain_text import shorten

STATUSES_MAX = 8
STATUS_LENGTH_MAX = 60
"""The limits for one scrape. They matter if a label holds error messages, of which each may differ."""

_GRPC_NAMES = {
    "1": "Canceled",
    "2": "Unknown",
    "3": "InvalidArgument",
    "4": "DeadlineExceeded",
    "5": "NotFound",
    "6": "AlreadyExists",
    "7": "PermissionDenied",
    "8": "ResourceExhausted",
    "9": "FailedPrecondition",
    "10": "Aborted",
    "11": "OutOfRange",
    "12": "Unimplemented",
    "13": "Internal",
    "14": "Unavailable",
    "15": "DataLoss",
    "16": "Unauthenticated",
}
"""The codes of errors: https://grpc.io/docs/guides/status-codes/"""


def status_of(tested: Mapping[str, str]) -> str | None:
    """Return a failure's status from the labels that the ``bad`` setting tests, or None if it has none of them."""
    readable = {label: value for label, value in tested.items() if value and value.isprintable()}
    if not readable:
        return None
    for label, value in readable.items():
        if status := _protocol_status(label.lower(), value):
            return shorten(status, STATUS_LENGTH_MAX)
    return shorten(", ".join(f"{label}={value}" for label, value in readable.items()), STATUS_LENGTH_MAX)


def _protocol_status(label: str, value: str) -> str | None:
    if "code" not in label and "status" not in label:
        return None
    if "grpc" in label:
        return f"gRPC {_GRPC_NAMES.get(value, value)}"
    if re.fullmatch("[345]([0-9][0-9]|xx)", value.lower()):
        return f"HTTP {value.lower()}"
    if label.endswith("class") and value in ("3", "4", "5"):  # Envoy gives only the first digit
        return f"HTTP {value}xx"
    return None


def commonest(statuses: Mapping[str, dict[str, int]]) -> dict[str, dict[str, int]]:
    """Return the ``STATUSES_MAX`` statuses with the most failed requests. Each has its counts by part."""
    ranked = sorted(statuses, key=lambda status: sum(statuses[status].values()), reverse=True)
    return {status: statuses[status] for status in ranked[:STATUSES_MAX]}
