"""The settings of one HTTP request and of its expected response, in full and in shorthand (pure)."""

import json
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any, Literal, Self
from urllib.parse import quote, urlsplit

from pydantic import BaseModel, ConfigDict, Field, JsonValue, model_validator

from canary.config.checks import JsonPath, Line, Pattern
from canary.config.names import to_ascii_name
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import shorten

MAX_BODY_BYTES = 1024 * 1024
MAX_SUMMARY_CHARS = 256
"""A collector refuses a whole batch if the summary of one request is longer."""
METHODS = ("get", "post", "put", "patch", "delete")
WRITE_SUCCESS_STATUSES = (200, 201, 202, 204)
"""The statuses that count as success, by default, for methods other than GET."""
_QUERY_SAFE = "/%:@!$&'()*+,;=-._~?"


@dataclass(frozen=True, slots=True)
class UrlTarget:
    """The host, port, scheme and request path of a URL."""

    host: str
    port: int
    tls: bool
    path: str


@lru_cache(maxsize=1024)
def parse_target(url: str) -> UrlTarget:
    """Split an already validated URL into its parts."""
    parts = urlsplit(url)
    tls = parts.scheme == "https"
    path = quote(parts.path or "/", safe="/%:@!$&'()*+,;=-._~")
    query = f"?{quote(parts.query, safe=_QUERY_SAFE)}" if parts.query else ""
    return UrlTarget(to_ascii_name(parts.hostname or ""), parts.port or (443 if tls else 80), tls, path + query)


@lru_cache(maxsize=4096)
def _summarize_request(method: str, url: str) -> str:
    start = urlsplit(url)._replace(query="", fragment="").geturl()[: MAX_SUMMARY_CHARS + 200]  # ample for any token
    return shorten(f"{method} {without_secrets(start)}", MAX_SUMMARY_CHARS)


class HttpRequest(BaseModel):
    """One HTTP request, and what its response must be."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    url: Line = Field(description="The http:// or https:// URL to request, including its path and query.")
    method: Literal["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] = "GET"
    headers: dict[Line, Line] = Field({}, max_length=50)
    header_files: dict[Line, Path] = Field(
        {}, max_length=50, description="Maps a request header to the file that holds its secret value."
    )
    token_file: Path | None = Field(None, description="The file with a bearer token to send with the request.")
    username: Line | None = Field(
        None, description="The user name for HTTP basic authentication. Requires password_file."
    )
    password_file: Path | None = None
    body: str | None = Field(None, max_length=65536)
    ca_file: Path | None = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    expect_status: tuple[int, ...] = Field(
        (200,), min_length=1, description="The HTTP status codes that count as success."
    )
    expect_headers: dict[Line, Pattern] = Field(
        {}, description="Maps a response header to a regular expression that its value must match."
    )
    expect_json: dict[JsonPath, JsonValue] = Field(
        {},
        description="Maps a dotted path in the JSON response to the value expected there, for example "
        "{'db.nodes[0].state': ok}.",
    )
    expect_body: tuple[str, ...] = Field((), description="Strings that the response body must contain.")
    expect_body_pattern: Pattern | None = Field(
        None, description="A regular expression that the response body must match."
    )
    max_body_bytes: int = Field(MAX_BODY_BYTES, ge=0, le=MAX_BODY_BYTES)
    excerpt: bool = Field(
        True,
        description="If true, a failure carries the start of the response's body and a few of its headers, without "
        "secrets.",
    )

    @property
    def may_write(self) -> bool:
        """True for every method but GET."""
        return self.method != "GET"

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the URL."""
        target = parse_target(self.url)
        return target.host, target.port

    @property
    def request_summary(self) -> str:
        """The method and URL, without the query string and tokens, which may be secret."""
        return _summarize_request(self.method, self.url)

    @model_validator(mode="after")
    def _check_url(self) -> Self:
        parts = urlsplit(self.url)
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
            raise ValueError(f"url must be http://HOST… or https://HOST…, not {self.url}")
        if parts.username or parts.password:
            raise ValueError("no user name in the url: use username and password_file")
        to_ascii_name(parts.hostname)
        return self

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        if (self.username is None) != (self.password_file is None):
            raise ValueError("username and password_file belong together")
        names = [*{name.lower() for name in self.headers}, *map(str.lower, self.header_files)]
        names += ["authorization" for file in (self.token_file, self.password_file) if file]
        if twice := next((name for name in names if names.count(name) > 1), None):
            raise ValueError(
                f"the header {twice} is set twice; keep one of headers, header_files, token_file, username"
            )
        return self


def expand_request(written: dict[str, Any]) -> dict[str, Any]:
    """Expand the shorthand of a request, such as ``{post: URL, json: …, expect: 201}``, into its settings."""
    settings = dict(written)
    url_keys = [key for key in ("url", *METHODS) if key in settings]
    if len(url_keys) != 1:
        raise ValueError("a check names one URL: https://HOST/PATH, {post: URL, json: …} or {url: URL, every: 10s}")
    method = "get" if url_keys[0] == "url" else url_keys[0]
    derived = {"url": settings.pop(url_keys[0]), "method": method.upper()}
    if method != "get":
        derived["expect_status"] = WRITE_SUCCESS_STATUSES
    if "json" in settings:
        settings |= _json_request(settings.pop("json"), settings.get("headers", {}))
    if "expect" in settings:
        derived |= _expand_expect(settings.pop("expect"))
    return derived | settings


def _json_request(body: Any, headers: Any) -> dict[str, Any]:
    if isinstance(headers, dict) and "content-type" not in map(str.lower, headers):
        headers = {"Content-Type": "application/json"} | headers
    return {"body": json.dumps(body), "headers": headers}


def _expand_expect(expect: Any) -> dict[str, Any]:
    """Convert the shorthand ``expect`` to the matching ``expect_*`` setting, by its value."""
    if isinstance(expect, dict):
        return {"expect_json": expect}
    values = expect if isinstance(expect, list) else [expect]
    return {"expect_status" if all(isinstance(value, int) for value in values) else "expect_body": values}
