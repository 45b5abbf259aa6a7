"""The settings of one HTTP request and of its expected response (pure)."""

import re
from typing import Annotated, Any, Self

from pydantic import AfterValidator, BeforeValidator, Field, JsonValue, model_validator

from canary.client.response import MAX_BODY_BYTES
from canary.config.checks import HeaderName, JsonPath, Pattern
from canary.config.connection import ConnectionSettings
from canary.web.conditions import Condition, ConditionText, impossible_left_side, parse_condition
from canary.web.login_settings import LoginSettings
from canary.web.statuses import Statuses, accepted_codes
from canary.web.templates import as_text
from fivenines_core.model.http_urls import HttpUrl, parse_target, summarize_request
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Holds, Inherited, Unset

DEFAULT_REDIRECTS = 20
"""The limit of ``follow: true``, which is that of browsers."""
MAX_REDIRECTS = 50

_SAFE_METHODS = ("GET", "HEAD", "OPTIONS", "PRI", "PROPFIND", "QUERY", "REPORT", "SEARCH", "TRACE")
"""The methods that only read, according to IANA's HTTP Method Registry."""
_SWITCHES = dict.fromkeys(("true", "yes", "on"), True) | dict.fromkeys(("false", "no", "off"), False)
_LOOKS_AT_THE_END = re.compile(r"\$|\\Z|\(\?!")
"""A pattern with one of these may match the start of a body but not the whole."""


def _as_list(value: Any) -> Any:
    return value if isinstance(value, list | tuple) else [value]


def _validate_follow(value: Any) -> Any:
    if isinstance(value, str):
        value = int(value) if value.isdecimal() else _SWITCHES.get(value.lower(), value)
    if not isinstance(value, int) or not 0 <= value <= MAX_REDIRECTS:
        raise ValueError(f"write true, false or the maximum number of redirects, up to {MAX_REDIRECTS}")
    return value


def _normalize_method(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_-]{0,63}", text):
        raise ValueError(f"write one method such as GET, POST or PROPFIND, not {text!r}")
    return text.upper()


def _as_form_values(value: Any) -> Any:
    values = _as_list(value)
    if not all(isinstance(item, str | int | float | None) for item in values):
        raise ValueError("a form's field holds a text or a list of texts; for nested values, use json")
    return ["" if item is None else as_text(item) for item in values]


Follow = Annotated[bool | int, BeforeValidator(_validate_follow)]
_OneOrMore = BeforeValidator(_as_list, json_schema_input_type=str | list[str])
_FormValues = Annotated[tuple[str, ...], BeforeValidator(_as_form_values, json_schema_input_type=str | list[str])]


class ClientSettings(LoginSettings, ConnectionSettings):
    """The settings that a request has, and that a journey passes to its steps."""

    follow: Annotated[Follow | None, Inherited.IF_NOT_WRITTEN] = Field(
        None,
        description=f"Follow redirects: true for up to {DEFAULT_REDIRECTS}, or the maximum number. Off unless set.",
    )
    excerpt: Annotated[bool, Inherited.IF_NOT_WRITTEN] = Field(
        True,
        description="If true, a failure carries the start of the response's body and a few of its headers, without "
        "secrets.",
    )

    @property
    def max_redirects(self) -> int:
        """The number of redirects to follow at most."""
        return DEFAULT_REDIRECTS if self.follow is True else self.follow or 0


class HttpRequest(ClientSettings):
    """One HTTP request, and what its response must be."""

    url: HttpUrl = Field(description="The http:// or https:// URL to request, including its path and query.")
    method: Annotated[str, AfterValidator(_normalize_method)] = Field(
        "GET", description="Any HTTP method, such as GET, POST or PROPFIND."
    )
    body: Annotated[str | None, Holds.BODY, Unset.STAYS] = Field(None, max_length=65536)
    form: Annotated[dict[str, _FormValues] | None, Holds.FIELDS] = Field(
        None, max_length=100, repr=False, description="The fields of a form, which are sent as the request's body."
    )
    expect_status: Annotated[Statuses, Holds.EXPECTATION] = Field(
        (200,), description='The statuses that count as success: 200, 2xx, 200-299, "< 400", any, or a list of these.'
    )
    expect_url: Annotated[Pattern | None, Holds.EXPECTATION] = Field(
        None, description="A regular expression that the final URL, after any redirects, must match."
    )
    expect_headers: Annotated[dict[Line, Pattern], Holds.EXPECTATION, Unset.STAYS] = Field(
        {}, description="Maps a response header to a regular expression that its value must match."
    )
    lacks_headers: Annotated[dict[HeaderName, Pattern], Holds.EXPECTATION] = Field(
        {},
        description="Maps a response header to a regular expression that its value must not match. With an empty "
        "one, the header must be absent.",
    )
    expect_json: Annotated[dict[JsonPath, JsonValue], Holds.EXPECTATION, Unset.STAYS] = Field(
        {},
        description="Maps a dotted path in the JSON response to the value expected there, for example "
        "{'db.nodes[0].state': ok}.",
    )
    require: Annotated[tuple[ConditionText, ...], _OneOrMore, Holds.EXPECTATION] = Field(
        (),
        max_length=100,
        description="Conditions on the JSON response, such as db.lag < 2.5, len(nodes) >= 3 or has(version).",
    )
    expect_body: Annotated[tuple[str, ...], _OneOrMore, Holds.EXPECTATION, Unset.STAYS] = Field(
        (), description="Strings that the response body must contain."
    )
    expect_whole_body: Annotated[str | None, Holds.EXPECTATION] = Field(
        None, description="The text that the response body must equal, apart from white space around it."
    )
    expect_body_pattern: Annotated[tuple[Pattern, ...], _OneOrMore, Holds.EXPECTATION, Unset.STAYS] | None = Field(
        None, description="Regular expressions that the response body must match."
    )
    lacks: Annotated[tuple[Annotated[str, Field(min_length=1)], ...], _OneOrMore, Holds.EXPECTATION] = Field(
        (), description="Strings that the response body must not contain."
    )
    lacks_pattern: Annotated[tuple[Pattern, ...], _OneOrMore, Holds.EXPECTATION] = Field(
        (), description="Regular expressions that the response body must not match."
    )
    max_body_bytes: int = Field(MAX_BODY_BYTES, ge=0, le=MAX_BODY_BYTES)

    @property
    def may_write(self) -> bool:
        """True unless the method is known to be safe."""
        return self.method not in _SAFE_METHODS

    @property
    def expects_redirect(self) -> bool:
        """True if only a redirect counts as success. Such a request must not inherit ``follow``, or it would fail."""
        return all(300 <= code < 400 for code in accepted_codes(self.expect_status))

    @property
    def needs_whole_body(self) -> bool:
        """True if an expectation cannot be decided by the start of the body."""
        if self.expect_json or self.require or self.lacks or self.lacks_pattern or self.expect_whole_body is not None:
            return True
        return any(map(_LOOKS_AT_THE_END.search, self.expect_body_pattern or ()))

    @property
    def needs_body(self) -> bool:
        """True if anything is expected of the body."""
        texts = self.expect_body or self.expect_body_pattern or self.lacks or self.lacks_pattern
        return bool(texts or self.expect_json or self.require) or self.expect_whole_body is not None

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the URL."""
        target = parse_target(self.url)
        return target.host, target.port

    @property
    def request_summary(self) -> str:
        """The method and URL, without the query string and tokens, which may be secret."""
        return summarize_request(self.method, self.url)

    @model_validator(mode="after")
    def _check_bodies(self) -> Self:
        if self.form is not None and self.body is not None:
            raise ValueError("a request has one body; keep form or body")
        if self.form is not None and self.method in ("GET", "HEAD"):
            raise ValueError(f"{self.method} sends no form; write post: URL, or put the fields into the URL's query")
        if self.method == "HEAD" and self.needs_body:
            raise ValueError("the response to HEAD has no body to examine; write get: URL")
        return self

    @model_validator(mode="after")
    def _check_can_match(self) -> Self:
        texts = [*self.expect_body, (self.expect_whole_body or "").strip()]
        if accepted_codes(self.expect_status) <= {204, 304} and (any(texts) or self.expect_json or self.require):
            raise ValueError("a response with this status has no body, so it can never match; expect only one of them")
        if self.follow and accepted_codes(self.expect_status) <= {301, 302, 303, 307, 308}:
            raise ValueError("a redirect is followed, so its status can never match; remove follow, or the status")
        if any(part in text for part in self.lacks for text in texts):
            raise ValueError("a text in lacks is part of an expected text, so they can never match; change one")
        absent_headers = {name for name, pattern in self.lacks_headers.items() if not pattern}
        if any(name.lower() in absent_headers for name in self.expect_headers):
            raise ValueError("a header in expect_headers is also in lacks_headers, so they can never match; keep one")
        values = (Condition(path, "==", wanted) for path, wanted in self.expect_json.items())
        if left_side := impossible_left_side([*values, *map(parse_condition, self.require)]):
            raise ValueError(
                f"{left_side} can never match: no value meets all that is required of it; correct the limits, or for a "
                f"choice write {left_side} in [a, b]"
            )
        return self
