"""Parse the ``notify`` shorthand, such as ``mail: ops@example.org``, into entries of ``cfa.destinations`` (pure).

``cfa`` is the alarm engine's section. A page is an urgent notification, and a ticket is one that can wait. By default
each destination gets both, because a ticket may be the only sign that monitoring has stopped.
"""

import re
from typing import Annotated, Any
from urllib.parse import urlsplit

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, JsonValue, model_validator

from cfa.config.destinations import Destination, SmtpConfig
from fivenines_core.model.listening import is_loopback

SMTPS_PORT = 465
_SECRET_ITSELF = re.compile(r"(?s).*://.*|[0-9A-Za-z]{32}")
"""A URL or one of PagerDuty's keys, where the name of its file may stand as well."""
_TEXT_OR_SETTINGS = str | Destination | SmtpConfig | dict[str, JsonValue]


def as_list(value: Any) -> Any:
    """Return a list as it is, and any other value as a list of one."""
    return value if isinstance(value, list) else [value]


def _destination_validator(kind: str, main_key: str) -> BeforeValidator:
    """Return a validator for destinations of this kind, in which a bare string is the value of ``main_key``."""

    def destination(value: Any) -> Any:
        is_secret = main_key.endswith("_file") and isinstance(value, str) and _SECRET_ITSELF.fullmatch(value)
        key = main_key.removesuffix("_file") if is_secret else main_key
        settings = value if isinstance(value, dict) else {key: value}
        return {"kind": kind, "severities": ["page", "ticket"]} | settings

    return BeforeValidator(destination, json_schema_input_type=_TEXT_OR_SETTINGS)


def _expand_mail(values: dict[str, Any]) -> dict[str, Any]:
    """Expand the shorthand keys ``to``, ``server``, ``from`` and the like into a destination's ``smtp`` settings."""
    if "smtp" in values:
        return values
    recipients = as_list(values.get("to") or [])
    if not recipients:
        raise ValueError("say to whom: {to: ops@example.org, server: mail.example.org}")
    server = urlsplit(f"//{values.get('server', '127.0.0.1')}")
    host = server.hostname or ""
    security = "plain" if is_loopback(host) else "tls" if server.port == SMTPS_PORT else "starttls"
    sender = f"fivenines@{str(recipients[0]).rpartition('@')[2].strip(',; ')}"
    smtp = {"host": host, "port": server.port, "security": security, "sender": values.get("from", sender)}
    smtp_keys = ("security", "username", "password", "password_file", "ca_file")
    smtp_overrides = {key: values[key] for key in smtp_keys if key in values}
    others = {key: value for key, value in values.items() if key not in (*smtp_overrides, "to", "server", "from")}
    return {"smtp": smtp | smtp_overrides | {"recipients": recipients}} | others


Mail = Annotated[Destination, BeforeValidator(_expand_mail), _destination_validator("smtp", "to")]


class Notice(BaseModel):
    """One notification destination: its kind as the key, with its address or settings (docs/guide/delivery.md)."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    mail: Mail | None = Field(
        None,
        description="A mail address, or a mapping with the keys `to` and `server`. The mapping may also have "
        "`from`, `username`, `password` or `password_file`, and `security`.",
    )
    slack: Annotated[Destination, _destination_validator("slack", "url_file")] | None = Field(
        None, description="The file with the Slack webhook's URL, or the URL as ${NAME}."
    )
    webhook: Annotated[Destination, _destination_validator("webhook", "url")] | None = Field(
        None, description="The URL that notifications are posted to."
    )
    pagerduty: Annotated[Destination, _destination_validator("pagerduty", "routing_key_file")] | None = Field(
        None, description="The file with PagerDuty's routing key, or the key as ${NAME}."
    )
    alertmanager: Annotated[Destination, _destination_validator("alertmanager", "url")] | None = Field(
        None, description="The URL of the Alertmanager."
    )
    apprise: Annotated[Destination, _destination_validator("apprise", "url_file")] | None = Field(
        None, description="The file with the Apprise URL, or the URL as ${NAME}."
    )
    log: Annotated[Destination, _destination_validator("log", "url")] | None = Field(
        None, description="The path of a log file to write notifications to."
    )

    @model_validator(mode="before")
    @classmethod
    def _require_one_kind(cls, value: Any) -> Any:
        if not isinstance(value, dict) or len(value) != 1 or None in value.values():
            raise ValueError(f"write one of {', '.join(cls.model_fields)} with its address: {{mail: ops@example.org}}")
        return value

    @property
    def destination(self) -> Destination:
        """The destination as an entry of ``cfa.destinations``."""
        (kind,) = self.model_fields_set
        destination: Destination = getattr(self, kind)
        return destination


Notices = Annotated[
    tuple[Notice, ...],
    BeforeValidator(
        lambda value: [] if value is None else as_list(value), json_schema_input_type=Notice | list[Notice]
    ),
]
