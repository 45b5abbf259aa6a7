"""Parse the ``notify`` shorthand, such as ``mail: ops@example.org``, into entries of ``cfa.destinations`` (pure).

By default each destination gets tickets as well as pages, because a ticket may be the only sign that monitoring has
stopped.
"""

from typing import Annotated, Any
from urllib.parse import urlsplit

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, JsonValue, model_validator

from cfa.config.destinations import Destination, SmtpConfig, is_loopback

SMTPS_PORT = 465
_TEXT_OR_SETTINGS = str | Destination | SmtpConfig | dict[str, JsonValue]


def _several(given: Any) -> Any:
    return given if isinstance(given, list) else [given]


def _of(kind: str, main_key: str) -> BeforeValidator:
    """Return a validator for destinations of this kind, in which a bare string is the value of ``main_key``."""

    def destination(value: Any) -> Any:
        if isinstance(value, str) and main_key.endswith("_file") and "://" in value:
            raise ValueError(
                f"this address is a secret: write it to a file of its own, and name that: {{{main_key}: FILE}}"
            )
        settings = value if isinstance(value, dict) else {main_key: value}
        return {"kind": kind, "severities": ["page", "ticket"]} | settings

    return BeforeValidator(destination, json_schema_input_type=_TEXT_OR_SETTINGS)


def _mail(given: dict[str, Any]) -> dict[str, Any]:
    """Expand the shorthand keys ``to``, ``server``, ``from`` and the like into a destination's ``smtp`` settings."""
    if "smtp" in given:
        return given
    recipients = _several(given.get("to") or [])
    if not recipients:
        raise ValueError("say to whom: {to: ops@example.org, server: mail.example.org}")
    server = urlsplit(f"//{given.get('server', '127.0.0.1')}")
    host = server.hostname or ""
    security = "plain" if is_loopback(host) else "tls" if server.port == SMTPS_PORT else "starttls"
    sender = f"fivenines@{str(recipients[0]).rpartition('@')[2].strip(',; ')}"
    smtp = {"host": host, "port": server.port, "security": security, "sender": given.get("from", sender)}
    smtp_overrides = {key: given[key] for key in ("security", "username", "password_file", "ca_file") if key in given}
    others = {key: value for key, value in given.items() if key not in (*smtp_overrides, "to", "server", "from")}
    return {"smtp": smtp | smtp_overrides | {"recipients": recipients}} | others


Mail = Annotated[Destination, BeforeValidator(_mail), _of("smtp", "to")]


class Notice(BaseModel):
    """One notification destination: its kind as the key, with its address or settings (docs/guide/delivery.md)."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    mail: Mail | None = Field(
        None, description="an address, or to and server; optional: from, username, password_file, security"
    )
    slack: Annotated[Destination, _of("slack", "url_file")] | None = Field(
        None, description="a file containing the Slack webhook's URL (url_file)"
    )
    webhook: Annotated[Destination, _of("webhook", "url")] | None = Field(None, description="a URL")
    pagerduty: Annotated[Destination, _of("pagerduty", "routing_key_file")] | None = Field(
        None, description="a file containing the routing key (routing_key_file)"
    )
    alertmanager: Annotated[Destination, _of("alertmanager", "url")] | None = Field(None, description="a URL")
    apprise: Annotated[Destination, _of("apprise", "url_file")] | None = Field(
        None, description="a file containing the Apprise URL (url_file)"
    )
    log: Annotated[Destination, _of("log", "url")] | None = Field(None, description="the path of a log file")

    @model_validator(mode="before")
    @classmethod
    def _names_one_kind(cls, given: Any) -> Any:
        if not isinstance(given, dict) or len(given) != 1 or None in given.values():
            raise ValueError(f"write one of {', '.join(cls.model_fields)} with its address: {{mail: ops@example.org}}")
        return given

    @property
    def destination(self) -> Destination:
        """The destination as an entry of ``cfa.destinations``."""
        (kind,) = self.model_fields_set
        destination: Destination = getattr(self, kind)
        return destination


Notices = Annotated[tuple[Notice, ...], BeforeValidator(_several, json_schema_input_type=Notice | list[Notice])]
