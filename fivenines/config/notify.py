"""``notify``: who is told, in a few words, as ``cfa.destinations`` takes it (pure).

Each is told of pages and tickets: a ticket may be the only sign that nobody watches any more.
"""

from typing import Annotated, Any
from urllib.parse import urlsplit

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, JsonValue, model_validator

from cfa.config.destinations import Destination, SmtpConfig, is_loopback

SMTPS_PORT = 465
_TEXT_OR_SETTINGS = str | Destination | SmtpConfig | dict[str, JsonValue]


def _several(given: Any) -> Any:
    return given if isinstance(given, list) else [given]


def _of(kind: str, main: str) -> BeforeValidator:
    """A destination of this kind; a text alone is its setting ``main``."""

    def destination(given: Any) -> Any:
        if isinstance(given, str) and main.endswith("_file") and "://" in given:
            raise ValueError(
                f"this address is a secret: write it to a file of its own, and name that: {{{main}: FILE}}"
            )
        settings = given if isinstance(given, dict) else {main: given}
        return {"kind": kind, "severities": ["page", "ticket"]} | settings

    return BeforeValidator(destination, json_schema_input_type=_TEXT_OR_SETTINGS)


def _mail(given: dict[str, Any]) -> dict[str, Any]:
    """``to``, ``server`` and ``from`` beside what ``smtp`` and every destination take."""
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
    own = {key: given[key] for key in ("security", "username", "password_file", "ca_file") if key in given}
    others = {key: value for key, value in given.items() if key not in (*own, "to", "server", "from")}
    return {"smtp": smtp | own | {"recipients": recipients}} | others


Mail = Annotated[Destination, BeforeValidator(_mail), _of("smtp", "to")]


class Notice(BaseModel):
    """One who is told: the kind, and its address or its settings (docs/guide/delivery.md)."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    mail: Mail | None = Field(None, description="to, server; from, username, password_file, security")
    slack: Annotated[Destination, _of("slack", "url_file")] | None = Field(None, description="url_file")
    webhook: Annotated[Destination, _of("webhook", "url")] | None = Field(None, description="a URL")
    pagerduty: Annotated[Destination, _of("pagerduty", "routing_key_file")] | None = Field(
        None, description="routing_key_file"
    )
    alertmanager: Annotated[Destination, _of("alertmanager", "url")] | None = Field(None, description="a URL")
    apprise: Annotated[Destination, _of("apprise", "url_file")] | None = Field(None, description="url_file")
    log: Annotated[Destination, _of("log", "url")] | None = Field(None, description="a file")

    @model_validator(mode="before")
    @classmethod
    def _names_one_kind(cls, given: Any) -> Any:
        if not isinstance(given, dict) or len(given) != 1 or None in given.values():
            raise ValueError(f"write one of {', '.join(cls.model_fields)} with its address: {{mail: ops@example.org}}")
        return given

    @property
    def destination(self) -> Destination:
        """As ``cfa.destinations`` has it."""
        (kind,) = self.model_fields_set
        found: Destination = getattr(self, kind)
        return found


Notices = Annotated[tuple[Notice, ...], BeforeValidator(_several, json_schema_input_type=Notice | list[Notice])]
