"""Work out from an Apprise plugin's log why a delivery failed, because the plugin returns only true or false (pure).

Each receiver of a destination, such as one of two Telegram chats, can fail separately.
"""

import ast
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress

from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.private_ca import private_ca_advice
from cfa.delivery.destinations.refusal import describe, refusal

_STATUS = re.compile(r"error=(\d{3})")
"""The HTTP status in a warning. The service ntfy logs five-digit codes, whose first three digits are the status."""
_RETRY_AFTER = re.compile(r'"retry_after":\s*(\d+(?:\.\d+)?)')
"""The seconds to wait before a retry, which Discord and Telegram state in the response body."""
_NETWORK_ERROR = re.compile(r"certificate verify failed[\w :,-]*|(?<=\] )[A-Z][\w ]+|\w+ timed out|Connection aborted")
"""The readable part of a network error: a bad certificate, the words after "[Errno 111] ", a timeout, or an abort."""


def logged_status(warnings: Sequence[str]) -> int | None:
    """Return the HTTP status that a plugin's warnings name."""
    match = _STATUS.search("\n".join(warnings))
    return int(match[1]) if match else None


def failure_from_log(service: str, warnings: Sequence[str], details: Sequence[str], url: str) -> DeliveryFailed:
    """Return the failure that a plugin's warnings and debug lines describe, without any part of the secret URL.

    ``details`` are the debug lines. :func:`describe` shortens a text to one line and removes the parts of ``url``.
    """
    response = next((_response_text(line) for line in details if line.startswith("Response Details")), "")
    if status := logged_status(warnings):
        retry_after = _RETRY_AFTER.search(response)
        wait_seconds = float(retry_after[1]) if retry_after else 0.0
        return refusal(status, describe(response, url), wait_seconds, service=service)
    for line in details:
        if line.startswith("Socket Exception") and (error := _NETWORK_ERROR.search(line)):
            advice = private_ca_advice(line, "the variable SSL_CERT_FILE")  # this kind has no ca_file
            return DeliveryFailed(f"{service}: {describe(error[0].strip(), url)}{advice}")
    # With neither an HTTP status nor a network error, the first warning and the response have to serve as the cause.
    first_warning = warnings[0] if warnings else ""
    cause = describe(f"{first_warning} {response}".strip(), url)
    return DeliveryFailed(f"{service}: {cause or 'not delivered'}")


def combined(failures: Mapping[int, DeliveryFailed], left: Mapping[str, tuple[str, ...]], count: int) -> DeliveryFailed:
    """Combine the failures of several receivers into one failure of the destination.

    ``count`` is the number of receivers, and ``failures`` is keyed by a receiver's position, from 1. ``left`` maps each
    notification's key to the names of the receivers that the notification has not reached. The result tells the caller
    which notifications have reached everybody (``accepted``), and whom to retry for the others (``left``).
    """
    reasons = (
        f"{each} (receiver {number} of {count})" if count > 1 else str(each) for number, each in failures.items()
    )
    # The retry is due as soon as any receiver allows it. If one receiver rejects for good, the failure is permanent.
    failure = DeliveryFailed(
        "; ".join(reasons),
        wait_seconds=min(each.wait_seconds for each in failures.values()),
        permanent=any(each.permanent for each in failures.values()),
    )
    failure.accepted = frozenset(key for key, names in left.items() if not names)
    # A notification that has reached no receiver needs no entry, because a retry goes to all receivers by default.
    failure.left = {key: names for key, names in left.items() if 0 < len(names) < count}
    return failure


def _response_text(line: str) -> str:
    """Return the body from a line such as ``Response Details: b'{"ok": false}'``."""
    text = line.partition(":")[2].strip()
    with suppress(ValueError, SyntaxError):
        if text.startswith(("b'", 'b"')):
            return str(ast.literal_eval(text).decode(errors="replace"))
    return text
