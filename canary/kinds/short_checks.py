"""Expand the shorthand checks of the ``services`` section into full entries of ``canary.checks`` (shell).

For example, ``tcp://db:5432`` becomes ``{kind: tcp, host: db, port: 5432}``. The class :class:`ShortCheck` describes
the shorthand in the JSON Schema.
"""

import re
from typing import Annotated, Any

from pydantic import BaseModel, ConfigDict, Field, JsonValue

from canary.config.checks import Check
from canary.kinds.registry import KINDS, AnyCheck, expand_shorthand
from fivenines_core.io.quantities import parse_seconds
from fivenines_core.model.input_kinds import Duration
from fivenines_core.model.settings import Holds, Inherited, NeededBy, Public, Unset, fields_with

UNNAMED = "unnamed"
"""Placeholder name of a check; it is replaced by one derived from the service's name and the URL's path."""

TARGET_KEYS = ("url", *(key for kind in KINDS.values() for key in kind.keys))
"""The keys that say what a check probes."""
CHECK_KEYS = (*TARGET_KEYS, "kind")
"""With one of these keys, a service is itself a check."""
_LOOKS_NUMERIC = re.compile(r"(?i)[\d\s.+_e-]*|\s*[+-]?(inf(inity)?|nan)\s*")
"""Text that pydantic might read as a number, such as ``-5``, ``1e9``, ``1_000``, ``inf`` or ``nan``."""


class ShortCheck(BaseModel):
    """A check in shorthand. Any canary.checks setting for its kind may be added."""

    model_config = ConfigDict(extra="allow", defer_build=True)

    url: str | None = Field(
        None, description=f"The target to check: {', '.join(kind.example for kind in KINDS.values() if kind.schemes)}."
    )
    get: str | None = Field(
        None,
        description="The URL to request with GET. For a different method, use its name as the key, such as post.",
    )
    head: str | None = None
    post: str | None = None
    put: str | None = None
    patch: str | None = None
    delete: str | None = None
    status: JsonValue = Field(
        None, description='The HTTP statuses that count as success, such as [2xx, 401] or "< 400".'
    )
    json_body: Annotated[JsonValue, Holds.FIELDS, Unset.STAYS] = Field(
        None, alias="json", description="The request's body, which is sent as JSON."
    )
    expect: Annotated[JsonValue, Holds.EXPECTATION, Unset.STAYS] = Field(
        None,
        description="The expected status, text that the body must contain, or JSON paths with their expected "
        "values. For a dns:// check, the expected records.",
    )
    every: Annotated[str | float | None, Duration.SECONDS, Holds.PUBLIC, NeededBy.INVENTORY] = Field(
        None, description="The interval between probes, such as 10s. Defaults to the service's setting."
    )
    within: Annotated[str | float | None, Duration.TIMEOUT, Holds.PUBLIC, NeededBy.INVENTORY] = Field(
        None, description="The timeout, after which the check fails. Defaults to the service's setting."
    )
    name: Annotated[Public | None, NeededBy.INVENTORY] = Field(
        None, description="The name of the check. By default, it is derived from the service's name and the URL's path."
    )


WrittenCheck = ShortCheck | AnyCheck


def expand_check(value: Any) -> dict[str, Any]:
    """Expand a URL or shorthand check into an entry of ``canary.checks``; raise ``ValueError`` if it is invalid."""
    if not isinstance(value, dict):
        value = {"url": value}
    check: dict[str, Any] = {"name": UNNAMED, **value}
    for shorthand, setting in (("every", "cadence_seconds"), ("within", "deadline_seconds")):
        if shorthand in check:
            check[setting] = _seconds_or_text(check.pop(shorthand))
    return check if "kind" in check else expand_shorthand(check)


def inheritable_settings(check: Check) -> set[str]:
    """Return the names of the settings that the check takes from its service or from ``defaults``."""
    names = {name for name in fields_with(type(check), Inherited.IF_EMPTY) if not getattr(check, name)}
    names |= set(fields_with(type(check), Inherited.IF_NOT_WRITTEN)) - check.model_fields_set
    if "proxy" in names:
        names.add("proxy_password_file")
    if getattr(check, "expects_redirect", False):  # it could never pass if it followed
        names.discard("follow")
    return names


def _seconds_or_text(value: Any) -> Any:
    """Return the seconds of a duration, or the text itself if it is no duration, such as ``soon``.

    The check's validation then refuses that text, with an error that names the key and its line. An invalid duration
    that looks like a number raises ``ValueError`` here instead, because that validation might accept it.
    """
    try:
        return parse_seconds(value)
    except ValueError:
        if isinstance(value, str) and not _LOOKS_NUMERIC.fullmatch(value):
            return value
        raise
