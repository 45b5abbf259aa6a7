"""The settings of a journey's step, and the rules that hold between steps (pure)."""

import json
import re
from collections.abc import Sequence
from typing import Annotated, Any, Self
from urllib.parse import urljoin, urlsplit

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    JsonValue,
    SerializationInfo,
    SerializerFunctionWrapHandler,
    model_serializer,
    model_validator,
)

from canary.web.keep import KeptSource
from canary.web.login_settings import LOGIN_SETTINGS
from canary.web.request import ClientSettings, HttpRequest
from canary.web.shorthand import expand_request
from canary.web.templates import NAME, PLACEHOLDER
from fivenines_core.model.http_urls import validate_url
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Holds, Unset

MAX_STEPS = 20
UUID = "uuid"
"""The placeholder that every run fills with a new random id."""

_PATH_IN_PLACEHOLDER = re.compile(rf"\{{\{{ *({NAME})[.\[]")
"""The start of a mistaken placeholder, such as ``{{cart.id}}`` or ``{{items[0]}}``."""
_TEMPLATED = {"url", "headers", "body", "form", "require", "token", "username", "password"} | {
    name for name in HttpRequest.model_fields if name.startswith(("expect_", "lacks"))
}
_SETTING_GROUPS = (LOGIN_SETTINGS, ("proxy", "proxy_password_file"), ("certificate_file", "key_file"))
"""A step that writes one setting of a group takes none of that group from its journey."""


def _validate_step_url(url: str) -> str:
    if url.startswith("/") or PLACEHOLDER.match(url):
        return url
    _, _, after_scheme = url.partition("://")
    host = re.split(r"[/?#]", after_scheme)[0]
    if PLACEHOLDER.search(host):
        raise ValueError('a kept value cannot be part of the host; keep the whole URL and write "{{name}}"')
    return validate_url(url)


def _validate_value_name(name: str) -> str:
    if not re.fullmatch(NAME, name):
        raise ValueError("a kept value's name starts with a letter and has letters, digits, '_' and '-'")
    return name


class Step(HttpRequest):
    """One request of a journey. Its URL, headers, body and expectations may hold placeholders such as {{cart}}."""

    url: Annotated[Line, AfterValidator(_validate_step_url)] = Field(
        description="A URL, a path on the site of the last whole URL, or a placeholder for a kept URL."
    )
    name: Annotated[Line | None, Holds.PUBLIC] = Field(
        None, min_length=1, max_length=40, description="The step's name in pages and the console."
    )
    keep: Annotated[dict[Annotated[str, AfterValidator(_validate_value_name)], KeptSource], Holds.EXPECTATION] = Field(
        {}, max_length=20, description="The values to keep from the response for later steps, by name."
    )
    always: bool = Field(False, description="If true, the step runs even after an earlier one has failed, to clean up.")

    @property
    def needs_whole_body(self) -> bool:
        """True if an expectation or a kept value cannot be decided by the start of the body."""
        return super().needs_whole_body or any(source.reads_body for source in self.keep.values())

    @model_validator(mode="after")
    def _check_kept_values(self) -> Self:
        if self.method == "HEAD" and any(source.reads_body for source in self.keep.values()):
            raise ValueError("the response to HEAD has no body to keep a value from; write get: URL")
        return self

    @model_serializer(mode="wrap")
    def _without_inherited(self, serialize: SerializerFunctionWrapHandler, info: SerializationInfo) -> dict[str, Any]:
        """Serialize an inheritable setting only if the step has set it, and then even if it has the default value.

        When the step is read back, it then inherits the same settings from its journey as before.
        """
        values = serialize(self)
        inheritable = ClientSettings.model_fields
        set_by_step = {name: getattr(self, name) for name in inheritable if name in self.model_fields_set}
        if info.exclude_defaults:  # put back those that ``serialize`` has left out
            values |= {name: value for name, value in set_by_step.items() if value == inheritable[name].default}
        return {name: value for name, value in values.items() if name in set_by_step or name not in inheritable}

    def placeholders(self) -> set[str]:
        """Return the names of the values that the step uses."""
        return set(PLACEHOLDER.findall(self.templates()))

    def templates(self) -> str:
        """Return all settings that may hold placeholders, as one text."""
        return json.dumps(self.model_dump(include=_TEMPLATED))

    def within(self, journey: ClientSettings, url: str) -> Step:
        """Return the step with this URL, and with the journey's settings where it has none of its own."""
        own_settings = set(self.model_fields_set)
        if self.has_login:
            own_settings.update(LOGIN_SETTINGS)
        for group in _SETTING_GROUPS:
            if not own_settings.isdisjoint(group):
                own_settings.update(group)
        update = {name: getattr(journey, name) for name in ClientSettings.model_fields if name not in own_settings}
        if self.expects_redirect:
            update.pop("follow", None)

        # Headers are inherited one by one.
        own_headers = {name.lower() for name in (*self.headers, *self.header_files)}
        # A step with its own login must not get the journey's Authorization header either.
        if own_settings.issuperset(LOGIN_SETTINGS):
            own_headers.add("authorization")
        for setting in ("headers", "header_files"):
            of_journey = getattr(journey, setting)
            inherited = {name: value for name, value in of_journey.items() if name.lower() not in own_headers}
            update[setting] = inherited | getattr(self, setting)
        return self.model_copy(update=update | {"url": url})


def _expand_step(value: Any) -> Any:
    if isinstance(value, str):
        value = {"url": value}
    return expand_request(value) if isinstance(value, dict) else value


class ShortStep(Step):
    """A step in shorthand, with the method as the key of its URL."""

    url: str | None = None  # type: ignore[assignment]  # this class only describes the shorthand in the JSON Schema
    get: str | None = None
    head: str | None = None
    options: str | None = None
    post: str | None = None
    put: str | None = None
    patch: str | None = None
    delete: str | None = None
    json_body: Annotated[JsonValue, Holds.FIELDS, Unset.STAYS] = Field(
        None, alias="json", description="The request's body, which is sent as JSON."
    )
    status: int | str | list[int | str] | None = Field(None, description="Short for expect_status.")
    expect: Annotated[JsonValue, Holds.EXPECTATION, Unset.STAYS] = Field(
        None, description="A status, text that the body must contain, or JSON values."
    )


WrittenStep = Annotated[Step, BeforeValidator(_expand_step, json_schema_input_type=str | ShortStep)]


def home_urls(steps: Sequence[Step]) -> list[str]:
    """Return for each step a whole URL that is known before the journey runs. Raises ``ValueError``.

    A path is resolved against the previous step's URL. A step whose URL is a kept value gets the previous step's.
    """
    if not urlsplit(steps[0].url).scheme:
        raise ValueError("the first step needs a whole URL, such as https://shop.example/login")
    urls: list[str] = []
    for step in steps:
        if PLACEHOLDER.match(step.url):
            urls.append(urls[-1])
        elif step.url.startswith("/"):
            urls.append(validate_url(urljoin(urls[-1], step.url)))
        else:
            urls.append(step.url)
    return urls


def check_placeholders(steps: Sequence[Step]) -> None:
    """Raise ``ValueError`` if a step uses a value that no earlier step keeps."""
    known = {UUID}
    for number, step in enumerate(steps, 1):
        if unknown := sorted(step.placeholders() - known):
            raise ValueError(
                f"step {number} uses {{{{{unknown[0]}}}}}, which no earlier step keeps; add keep: {{{unknown[0]}: …}} "
                f"to one, or use {', '.join(sorted(known))}"
            )
        if name := next((name for name in _PATH_IN_PLACEHOLDER.findall(step.templates()) if name in known), None):
            raise ValueError(
                f"step {number} has a path after {{{{{name}, but a placeholder holds only a name; keep the value "
                "itself, as in keep: {cart_id: cart.id}"
            )
        known |= step.keep.keys()
