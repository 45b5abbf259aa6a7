"""Take a value from a step's response for later steps: from JSON, a header, a cookie or by a pattern (pure)."""

import html
import re
from collections.abc import Mapping
from typing import Annotated, Any, Self
from urllib.parse import unquote

from pydantic import BeforeValidator, Field, model_validator

from canary.config.checks import HeaderName, JsonPath, Pattern
from canary.config.json_path import MISSING, find
from canary.patterns.match import Match, Search
from canary.web.expectations import Mismatch, body_text, find_match, json_document
from canary.web.templates import NO_VALUES
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Frozen

MAX_VALUE_CHARS = 16 * 1024

_CHARACTER_REFERENCE = re.compile(r"&#?\w+;")


class Source(Frozen):
    """The place of a value in a response."""

    path: JsonPath | None = Field(None, description="A path in the JSON response, such as items[0].id.")
    header: HeaderName | None = Field(None, description="The name of a response header.")
    cookie: Line | None = Field(None, description="The name of a cookie that this or an earlier step received.")
    pattern: Pattern | None = Field(
        None,
        description="A regular expression whose first group is kept. It is searched in the body, or in the value "
        "that path, header or cookie names.",
    )

    @property
    def reads_body(self) -> bool:
        """True if the value is in the body."""
        return self.header is None and self.cookie is None

    @property
    def description(self) -> str:
        """The place, for messages."""
        if self.header:
            place = f"the header {self.header}"
        elif self.cookie:
            place = f"the cookie {self.cookie}"
        else:
            place = f"{self.path} in the JSON" if self.path else "the body"
        return f"a match of /{self.pattern}/ in {place}" if self.pattern else place

    @model_validator(mode="after")
    def _require_one_place(self) -> Self:
        places = [place for place in (self.path, self.header, self.cookie) if place]
        if len(places) > 1 or not (places or self.pattern):
            raise ValueError("write a JSON path, {header: NAME}, {cookie: NAME} or {pattern: 'id=(\\d+)'}")
        return self


def _expand_source(value: Any) -> Any:
    return {"path": value} if isinstance(value, str) else value


KeptSource = Annotated[Source, BeforeValidator(_expand_source, json_schema_input_type=str | Source)]


async def extract(
    name: str,
    source: Source,
    headers: Mapping[str, str],
    body: bytes,
    cookies: Mapping[str, str],
    *,
    max_bytes: int,
    search: Search,
) -> object:
    """Return the value to keep as ``name``. Raises ``Mismatch`` if the response has none.

    An empty value counts as none: it would turn ``DELETE /carts/{{id}}`` into a request for all carts.
    """
    value: object
    if source.header:
        value = headers.get(source.header, "")
    elif source.cookie:
        value = unquote(cookies.get(source.cookie, "").strip('"'))
    else:
        value = body_text(headers, body, max_bytes)
    if source.path:
        value = find(json_document(str(value)), source.path)
    if source.pattern:
        is_markup = source.reads_body and re.search("html|xml", headers.get("content-type", "")) is not None
        match = await find_match(source.pattern, value if isinstance(value, str) else "", NO_VALUES, search)
        value = _first_group(match, is_markup=is_markup) if match else ""
    if value is MISSING or value in (None, ""):
        raise Mismatch("value_missing", "{} should come from {}, which is missing or empty", name, source.description)
    if len(str(value)) > MAX_VALUE_CHARS:
        raise Mismatch("value_missing", "{} has more than {} characters", name, MAX_VALUE_CHARS)
    return value


def _first_group(match: Match[str], *, is_markup: bool) -> str:
    """Return the first group that matched, or the whole match if the pattern has no groups.

    In HTML and XML, a reference such as ``&amp;`` is read as a browser would.
    """
    value = match.whole
    if match.groups:
        value = next((group for group in match.groups if group is not None), "")
    return _CHARACTER_REFERENCE.sub(lambda reference: html.unescape(reference[0]), value) if is_markup else value
