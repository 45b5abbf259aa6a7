"""Parse the ``notify`` shorthand, such as ``mail: ops@example.org``, into entries of ``cfa.destinations`` (pure).

``cfa`` is the alarm engine's section. A page is an urgent notification, and a ticket is one that can wait. By default
each destination gets both, because a ticket may be the only sign that monitoring has stopped.
"""

import re
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any
from urllib.parse import urlsplit

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, JsonValue, create_model, model_validator

from cfa.config.destinations import KINDS, Destination, SmtpConfig, is_mail_address
from fivenines_core.model.input_kinds import ListOf, Recipients
from fivenines_core.model.listening import is_loopback
from fivenines_core.model.masking import without_login_and_query
from fivenines_core.model.settings import Frozen, Holds, NeededBy, Public

NOBODY = "none"
"""The value of a service's ``notify`` that keeps its pages and tickets from every destination."""
SMTPS_PORT = 465
MAX_PORT = 65535
SERVER_KEYS = ("security", "username", "password", "password_file", "oauth2", "ca_file")
_SMTP_URL = re.compile(r"(?i)smtps?://([\w.-]+|\[[0-9a-f:]+\])(:(?P<port>\d{1,5}))?/?")
_SECRET_ITSELF = re.compile(r"(?s).*://.*|[0-9A-Za-z]{32}")
"""Tells a secret that is written out (a URL, or a key of PagerDuty) from the name of a file that holds one."""


def as_list(value: Any) -> Any:
    """Return a list as it is, and any other value as a list of one."""
    return value if isinstance(value, list) else [value]


def _expand(kind: str, value: Any) -> Any:
    """Return a destination's settings.

    A bare text is its address, or the file with a secret address. If the kind has no address, it is the first option.
    """
    if not isinstance(value, dict):
        traits = KINDS[kind]
        is_secret_itself = traits.is_secret and _SECRET_ITSELF.fullmatch(str(value))
        fields = traits.address or traits.options
        # For a secret address, the kind's first field takes the name of a file, and its second the secret itself.
        value = {fields[1] if is_secret_itself else fields[0]: value}
    return {"kind": kind, "severities": ["page", "ticket"]} | value


def _shorthand_field(kind: str) -> Any:
    """Return the type and the default of a kind's key in ``notify``."""
    traits = KINDS[kind]
    expand = BeforeValidator(partial(_expand, kind), json_schema_input_type=str | Destination | dict[str, JsonValue])
    shorthand: Any = (
        Annotated[Destination, expand, Holds.SECRET_URL] if traits.has_secret_url else Annotated[Destination, expand]
    )
    return shorthand | None, Field(None, description=traits.shorthand)


class ShortMail(BaseModel):
    """The keys of a mail destination in shorthand. Those of a destination and of its mail server may be added."""

    model_config = ConfigDict(extra="allow", defer_build=True)

    to: Recipients | None = Field(None, description="The recipients.")
    server: Public | None = Field(None, description="The mail server, as HOST or HOST:PORT.")
    sender: Public | None = Field(
        None, alias="from", description="The From address. Defaults to username, if that is a mail address."
    )


def _expand_mail(value: Any) -> dict[str, Any]:
    """Expand the shorthand keys ``to``, ``server``, ``from`` and the like into a destination's ``smtp`` settings."""
    values: dict[str, Any] = _expand("smtp", value if isinstance(value, dict) else {"to": value})
    if "smtp" in values:
        return values
    recipients = ListOf.RECIPIENTS.entries(as_list(values.get("to") or []))
    if not recipients:
        raise ValueError("name a recipient: {to: ops@example.org, server: mail.example.org}")
    login = str(values.get("username"))  # Microsoft 365 lets a login send only as itself
    sender = login if is_mail_address(login) else f"fivenines@{str(recipients[0]).rpartition('@')[2]}"
    smtp = parse_mail_server(str(values.get("server", "127.0.0.1"))) | {"sender": values.get("from", sender)}
    smtp_overrides = {key: values[key] for key in SERVER_KEYS if key in values}
    others = {key: value for key, value in values.items() if key not in (*smtp_overrides, "to", "server", "from")}
    return {"smtp": smtp | smtp_overrides | {"recipients": recipients}} | others


def parse_mail_server(text: str) -> dict[str, Any]:
    """Return the host, port and security of ``HOST`` or ``HOST:PORT``, which may follow ``smtp://`` or ``smtps://``."""
    if "://" in text and not _is_smtp_url(text):
        # Raising here would keep fivenines from starting, and so silence all other destinations too. The malformed
        # host is passed on instead, and ``setting_checks.check_form`` reports it.
        return {"host": without_login_and_query(text)}
    server = urlsplit(text if "://" in text else f"//{text}")
    host = server.hostname or ""
    if server.scheme == "smtps":
        return {"host": host, "port": server.port or SMTPS_PORT, "security": "tls"}
    if is_loopback(host):
        return {"host": host, "port": server.port, "security": "plain"}
    return {"host": host, "port": server.port, "security": "tls" if server.port == SMTPS_PORT else "starttls"}


def _is_smtp_url(text: str) -> bool:
    url = _SMTP_URL.fullmatch(text)
    if url is None:
        return False
    return url["port"] is None or 1 <= int(url["port"]) <= MAX_PORT


Mail = Annotated[
    Destination,
    BeforeValidator(_expand_mail, json_schema_input_type=Recipients | ShortMail | Destination | SmtpConfig),
]


class _Notice(Frozen):
    """One notification destination: its kind as the key, with its address or settings (docs/guide/delivery.md)."""

    mail: Mail | None = Field(None, description=KINDS["smtp"].shorthand)

    @model_validator(mode="before")
    @classmethod
    def _require_one_kind(cls, value: Any) -> Any:
        remedy = f"write one of {', '.join(cls.model_fields)} with its address: {{mail: ops@example.org}}"
        if isinstance(value, dict) and None in value.values():
            cause = "a # begins a comment" if len(value) == 1 else "a comma within {…} begins a new key"
            raise ValueError(f"{remedy}; a key here has no value ({cause})")
        if not isinstance(value, dict) or len(value) != 1:
            raise ValueError(remedy)
        return value

    @property
    def destination(self) -> Destination:
        """The destination as an entry of ``cfa.destinations``."""
        (kind,) = self.model_fields_set
        destination: Destination = getattr(self, kind)
        return destination


# ``Notice`` gets a further field for each kind of destination. Type checkers cannot follow that, and see only the base.
if TYPE_CHECKING:
    Notice = _Notice
else:
    _fields = {kind: _shorthand_field(kind) for kind in KINDS if kind != "smtp"}
    Notice = create_model("Notice", __base__=_Notice, __doc__=_Notice.__doc__, **_fields)

Notices = Annotated[
    tuple[Notice, ...],
    BeforeValidator(
        lambda value: [] if value is None else as_list(value), json_schema_input_type=Notice | list[Notice]
    ),
    NeededBy.NOTIFICATIONS,
]
