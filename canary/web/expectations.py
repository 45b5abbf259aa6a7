"""Compare an HTTP response with its configured expectations (pure)."""

import re
from collections.abc import Mapping, Sequence

import msgspec

from canary.config.json_path import equal, find
from canary.web.content_coding import decode_body, decompress
from canary.web.request import MAX_BODY_BYTES, HttpRequest
from fivenines_core.model.masking import MASK, SECRET_NAME, without_secrets

_MAX_SHOWN_CHARS = 80
_MAX_MASKED_CHARS = 2000


def http_problem(
    check: HttpRequest, status: int, headers: Mapping[str, str], body: bytes, secrets: Sequence[str] = ()
) -> tuple[str, str] | None:
    """Return the reason code and detail of the first unmet expectation, or None.

    Header names must be lower case. ``secrets`` are masked in the values that the detail quotes.
    """
    if status not in check.expect_status:
        return "unexpected_status", f"status {status}, expected {', '.join(map(str, check.expect_status))}"
    for name, pattern in check.expect_headers.items():
        value = headers.get(name.lower())
        if value is None or not re.search(pattern, value):
            shown = MASK if value and SECRET_NAME.search(name) else _short(value, secrets)
            return "header_mismatch", f"{name}: {shown}, expected /{pattern}/"
    needs_body = bool(check.expect_body or check.expect_body_pattern or check.expect_json)
    if len(body) > check.max_body_bytes and (needs_body or check.max_body_bytes < MAX_BODY_BYTES):
        return "body_too_large", f"more than {check.max_body_bytes} bytes"
    if not needs_body:
        return None
    try:
        content = decompress(body, headers.get("content-encoding", ""), check.max_body_bytes)
    except ValueError as error:
        return "body_mismatch", str(error)
    if len(content) > check.max_body_bytes:
        return "body_too_large", f"more than {check.max_body_bytes} bytes once unpacked"
    return _body_problem(check, decode_body(content, headers.get("content-type", "")), len(content), secrets)


def _body_problem(check: HttpRequest, text: str, size: int, secrets: Sequence[str]) -> tuple[str, str] | None:
    for part in check.expect_body:
        if part not in text:
            return "body_mismatch", f"no {_short(part, secrets)} in {size} bytes"
    if check.expect_body_pattern and not re.search(check.expect_body_pattern, text):
        return "body_mismatch", f"nothing like /{check.expect_body_pattern}/ in {size} bytes"
    return _json_problem(check, text, secrets) if check.expect_json else None


def _json_problem(check: HttpRequest, text: str, secrets: Sequence[str]) -> tuple[str, str] | None:
    try:
        document = msgspec.json.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        return "json_mismatch", f"not JSON: {error}"
    for path, wanted in check.expect_json.items():
        actual = find(document, path)
        if not equal(actual, wanted):
            return "json_mismatch", f"{path} is {_short(actual, secrets)}, expected {_short(wanted, secrets)}"
    return None


def _short(value: object, secrets: Sequence[str]) -> str:
    text = without_secrets(repr(value)[:_MAX_MASKED_CHARS], secrets, anywhere=True)
    return text if len(text) <= _MAX_SHOWN_CHARS else f"{text[:_MAX_SHOWN_CHARS]}…"
