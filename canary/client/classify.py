"""Classify a probe attempt: map network errors and HTTP responses to a reason code and an outcome (pure).

A reason code says exactly what went wrong, such as ``dns_timeout``. Each code belongs to one outcome, the broad
category that availability is computed from, such as ``TIMEOUT``. A canary's requests are known to be valid, so an
unexpected 4xx status is the server's fault.
"""

import errno
import zlib

import msgspec

from fivenines_core.model.reasons import REASONS
from fivenines_core.wire.categories import Outcome, Phase
from fivenines_core.wire.own_faults import OUT_OF_FILES

DETAIL_LENGTH = 200

OUTCOMES = {code: reason.outcome for code, reason in REASONS.items()}
"""The outcome of every reason code."""

TIMEOUT_REASONS = frozenset(reason for reason, outcome in OUTCOMES.items() if outcome is Outcome.TIMEOUT)
"""Reasons that the canary host's own slowness can cause."""

THROTTLES = frozenset({"ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded"})

# The names are from "Common errors" of the AWS API references and from "Error handling with DynamoDB". ScyllaDB uses
# the same ones, in alternator/auth.cc.
_BY_ERROR_TYPE = {
    "ExpiredTokenException": "key_expired",
    "ExpiredToken": "key_expired",
    "UnrecognizedClientException": "key_refused",
    "InvalidClientTokenId": "key_refused",
    "InvalidSignatureException": "key_refused",
    "IncompleteSignatureException": "key_refused",
    "IncompleteSignature": "key_refused",
    "MissingAuthenticationTokenException": "key_refused",
    "MissingAuthenticationToken": "key_refused",
    "RequestExpired": "clock_refused",
    "AccessDeniedException": "permission_missing",
    "NotAuthorized": "permission_missing",
    "OptInRequired": "permission_missing",
    "ResourceNotFoundException": "table_missing",
}
# "Troubleshoot Signature Version 4 signing for AWS API requests": the only sign of a wrong clock is the message.
_CLOCK_MESSAGES = ("Signature expired", "Signature not yet current")

_BY_PHASE = {Phase.DNS: "dns_timeout", Phase.TCP: "connect_timeout"}
_BY_ERRNO = {
    errno.ECONNREFUSED: "connect_refused",
    errno.ECONNRESET: "connection_reset",
    errno.EPIPE: "connection_reset",
    errno.ECONNABORTED: "connection_reset",
    errno.ETIMEDOUT: "connect_timeout",
    errno.ENETUNREACH: "connect_unreachable",
    errno.EHOSTUNREACH: "connect_unreachable",
    errno.ENETDOWN: "connect_unreachable",
}
# X509_V_ERR_… of OpenSSL's x509_vfy.h.
_BY_VERIFY_CODE = {
    9: "certificate_not_yet_valid",
    10: "certificate_expired",
    2: "certificate_unknown_ca",
    18: "certificate_unknown_ca",
    19: "certificate_unknown_ca",
    20: "certificate_unknown_ca",
    21: "certificate_unknown_ca",
    62: "certificate_wrong_host",
    64: "certificate_wrong_host",
}
_KNOWN_FAULTS = frozenset({500, 502, 503, 504})
"""The server errors that have a reason code of their own. All others share ``http_5xx``."""
# DNS response codes: RFC 1035, section 4.1.1.
_BY_RCODE = {2: "dns_servfail", 3: "dns_nxdomain", 5: "dns_refused"}


class Verdict(msgspec.Struct, frozen=True, gc=False):
    """The outcome of an attempt, with its reason. ``phase`` is None if nothing failed."""

    outcome: Outcome
    reason: str = ""
    phase: Phase | None = None
    detail: str | None = None


SUCCESS = Verdict(Outcome.SUCCESS)


def failed(reason: str, phase: Phase, detail: str | None = None) -> Verdict:
    """Return the verdict for a reason code in ``OUTCOMES``."""
    return Verdict(OUTCOMES[reason], reason, phase, detail[:DETAIL_LENGTH] if detail else None)


def timeout_reason(phase: Phase) -> str:
    """Return the reason code for a deadline that passed in this phase."""
    return _BY_PHASE.get(phase, "deadline")


def errno_reason(number: int | None, phase: Phase) -> str:
    """Return the reason code for an OS error, distinguishing a refused connection from a reset one."""
    if number in (errno.EMFILE, errno.ENFILE):
        return OUT_OF_FILES
    default = "connection_reset" if phase not in (Phase.DNS, Phase.TCP) else "connect_failed"
    if phase is Phase.DNS:
        return "dns_unreachable"
    return _BY_ERRNO.get(number or 0, default)


def verify_reason(code: int) -> str:
    """Return the reason code for an OpenSSL verification error."""
    return _BY_VERIFY_CODE.get(code, "certificate_other")


def rcode_reason(rcode: int) -> str | None:
    """Return the reason code for a DNS response code, or None for NOERROR."""
    return None if rcode == 0 else _BY_RCODE.get(rcode, "dns_servfail")


def classify_response(status: int, headers: dict[str, str], body: bytes) -> Verdict:
    """Classify an HTTP response without validating its content. ``SUCCESS`` means a 200 that passes the checksum."""
    if status == 200:
        return _verify_checksum(headers.get("x-amz-crc32"), body)
    if 400 <= status < 500:
        name, message = error_type(body)
        return failed(_client_error_reason(name, message), Phase.HTTP, f"{status} {name}: {message}")
    if status >= 500:
        name, message = error_type(body)
        reason = f"http_{status}" if status in _KNOWN_FAULTS else "http_5xx"
        return failed(reason, Phase.HTTP, f"{status} {name}: {message}")
    return failed("http_unexpected", Phase.HTTP, f"status {status}")


def _client_error_reason(name: str, message: str) -> str:
    if name in THROTTLES:
        return "throttled"
    return "clock_refused" if message.startswith(_CLOCK_MESSAGES) else _BY_ERROR_TYPE.get(name, "unexpected_4xx")


def error_type(body: bytes) -> tuple[str, str]:
    """Return the error's short type (after ``#``, before ``:``) and message as SDKs read them, or empty strings."""
    try:
        document = msgspec.json.decode(body)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return "", ""
    if not isinstance(document, dict):
        return "", ""
    name = str(document.get("__type", "")).rsplit("#", 1)[-1].split(":", 1)[0]
    return name, str(document.get("message") or document.get("Message") or "")


def _verify_checksum(claimed: str | None, body: bytes) -> Verdict:
    """Compare the body with its CRC-32 header. A response without that header passes."""
    if claimed is None or claimed == str(zlib.crc32(body)):
        return SUCCESS
    return failed("crc_mismatch", Phase.CHECKSUM, f"x-amz-crc32 {claimed}, body {zlib.crc32(body)}")
