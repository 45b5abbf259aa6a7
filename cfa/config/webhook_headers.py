"""The headers that a user may add to a webhook's requests (pure).

No error repeats what was written, because a value is a secret, and a mistyped name may hold one.
"""

import re
from typing import Annotated

from pydantic import AfterValidator

from fivenines_core.model.input_kinds import validate_one_line
from fivenines_core.model.settings import Holds

_NAME = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")
"""A field name of RFC 9110 §5.1."""
_RESERVED = (
    "Connection",
    "Content-Encoding",
    "Content-Length",
    "Content-Type",
    "Host",
    "Idempotency-Key",
    "Transfer-Encoding",
    "X-Fivenines-Signature",
)
"""The headers without whose true values a receiver could not read, verify or deduplicate a notification."""


def has_header(headers: dict[str, str], name: str) -> bool:
    """Return whether the header is among them, in any case."""
    return name.lower() in map(str.lower, headers)


def _check_names(headers: dict[str, str]) -> dict[str, str]:
    if not all(map(_NAME.fullmatch, headers)):
        raise ValueError("a header's name has no blank, colon or line break; write it like {X-Api-Key: VALUE}")
    for name in _RESERVED:
        if has_header(headers, name):
            raise ValueError(f"fivenines decides the header {name} itself; remove it")
    return headers


# A variable that was filled from a file often ends with a line break, so the value is stripped first.
_Value = Annotated[str, AfterValidator(lambda text: validate_one_line(text.strip()))]
WebhookHeaders = Annotated[dict[str, _Value], AfterValidator(_check_names), Holds.SECRET]
