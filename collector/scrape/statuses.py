"""Name the status of failed or refused requests as a person reads it, such as ``HTTP 503`` (pure)."""

import re
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from functools import lru_cache

from collector.ingest.refusals import CALLER_GAVE_UP
from collector.ingest.status_labels import is_status_label
from fivenines_core.model.plain_text import shorten
from fivenines_core.wire.traffic import ANY_4XX

STATUSES_MAX = 8
STATUS_LENGTH_MAX = 60
"""The limits for one scrape. They matter if a label holds error messages, of which each may differ."""
EXPORTED = "exported_"
"""Prometheus puts this before a program's label if it gives the target a label of the same name."""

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
_GRPC_FAILURES = ("Unknown", "DeadlineExceeded", "Internal", "Unavailable", "DataLoss")


def _in_capitals(name: str) -> str:
    """Return Go's name of a gRPC code as the other languages write it."""
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", name).upper().replace("CANCELED", "CANCELLED")


_HTTP_SPELLINGS = (
    {"0", *map(str, range(100, 600))},
    {"1xx", "2xx", "3xx", "4xx", "5xx"},
)
_CLASS_SPELLINGS = (*_HTTP_SPELLINGS, {"1", "2", "3", "4", "5"})
_GRPC_SPELLINGS = (
    {"0", *_GRPC_NAMES},
    {"OK", *_GRPC_NAMES.values()},
    {"OK", *map(_in_capitals, _GRPC_NAMES.values())},
)
"""Each set has all statuses, as some programs write them."""


def statuses_in(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that tell how requests have ended. Spring writes "none" for no error."""
    return {
        label: value for label, value in labels.items() if is_status_label(label) and value not in ("", "none", "None")
    }


def failure_in(labels: Mapping[str, str]) -> tuple[str, str] | None:
    """Return the first label whose status is a failure, with that status."""
    if (labels.get("classification"), labels.get("grpc_status")) == ("success", "2"):  # Linkerd's cancelled stream
        return None
    return next((status for status in statuses_in(labels).items() if is_failure_status(*status)), None)


def is_server_error(label: str, value: str) -> bool:
    """Return whether a status is a 5xx of HTTP, in any spelling."""
    return (_protocol_status(label.lower(), value) or "").startswith("HTTP 5")


def spelt_out(label: str, value: str) -> str:
    """Make a status readable: gRPC's 14 as ``gRPC Unavailable``, the class 5 as ``5xx``, "none" with its label."""
    if "grpc" in label and value.isdecimal():
        return f"gRPC {({'0': 'OK'} | _GRPC_NAMES).get(value, value)}"
    if label.endswith("class") and value in ("1", "2", "3", "4", "5"):
        return f"{value}xx"
    return f"{label}={value}" if value.lower() == "none" else value


def possible_values(label: str, seen: AbstractSet[str]) -> set[str]:
    """Return every status that a label could have, written like those ``seen``, or nothing if that is unknown.

    For example, a label that has been ``2xx`` can be ``1xx`` to ``5xx``, but never ``503``.
    """
    if not is_status_label(label):
        return set()
    spellings: tuple[set[str], ...] = _HTTP_SPELLINGS
    if "grpc" in label:
        spellings = _GRPC_SPELLINGS
    elif label.endswith("class"):
        spellings = _CLASS_SPELLINGS
    elif seen == {"0"}:  # it may be an exit code
        return set()
    known = seen & set[str]().union(*spellings)
    return {value for spelling in spellings if known and known <= spelling for value in spelling}


def is_failure_status(label: str, value: str) -> bool:
    """Return whether a status means that the service has failed, or that its caller got no response."""
    if "grpc" in label:
        return _in_capitals(_GRPC_NAMES.get(value, value)) in map(_in_capitals, _GRPC_FAILURES)
    if value.lower() in ("error", "failed", "failure", "timeout", "io_error"):
        return True
    status = _protocol_status(label.lower(), value) or ""
    # The status 0 means no response, but an error code of 0 means no error. 499 means that the caller gave up.
    is_unanswered = value == "0" and label.endswith(("code", "status")) and "error" not in label
    return status.startswith("HTTP 5") or status == "HTTP 499" or is_unanswered


def is_success_status(value: str) -> bool:
    """Return whether a status surely means success."""
    return re.fullmatch("2[0-9][0-9]|2xx|ok|success", value.lower()) is not None


def status_of(tested: Mapping[str, str]) -> str | None:
    """Return a failure's status from the labels that the ``bad`` setting tests, or None if it has none of them."""
    readable = {label: value for label, value in tested.items() if value and value.isprintable()}
    if not readable:
        return None
    for label, value in readable.items():
        if status := _protocol_status(label.lower(), value):
            return shorten(status, STATUS_LENGTH_MAX)
    return shorten(", ".join(f"{label}={value}" for label, value in readable.items()), STATUS_LENGTH_MAX)


def labels_with_4xx(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels which say that requests got a 4xx."""
    return {label: value for label, value in labels.items() if is_status_label(label) and _as_4xx(label, value)}


def refusal_in(labels: Mapping[str, str]) -> str | None:
    """Return the 4xx other than 499 that requests got, as exactly as their labels give it."""
    statuses = {_as_4xx(label, value) for label, value in labels_with_4xx(labels).items()}
    if not statuses or f"HTTP {CALLER_GAVE_UP}" in statuses:
        return None
    return min(statuses - {ANY_4XX}, default=ANY_4XX)


@lru_cache(maxsize=1024)
def _as_4xx(label: str, value: str) -> str:
    """Return the 4xx that a label gives, or "" if it gives none."""
    # This is Spring's class. In its label ``status``, the same word means that no response came.
    if (label, value) == ("outcome", "CLIENT_ERROR"):
        return ANY_4XX
    status = _protocol_status(label.lower(), value) or ""
    return status if status.startswith("HTTP 4") else ""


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
    """Return the ``STATUSES_MAX`` statuses with the most requests. Each has its counts by part."""
    ranked = sorted(statuses, key=lambda status: sum(statuses[status].values()), reverse=True)
    return {status: statuses[status] for status in ranked[:STATUSES_MAX]}
