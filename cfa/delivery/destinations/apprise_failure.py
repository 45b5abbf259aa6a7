"""Work out from an Apprise plugin's log why it failed, because it returns only true or false (pure)."""

import ast
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress

from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.refusal import describe, refusal

_STATUS = re.compile(r"error=(\d{3})")
"""ntfy's five-digit codes begin with the HTTP status."""
_RETRY_AFTER = re.compile(r'"retry_after":\s*(\d+(?:\.\d+)?)')
"""Discord and Telegram state the delay in the body."""
_NETWORK_ERROR = re.compile(r"certificate verify failed[\w :,-]*|(?<=\] )[A-Z][\w ]+|\w+ timed out|Connection aborted")


def logged_status(warnings: Sequence[str]) -> int | None:
    """Return the HTTP status that a plugin's warnings name."""
    match = _STATUS.search("\n".join(warnings))
    return int(match[1]) if match else None


def failure_from_log(service: str, warnings: Sequence[str], details: Sequence[str], url: str) -> DeliveryFailed:
    """Return the failure that a plugin's warnings and debug lines describe, without any part of the secret URL."""
    response = next((_response_text(line) for line in details if line.startswith("Response Details")), "")
    if status := logged_status(warnings):
        delay = _RETRY_AFTER.search(response)
        return refusal(status, describe(response, url), float(delay[1]) if delay else 0.0, service=service)
    for line in details:
        if line.startswith("Socket Exception") and (error := _NETWORK_ERROR.search(line)):
            return DeliveryFailed(f"{service}: {describe(error[0].strip(), url)}")
    first_warning = warnings[0] if warnings else ""
    cause = describe(f"{first_warning} {response}".strip(), url)
    return DeliveryFailed(f"{service}: {cause or 'not delivered'}")


def combined(failures: Mapping[int, DeliveryFailed], left: Mapping[str, tuple[str, ...]], count: int) -> DeliveryFailed:
    """Return one failure for those of several receivers, which are given by their position among ``count``.

    ``left`` has the receivers that each notification has not reached.
    """
    reasons = (
        f"{each} (receiver {number} of {count})" if count > 1 else str(each) for number, each in failures.items()
    )
    failure = DeliveryFailed(
        "; ".join(reasons),
        wait_seconds=min(each.wait_seconds for each in failures.values()),
        permanent=any(each.permanent for each in failures.values()),
    )
    failure.accepted = frozenset(key for key, names in left.items() if not names)
    # A notification that has reached no receiver is simply sent to all again.
    failure.left = {key: names for key, names in left.items() if 0 < len(names) < count}
    return failure


def _response_text(line: str) -> str:
    """Return the body from a line such as ``Response Details: b'{"ok": false}'``."""
    text = line.partition(":")[2].strip()
    with suppress(ValueError, SyntaxError):
        if text.startswith(("b'", 'b"')):
            return str(ast.literal_eval(text).decode(errors="replace"))
    return text
