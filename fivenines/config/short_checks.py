"""Expand the shorthand checks of the ``services`` section into full entries of ``canary.checks``.

A check is a probe that is repeated at an interval. For example, ``tcp://db:5432`` becomes ``{kind: tcp, host: db, port:
5432}``. The class :class:`Asked` describes the shorthand in the JSON Schema.
"""

from typing import Any

from pydantic import BaseModel, ConfigDict, Field, JsonValue

from canary.kinds.registry import KINDS, expand_shorthand
from fivenines.config.durations import parse_seconds

UNNAMED = "unnamed"
"""Placeholder name of a check; it is replaced by one derived from the service's name and the URL's path."""

TARGET_KEYS = ("url", *(key for kind in KINDS.values() for key in kind.keys))
"""The keys that say what a check probes."""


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
    return check if "kind" in check else expand_shorthand(check)
