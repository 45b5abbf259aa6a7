"""Compare an HTTP response with its configured expectations (pure).

:func:`verify_response` checks a finished response, and :func:`is_enough` decides whether to stop reading one early.
``values`` fill the placeholders in an expectation, such as a token from an earlier step of the check. ``search`` runs a
regular expression with a time limit.
"""

import gc
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

import msgspec

from canary.client.response import MAX_BODY_BYTES, Response
from canary.client.trace import Trace
from canary.config.json_path import equal, find
from canary.patterns.match import Match, PatternTooSlow, Search
from canary.web.charset import decode_body
from canary.web.conditions import parse_condition
from canary.web.content_coding import decompress
from canary.web.escaped_text import contains_text
from canary.web.request import HttpRequest
from canary.web.statuses import accepted_codes
from canary.web.templates import Values, fill, fill_value
from fivenines_core.model.http_urls import REDIRECTS
from fivenines_core.model.masking import MASK, SECRET_NAME, without_secrets

_MAX_SHOWN_CHARS = 80
_MAX_MASKED_CHARS = 2000
_STREAM_TYPE = re.compile(r"(?i)text/event-stream|multipart/x-mixed-replace|application/(x-ndjson|ogg)|audio/|video/")
_DOCUMENT_TYPE = re.compile(r"(?i)[^;]*[/+](html|xml|json)\s*(;|$)")
"""The content types of documents, which normally end, such as ``text/html`` or ``application/problem+json``."""


class Mismatch(Exception):
    """An unmet expectation. Each ``{}`` of ``template`` stands for one of ``parts``."""

    def __init__(self, reason: str, template: str, *parts: object) -> None:
        super().__init__(reason)
        self.reason = reason
        self._template = template
        self._parts = parts

    def detail(self, secrets: Sequence[str]) -> str:
        """Describe the mismatch without ``secrets``."""
        shown = (part.masked(secrets) if isinstance(part, Quoted) else part for part in self._parts)
        return without_secrets(self._template.format(*shown), secrets)


class SlowPattern(Mismatch):
    """An expectation that could not be decided in time."""


class Quoted(NamedTuple):
    """A value in the detail of a mismatch. It is masked before it is cut, since half a secret is not recognized."""

    value: object

    def masked(self, secrets: Sequence[str]) -> str:
        """Return the start of the value, without secrets."""
        max_items = _MAX_MASKED_CHARS // 2  # an item and its separator take at least two characters
        start = _trimmed(self.value, allowance=iter(range(max_items)))
        text = without_secrets(repr(start)[:_MAX_MASKED_CHARS], secrets, anywhere=True)
        return text if len(text) <= _MAX_SHOWN_CHARS else f"{text[:_MAX_SHOWN_CHARS]}…"


def _trimmed(value: object, allowance: Iterator[int], depth: int = _MAX_SHOWN_CHARS) -> object:
    """Return the start of a JSON value, because the whole would be slow to print.

    All levels share the iterator ``allowance``. Each item uses up one of its elements, so that its length limits the
    total number of items. Lists and objects below ``depth`` levels are left empty.
    """
    if isinstance(value, list):
        return [_trimmed(item, allowance, depth - 1) for item, _ in zip(value, allowance, strict=False) if depth]
    if isinstance(value, dict):
        return {
            key: _trimmed(value[key], allowance, depth - 1) for key, _ in zip(value, allowance, strict=False) if depth
        }
    return value


async def verify_response(
    request: HttpRequest, url: str, response: Response | Trace, values: Values, search: Search
) -> None:
    """Raise :class:`Mismatch` for the first unmet expectation.

    ``url`` is the one that responded, and ``values`` fill a step's placeholders.
    """
    status, body = response.status or 0, response.body
    if status not in accepted_codes(request.expect_status):
        expected = ", ".join(map(str, request.expect_status))
        raise Mismatch("unexpected_status", "status {}, expected {}", status, expected)
    if request.expect_url is not None and not await find_match(request.expect_url, url, values, search):
        raise Mismatch("url_mismatch", "the final URL does not match /{}/", request.expect_url)
    if request.expect_headers or request.lacks_headers:
        await _verify_headers(request, response, values, search)
    # Only a limit below the default fails a response by its size alone.
    if request.max_body_bytes < min(len(body), MAX_BODY_BYTES):
        raise Mismatch("body_too_large", "more than {} bytes", request.max_body_bytes)
    # A body that is too long to read in full still passes if its start meets the expectations.
    is_cut_short = len(body) > MAX_BODY_BYTES
    if is_cut_short and request.needs_body and await _start_suffices(request, response, values, search):
        return
    if request.needs_body:
        text = body_text(response.headers, body, request.max_body_bytes)
        await _verify_text(request, text, values, search)
        if request.expect_json or request.require:
            await _verify_json(request, json_document(text), values, search)


async def is_enough(request: HttpRequest, values: Values, response: Response, search: Search, *, is_late: bool) -> bool:
    """Return True if the rest of a body that has no declared length, and may never end, need not be awaited.

    A page that stalls half way is not healthy, so the rest is normally awaited. If nothing is expected of the body,
    reading stops early only for a stream, such as video. Otherwise it stops once the start of the body meets the
    expectations. For HTML, XML or JSON it also takes ``is_late``: the body still grows after half of the timeout.
    """
    if request.follow and response.status in REDIRECTS and "location" in response.headers:
        return True
    if response.status not in accepted_codes(request.expect_status):
        return bool(response.body)  # the probe has failed, whatever follows
    content_type = response.headers.get("content-type", "")
    if request.needs_body or request.needs_whole_body:
        may_be_endless = is_late or not _DOCUMENT_TYPE.match(content_type)
        try:
            return may_be_endless and await _start_suffices(request, response, values, search)
        except SlowPattern:
            return True  # more text would not help, and the verdict then names the pattern
    return _STREAM_TYPE.match(content_type) is not None


async def _start_suffices(request: HttpRequest, response: Response | Trace, values: Values, search: Search) -> bool:
    """Return True if the expectations of the body are met, whatever follows."""
    # With a limit below the default, the rest of the body could still make it too large.
    if request.needs_whole_body or request.max_body_bytes < MAX_BODY_BYTES:
        return False
    try:
        text = body_text(response.headers, response.body[:MAX_BODY_BYTES], MAX_BODY_BYTES)
        await _verify_text(request, text, values, search)
    except SlowPattern:
        raise
    except Mismatch:
        return False
    return True


def body_text(headers: Mapping[str, str], body: bytes, max_bytes: int) -> str:
    """Return the decoded body. Raises :class:`Mismatch` if it is too large or cannot be decoded."""
    if len(body) > max_bytes:
        raise Mismatch("body_too_large", "more than {} bytes", max_bytes)
    try:
        content = decompress(body, headers.get("content-encoding", ""), max_bytes)
    except ValueError as error:
        raise Mismatch("body_mismatch", "{}", error) from error
    if len(content) > max_bytes:
        raise Mismatch("body_too_large", "more than {} bytes once unpacked", max_bytes)
    return decode_body(content, headers.get("content-type", ""))


def json_document(text: str) -> object:
    """Parse a body. Raises :class:`Mismatch` if it is not JSON."""
    was_collecting = gc.isenabled()
    gc.disable()  # or many small lists would start several collections of the whole heap
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise Mismatch("json_mismatch", "not JSON: {}", error) from error
    finally:
        if was_collecting:
            gc.enable()


async def find_match(pattern: str, text: str, values: Values, search: Search) -> Match[str] | None:
    """Fill the pattern and search for it. Raises :class:`SlowPattern`, which quotes none of ``values``."""
    try:
        return await search(fill(pattern, values, re.escape), text)
    except PatternTooSlow as error:
        raise SlowPattern(error.reason, "{}", PatternTooSlow(pattern, text).detail) from None


async def _verify_headers(request: HttpRequest, response: Response | Trace, values: Values, search: Search) -> None:
    async def matches(name: str, pattern: str) -> bool:
        """Search the joined value of a repeated header, and each of its lines."""
        value = response.headers.get(name)
        if value is None:
            return False
        lines = (response.repeated_headers or {}).get(name, ())
        for text in (value, *lines):
            if await find_match(pattern, text, values, search):
                return True
        return False

    def shown(name: str) -> object:
        value = response.headers.get(name.lower())
        return MASK if value and SECRET_NAME.search(name) else Quoted(value)

    for name, pattern in request.expect_headers.items():
        if not await matches(name.lower(), pattern):
            raise Mismatch("header_mismatch", "{}: {}, expected /{}/", name, shown(name), pattern)
    for name, pattern in request.lacks_headers.items():
        if await matches(name.lower(), pattern):
            rule = f"not match /{pattern}/" if pattern else "be absent"
            raise Mismatch("header_mismatch", "{}: {}, which must {}", name, shown(name), rule)


async def _verify_text(request: HttpRequest, text: str, values: Values, search: Search) -> None:
    for part in request.expect_body:
        if not contains_text(text, fill(part, values)):
            raise Mismatch("body_mismatch", "no {} in {} bytes", Quoted(part), len(text.encode(errors="replace")))
    for pattern in request.expect_body_pattern or ():
        if not await find_match(pattern, text, values, search):
            raise Mismatch(
                "body_mismatch", "nothing like /{}/ in {} bytes", pattern, len(text.encode(errors="replace"))
            )
    whole = request.expect_whole_body
    if whole is not None and text.strip() != fill(whole, values).strip():
        raise Mismatch("body_mismatch", "the body is not exactly {}", Quoted(whole))
    for part in request.lacks:
        if contains_text(text, fill(part, values)):
            raise Mismatch("body_mismatch", "found {}, which must be absent", Quoted(part))
    for pattern in request.lacks_pattern:
        if await find_match(pattern, text, values, search):
            raise Mismatch("body_mismatch", "found a match of /{}/, which must be absent", pattern)


async def _verify_json(request: HttpRequest, document: object, values: Values, search: Search) -> None:
    for path, wanted in request.expect_json.items():
        actual = find(document, path)
        if not equal(actual, fill_value(wanted, values)):
            raise Mismatch("json_mismatch", "{} is {}, expected {}", path, Quoted(actual), Quoted(wanted))
    for text in request.require:
        condition = parse_condition(text)
        if not await condition.holds(document, values, partial(find_match, values=values, search=search)):
            actual = condition.actual(document)
            _, _, field_name = condition.path.rpartition(".")
            is_secret = actual and isinstance(actual, str) and SECRET_NAME.search(field_name)
            shown = MASK if is_secret else Quoted(actual)
            raise Mismatch("json_mismatch", "{} is {}, required: {}", condition.left_side, shown, text)
