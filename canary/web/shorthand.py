"""Expand the shorthand of an HTTP request, such as ``{post: URL, json: …, expect: 201}``, into its settings (pure)."""

import json
import re
from typing import Any

from canary.web.statuses import is_status_range
from canary.web.templates import PLACEHOLDER

METHODS = ("get", "head", "options", "post", "put", "patch", "delete")
WRITE_SUCCESS_STATUSES = (200, 201, 202, 204)
"""The statuses that count as success, by default, for methods other than GET and HEAD."""

_STANDARD_STATUS = re.compile(r"20[0-8]|30[0-8]|4[0-2][0-9]|431|451|50[0-9]|51[01]")
_COMPARISON = re.compile(r"\s*(?:[<>]=?|[=!]=)\s*-?\d+(?:\.\d+)?\s*")
"""A text such as ``< 2.5``, which was probably meant for ``require``."""
_JSON_START = re.compile(r"""\s*(?:\[\s*)?\{\s*["'“”„‘«]""")
"""The start of a text that was meant to be JSON: ``{"`` or ``[{"``, with any kind of quote."""


def expand_request(written: dict[str, Any]) -> dict[str, Any]:
    """Return the settings of a request. Full settings pass unchanged. Raises ``ValueError`` with the remedy."""
    settings = dict(written)
    url_keys = [key for key in ("url", *METHODS) if key in settings]
    if len(url_keys) != 1:
        raise ValueError("a check names one URL: https://HOST/PATH, {post: URL, json: …} or {url: URL, every: 10s}")
    method = "get" if url_keys[0] == "url" else url_keys[0]
    derived = {"url": settings.pop(url_keys[0]), "method": method.upper()}
    if method not in ("get", "head"):
        derived["expect_status"] = WRITE_SUCCESS_STATUSES
    if str(settings.get("method", method)).lower() not in METHODS:
        derived["expect_status"] = (*WRITE_SUCCESS_STATUSES, 207)  # WebDAV's Multi-Status
    if "status" in settings:
        _set_status(settings, settings.pop("status"))
    if "json" in settings:
        _expand_json(settings, settings.pop("json"))
    if "expect" in settings:
        _expand_expect(settings, settings.pop("expect"))
    return derived | settings


def is_quoted_status(value: object) -> bool:
    """Return True for a text such as ``"200"``, which ``expect`` reads as a status unless the check names another."""
    return isinstance(value, str) and _STANDARD_STATUS.fullmatch(value.strip()) is not None


def _set_status(settings: dict[str, Any], status: Any) -> None:
    if settings.setdefault("expect_status", status) != status:
        raise ValueError("the status is set twice; keep one, and list all that are right: status: [200, 204]")


def _expand_json(settings: dict[str, Any], document: Any) -> None:
    if other := next((key for key in ("body", "form") if settings.get(key) is not None), None):
        raise ValueError(f"a request has one body; keep json or {other}")
    headers = settings.get("headers", {})
    if isinstance(headers, dict) and "content-type" not in (str(name).lower() for name in headers):
        settings["headers"] = {"Content-Type": "application/json"} | headers
    try:
        settings["body"] = document if isinstance(document, str) and _is_json_text(document) else json.dumps(document)
    except TypeError as error:
        raise ValueError("json holds a value that JSON does not have, such as a date; put it in quotes") from error


def _is_json_text(text: str) -> bool:
    """Return True if the text is a JSON object or list already. Raises ``ValueError`` if it only looks like one."""
    try:
        return isinstance(json.loads(PLACEHOLDER.sub("0", text)), dict | list)
    except (ValueError, RecursionError) as error:
        if _JSON_START.match(text):
            raise ValueError(f"json is not valid JSON ({error}); write it as YAML: json: {{item: canary}}") from error
        return False


def _expand_expect(settings: dict[str, Any], expect: Any) -> None:
    """Add ``expect`` to the ``expect_*`` settings that its values stand for."""
    if isinstance(expect, dict):
        _expand_json_values(settings, expect)
        return
    values = expect if isinstance(expect, list) else [expect]
    if not values or any(type(value) not in (int, str) for value in values):
        example = json.dumps(expect) if isinstance(expect, bool | float) else "ok"
        raise ValueError(
            f'expect takes a status (200), a text of the body in quotes ("{example}") or JSON values ({{up: {example}}})'
        )
    statuses = [value for value in values if isinstance(value, int)]
    # A number is always a status. If the check does not set its status separately, some texts are statuses too. A range
    # such as "2xx" is one. So is "200", except beside an ordinary text: in ["200", "ok"], both are texts of the body.
    if "expect_status" not in settings:
        statuses = [value for value in values if isinstance(value, int) or is_status_range(value)]
        if all(value in statuses or is_quoted_status(value) for value in values):
            statuses = values
    if statuses:
        _set_status(settings, statuses)
    if texts := [value for value in values if value not in statuses]:
        others = settings.get("expect_body", [])
        settings["expect_body"] = [*texts, *(others if isinstance(others, list | tuple) else [others])]


def _expand_json_values(settings: dict[str, Any], expect: dict[str, Any]) -> None:
    for path, value in expect.items():
        if isinstance(value, str) and _COMPARISON.fullmatch(value):
            raise ValueError(
                f'expect compares {path} with the text "{value}"; for a comparison write require: "{path} '
                f'{value.strip()}", and for that text write expect_json in place of expect'
            )
    others = settings.get("expect_json", {})
    # An ``expect_json`` that is not a mapping stays as it is, so that validation reports it.
    settings["expect_json"] = expect | others if isinstance(others, dict) else others
