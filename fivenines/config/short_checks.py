"""Expand the shorthand checks of the ``services`` section into full entries of ``canary.checks`` (pure).

A check is a probe that is repeated at an interval. For example, ``tcp://db:5432`` becomes ``{kind: tcp, host: db, port:
5432}``. The class :class:`Asked` describes the shorthand in the JSON Schema.
"""

import json
from typing import Any
from urllib.parse import urlsplit

from pydantic import BaseModel, ConfigDict, Field, JsonValue

from fivenines.config.durations import parse_seconds

METHODS = ("get", "post", "put", "patch", "delete")
WRITE_SUCCESS_STATUSES = (200, 201, 202, 204)
"""The statuses that count as success, by default, for methods other than GET."""
UNNAMED = "unnamed"
"""Placeholder name of a check; it is replaced by one derived from the service's name and the URL's path."""


class Asked(BaseModel):
    """A check in shorthand. Any canary.checks setting for its kind may be added."""

    model_config = ConfigDict(extra="allow")

    url: str | None = Field(
        None, description="The target to check: an http:// or https:// URL, tcp://HOST:PORT, tls://HOST or dns://NAME."
    )
    get: str | None = Field(
        None,
        description="The URL to request with GET. For a different method, use post, put, patch or delete as the key.",
    )
    post: str | None = None
    put: str | None = None
    patch: str | None = None
    delete: str | None = None
    json_body: JsonValue = Field(None, alias="json", description="The request's body, which is sent as JSON.")
    expect: JsonValue = Field(
        None,
        description="The expected status, text that the body must contain, or JSON paths with their expected "
        "values. For a dns:// check, the expected records.",
    )
    every: str | float | None = Field(
        None, description="The interval between probes, such as 10s. Defaults to the service's setting."
    )
    within: str | float | None = Field(
        None, description="The timeout, after which the check fails. Defaults to the service's setting."
    )
    name: str | None = Field(
        None, description="The name of the check. By default, it is derived from the service's name and the URL's path."
    )


def expand_check(value: Any) -> dict[str, Any]:
    """Expand a URL or shorthand check into an entry of ``canary.checks``; raise ``ValueError`` if it is invalid."""
    if not isinstance(value, dict):
        value = {"url": value}
    check: dict[str, Any] = {"name": UNNAMED, **value}
    for shorthand, setting in (("every", "cadence_seconds"), ("within", "deadline_seconds")):
        if shorthand in check:
            check[setting] = parse_seconds(check.pop(shorthand))
    if "kind" in check:
        return check
    url_keys = [key for key in ("url", *METHODS) if key in check]
    if len(url_keys) != 1:
        raise ValueError("a check names one URL: https://HOST/PATH, {post: URL, json: …} or {url: URL, every: 10s}")
    derived = _check_from_url(check.pop(url_keys[0]), "get" if url_keys[0] == "url" else url_keys[0])
    if "json" in check:
        check |= _json_request(derived["kind"], check.pop("json"), check.get("headers", {}))
    if "expect" in check:
        derived |= _expand_expect(derived["kind"], check.pop("expect"))
    return derived | check


def _check_from_url(url: Any, method: str) -> dict[str, Any]:
    parts = urlsplit(str(url))
    match parts.scheme:
        case "http" | "https":
            return {"kind": "http", "url": url, "method": method.upper()} | (
                {} if method == "get" else {"expect_status": WRITE_SUCCESS_STATUSES}
            )
        case "tcp" if parts.hostname and parts.port:
            return {"kind": "tcp", "host": parts.hostname, "port": parts.port}
        case "tls" if parts.hostname:
            return {"kind": "tls", "host": parts.hostname, "port": parts.port or 443}
        case "dns" if parts.netloc and parts.path in ("", "/"):
            return {"kind": "dns", "query": parts.netloc}
    raise ValueError(f"{url!r} cannot be checked; write https://HOST/PATH, tcp://HOST:PORT, tls://HOST or dns://NAME")


def _json_request(kind: str, body: Any, headers: Any) -> dict[str, Any]:
    if kind != "http":
        raise ValueError("json is the body of an HTTP request; what is sent over tcp:// is called send")
    if isinstance(headers, dict) and "content-type" not in map(str.lower, headers):
        headers = {"Content-Type": "application/json"} | headers
    return {"body": json.dumps(body), "headers": headers}


def _expand_expect(kind: str, expect: Any) -> dict[str, Any]:
    """Convert the shorthand ``expect`` to the matching ``expect_*`` setting, by the check's kind and the value."""
    values = expect if isinstance(expect, list) else [expect]
    if kind == "dns":
        return {"expect_answers": values}
    if kind != "http":
        return {"expect": expect}
    if isinstance(expect, dict):
        return {"expect_json": expect}
    return {"expect_status" if all(isinstance(value, int) for value in values) else "expect_body": values}
