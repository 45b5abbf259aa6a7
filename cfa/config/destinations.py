"""Settings for notifications: destinations, routes, escalations, the heartbeat and the standby engine.

A secret comes from a file, or from a setting that the user fills with ``${NAME}``. A URL with a user name or password is
rejected, because URLs are shown in logs and in the console. Those of Slack and Apprise are never shown.
"""

import hashlib
import re
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal, NamedTuple, Self
from urllib.parse import urlsplit

from pydantic import Field, ValidationInfo, field_validator, model_validator

from cfa.config.hours import Hours
from cfa.config.webhook_headers import WebhookHeaders, has_header
from fivenines_core.model.http_urls import parse_target
from fivenines_core.model.input_kinds import ListOf, Names, Recipients, Words
from fivenines_core.model.listening import is_loopback
from fivenines_core.model.name_lists import with_bare_addresses
from fivenines_core.model.oauth2_settings import OAuth2
from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import (
    CaFile,
    CertificateFile,
    File,
    Form,
    Frozen,
    Holds,
    Host,
    KeyFile,
    Public,
    SecretFile,
    TokenFile,
    Url,
)

NotifiedSeverity = Literal["page", "ticket"]

PAGERDUTY_URL = "https://events.pagerduty.com/v2/enqueue"
PAGERDUTY_API_URL = "https://api.pagerduty.com"
LOG_NAME = "log"

_ACCESS_FIELDS = ("token_file", "username", "password_file", "ca_file", "certificate_file", "key_file", "tenant")
_ADDRESS_FIELDS = (*_ACCESS_FIELDS, "url", "url_file", "secret_file", "routing_key_file", "routing_key", "smtp")
"""The order of the fields in :attr:`Destination.address`, which is stored. Never change it."""
_API_FIELDS = ("api_key_file", "api_key", "api_url")
"""These are no part of the address, so that adding or replacing an API key pages nobody again."""


class KindTraits(NamedTuple):
    """Everything that is known about a kind of destination outside its own module."""

    module: str
    """The module in ``cfa/delivery/destinations`` whose ``build`` returns the client."""
    title: str
    shorthand: str
    """The description of the text that follows the kind's name in ``notify``."""
    address: tuple[str, ...]
    """The fields that say where messages go, of which exactly one is set.

    The text in ``notify`` fills the first, or the second if it is the secret itself instead of a file's name.
    """
    options: tuple[str, ...] = ()
    """The further connection settings that this kind accepts."""
    is_secret: bool = False
    """True if whoever knows the address can send to it."""
    is_http: bool = True
    """False if its URL may have another scheme, or be a path."""
    reader: Literal["people", "pager", "program"] = "program"
    """People get several incidents in one message, and a link to acknowledge. A pager tracks each by its id."""

    @property
    def has_secret_url(self) -> bool:
        """True if the URL is never shown."""
        return self.is_secret and "url" in self.address


KINDS = {
    "slack": KindTraits(
        module="slack",
        title="Slack",
        shorthand="The file with the Slack webhook's URL, or the URL as ${NAME}.",
        address=("url_file", "url"),
        options=("ca_file",),
        is_secret=True,
        reader="people",
    ),
    "webhook": KindTraits(
        module="webhook",
        title="webhook",
        shorthand="The URL that notifications are posted to.",
        address=("url", "url_file"),
        options=(*_ACCESS_FIELDS, "secret_file", "headers"),
    ),
    "alertmanager": KindTraits(
        module="alertmanager",
        title="Alertmanager",
        shorthand="The URL of the Alertmanager.",
        address=("url", "url_file"),
        options=_ACCESS_FIELDS,
        reader="pager",
    ),
    "pagerduty": KindTraits(
        module="pagerduty",
        title="PagerDuty",
        shorthand="The file with PagerDuty's routing key, or the key as ${NAME}.",
        address=("routing_key_file", "routing_key"),
        options=("url", "ca_file", *_API_FIELDS),
        is_secret=True,
        reader="pager",
    ),
    "smtp": KindTraits(
        module="mail",
        title="mail",
        shorthand="A mail address, or a mapping with the keys `to` and `server`.",
        address=("smtp",),
        reader="people",
    ),
    "apprise": KindTraits(
        module="by_apprise",
        title="Apprise",
        shorthand="The file with the Apprise URL, or the URL as ${NAME}.",
        address=("url_file", "url"),
        is_secret=True,
        is_http=False,
        reader="people",
    ),
    "log": KindTraits(
        module="log",
        title="log",
        shorthand="The path of a log file to write notifications to.",
        address=(),
        options=("url",),
        is_http=False,
    ),
}
_CONNECTION_FIELDS = {name for traits in KINDS.values() for name in (*traits.address, *traits.options)}

# A type checker cannot read a ``Literal`` that is computed.
if TYPE_CHECKING:
    DestinationKind = str
else:
    DestinationKind = Literal[tuple(KINDS)]


def checked_url(url: str) -> str:
    """Return the URL if it is http(s) without credentials. Otherwise raise ``ValueError``, without echoing them."""
    parts = urlsplit(url)
    if parts.username is not None or parts.password is not None:
        raise ValueError("an address must not hold a user or a password; put the secret into a file (token_file)")
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise ValueError(f"{url!r} is not an http:// or https:// address")
    return url


def is_mail_address(text: str) -> bool:
    """Return whether the text is a single mail address without a display name."""
    return bool(re.fullmatch(r"[^@ ,;:]+@[^@ ,;]+", text)) and text.isprintable()


def check_mail_address(text: str, example: str) -> None:
    """Raise ``ValueError`` unless the text is a single mail address."""
    if not is_mail_address(text):
        remedy = f"write it like {example}, and leave out a name that has a comma"
        raise ValueError(f"{text!r} is not a mail address; {remedy}")


class SmtpConfig(Frozen):
    """A mail server. The certificate is always verified; ``plain`` is for a server on this machine."""

    host: Host = "127.0.0.1"
    port: int | None = Field(
        None,
        ge=1,
        le=65535,
        description="The mail server's port. Defaults to 587 with starttls, 465 with tls and 25 with plain.",
        validate_default=True,
    )
    security: Literal["starttls", "tls", "plain"] = "starttls"
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the mail server's certificate. Defaults to the system's CAs."
    )
    username: str | None = None
    password_file: TokenFile | None = None
    password: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The password, as ${NAME}, instead of password_file."
    )
    oauth2: OAuth2 | None = Field(
        None, description="The client credentials with which username logs in, instead of a password."
    )
    sender: Public = Field(description="The From address of the mails.")
    recipients: Recipients = Field(min_length=1, max_length=50)

    @field_validator("sender")
    @classmethod
    def _keep_bare_address(cls, sender: str) -> str:
        return with_bare_addresses(sender)

    @field_validator("recipients")
    @classmethod
    def _remove_repeats(cls, addresses: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(addresses))

    @model_validator(mode="after")
    def _check_settings(self) -> Self:
        if self.security == "plain" and not is_loopback(self.host):
            raise ValueError("security: plain is only for a server on loopback; use starttls or tls")
        for address in (self.sender, *self.recipients):
            check_mail_address(address, example="ops@example.org")
        return self

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        passwords = [each for each in (self.password_file, self.password) if each is not None]
        if self.oauth2 is None:
            if len(passwords) != (0 if self.username is None else 1):
                raise ValueError("username and password_file belong together; password can take the file's place")
            return self
        if passwords:
            raise ValueError("oauth2 takes the place of the password; keep one of them")
        if not self.username:
            raise ValueError("oauth2 needs username, the address of the mailbox that sends")
        endpoint = parse_target(self.oauth2.token_url)
        if not endpoint.tls and not is_loopback(endpoint.host):
            raise ValueError("the client's secret would travel unencrypted; begin token_url with https://")
        return self


class Access(Frozen):
    """Credentials and TLS settings for an HTTP receiver."""

    token_file: TokenFile | None = Field(None, description="The file with a bearer token to send to the receiver.")
    username: str | None = Field(None, description="The user name for HTTP basic authentication.")
    password_file: TokenFile | None = None
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the receiver's certificate. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The client certificate, if the receiver requires one."
    )
    key_file: KeyFile | None = None
    tenant: str = Field(
        "", pattern=r"^[!-~]*$", description="The Mimir or Cortex tenant, which is sent in the X-Scope-OrgID header."
    )

    @model_validator(mode="after")
    def _check_credentials(self) -> Self:
        require_both_or_neither(self, "username", "password_file")
        require_both_or_neither(self, "certificate_file", "key_file")
        if self.username is not None and self.token_file is not None:
            raise ValueError("either token_file or username and password_file")
        return self


NO_CREDENTIALS = Access()
"""Access settings for a receiver that needs no authentication."""


class Destination(Access):
    """A destination for notifications. The ``log`` destination always exists as well, and receives everything."""

    kind: DestinationKind
    name: Public = Field(
        "",
        pattern=r"^[A-Za-z0-9_.-]{0,64}$",
        description="The name by which routes and metrics refer to this destination. Defaults to the "
        "destination's kind.",
    )
    team: Public = Field(
        "", description="The team that it belongs to. It then gets only escalations, unless a route names it."
    )
    url: Annotated[str, Form.URL_OR_PATH] = ""
    url_file: Annotated[Path, File.URL] | None = Field(
        None, description="The file with the URL, for a URL that is a secret, as those of Slack and Apprise are."
    )
    secret_file: SecretFile | None = Field(None, description="The file with the secret used to sign webhook requests.")
    headers: WebhookHeaders = Field(
        {}, repr=False, description="More headers for a webhook. Their values are secrets, usually given as ${NAME}."
    )
    routing_key_file: TokenFile | None = Field(None, description="The file with PagerDuty's integration key.")
    routing_key: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The key, as ${NAME}, instead of routing_key_file."
    )
    api_key_file: TokenFile | None = Field(
        None, description="The file with a read-only key for PagerDuty's REST API, to see acknowledgements made there."
    )
    api_key: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The API key, as ${NAME}, instead of api_key_file."
    )
    api_url: Url | None = Field(
        None, description=f"PagerDuty's REST API: {PAGERDUTY_API_URL} by default, or https://api.eu.pagerduty.com."
    )
    smtp: SmtpConfig | None = None
    severities: Annotated[tuple[NotifiedSeverity, ...], ListOf.WORDS] = Field(
        (),
        description="The severities that this destination receives. Defaults to pages only, except for the log, "
        "which gets pages and tickets.",
    )
    fallback: str | None = Field(
        None, description="The name of a second destination to notify if a page cannot be delivered to this one."
    )
    fallback_after_seconds: float = Field(
        60.0, gt=0, description="The fallback destination is notified after a page has been undelivered for this long."
    )
    fallback_after_attempts: int = Field(
        8,
        ge=1,
        description="The fallback destination is notified after this many failed delivery attempts. After a "
        "permanent rejection, it is notified at once.",
    )
    group_seconds: float = Field(
        0.0,
        ge=0,
        le=3600,
        description="Notifications that follow a page within this time are combined into one message. 0 turns "
        "grouping off.",
    )
    most_per_minute: int | None = Field(
        None,
        ge=1,
        description="The maximum number of messages per minute; further notifications wait and are then sent "
        "together. By default, there is no limit.",
    )
    broken_after_seconds: float = Field(
        60.0,
        gt=0,
        description="When a page has been undelivered for this long, an incident is opened about this destination.",
    )

    @field_validator("url")
    @classmethod
    def _check_url(cls, url: str, info: ValidationInfo) -> str:
        traits = KINDS.get(info.data.get("kind", ""))
        # Apprise has schemes of its own, such as ``tgram://``. It is the one kind with an address that is not HTTP.
        has_own_schemes = traits and traits.address and not traits.is_http
        # The log's URL is a path. If an HTTP destination has one, ``_check_fields_for_kind`` rejects it.
        is_path = url.startswith(("file://", "/", "."))
        if not url or is_path or has_own_schemes:
            return url
        return checked_url(url)

    @model_validator(mode="after")
    def _check_fields_for_kind(self) -> Self:
        present = {name for name in _CONNECTION_FIELDS if getattr(self, name) not in ("", None, {})}
        traits = self.traits
        if traits.address and len(present.intersection(traits.address)) != 1:
            raise ValueError(f"a destination of kind {self.kind} needs {' or '.join(traits.address)}")
        if unexpected := present.difference(traits.address, traits.options):
            raise ValueError(f"a destination of kind {self.kind} has no {', '.join(sorted(unexpected))}")
        if traits.is_http and self.url:
            checked_url(self.url)
        if self.group_seconds and traits.reader != "people":
            batching = sorted(kind for kind, each in KINDS.items() if each.reader == "people")
            raise ValueError(f"group_seconds is for {', '.join(batching)}: {self.kind} takes one incident at a time")
        return self

    @model_validator(mode="after")
    def _check_headers(self) -> Self:
        if has_header(self.headers, "Authorization") and (self.token_file or self.password_file):
            raise ValueError("token_file and password_file set the header Authorization too; keep only one of them")
        if has_header(self.headers, "X-Scope-OrgID") and self.tenant:
            raise ValueError("tenant sets the header X-Scope-OrgID too; keep only one of them")
        return self

    @model_validator(mode="after")
    def _check_api(self) -> Self:
        if self.api_key and self.api_key_file:
            raise ValueError("either api_key or api_key_file")
        if self.api_url:
            checked_url(self.api_url)
            if not self.has_api_key:
                raise ValueError("api_url needs api_key or api_key_file")
        return self

    @property
    def has_api_key(self) -> bool:
        """True if fivenines can ask PagerDuty who has acknowledged this destination's pages."""
        return bool(self.api_key or self.api_key_file)

    @property
    def traits(self) -> KindTraits:
        """The traits of its kind."""
        return KINDS[self.kind]

    @property
    def address(self) -> str:
        """Two digests of where its messages go and with which credentials, joined by a slash.

        The first tells it from other destinations. The second stays the same if its files move to another folder.
        """
        names = dict.fromkeys((*_ADDRESS_FIELDS, *self.traits.address, *self.traits.options))
        values: list[object]
        if smtp := self.smtp:
            values = [smtp.host, smtp.port, *sorted(map(str.lower, smtp.recipients))]
        elif self.kind == "log":
            values = []  # there is only one log, wherever its file is
        else:
            values = [getattr(self, name) for name in names if name not in (*_API_FIELDS, "headers")]
            # A header may choose the recipient behind a shared URL. Without headers, the stored digests stay valid.
            values += sorted(self.headers.items())
        without_folders = [value.name if isinstance(value, Path) else value for value in values]
        return f"{_digest(self.kind, *values)}/{_digest(self.kind, *without_folders)}"

    @property
    def accepted_severities(self) -> frozenset[NotifiedSeverity]:
        """The severities that this destination is notified of."""
        return frozenset(self.severities or (("page", "ticket") if self.kind == "log" else ("page",)))

    @property
    def pages_someone(self) -> bool:
        """True if it accepts pages, and is more than the log."""
        return self.kind != "log" and "page" in self.accepted_severities


def _digest(*values: object) -> str:
    return hashlib.sha256("\0".join(map(str, values)).encode()).hexdigest()[:16]


class Route(Frozen):
    """A rule that sends the incidents matching all its conditions to ``to``. An omitted condition matches all."""

    severities: Annotated[tuple[NotifiedSeverity, ...], ListOf.WORDS] = ()
    scope: dict[str, Names] = Field(
        {},
        description="Maps a key of the incident's scope (the place that fails) to the values that match, for "
        "example zone: [az1, az2]. The value '*' matches any value.",
    )
    tables: Names = Field(
        (),
        description="The route matches if one of these tables is in the incident's scope or among the tables that "
        "the incident affects (its blast radius).",
    )
    groups: Names = Field((), description="The titles of groups whose services match, besides those in tables.")
    categories: Words = Field(
        (), description="The categories of incident that match: availability, latency, durability or monitoring."
    )
    to: Names = Field(min_length=1, description="The names of the destinations that receive the matching incidents.")
    ticket_hours: Hours | None = Field(
        None, description="The hours that tickets on this route wait for, such as mon-fri 09:00-18:00."
    )


class Escalation(Frozen):
    """Further destinations to notify when nobody has acknowledged a page in time."""

    after_seconds: float = Field(
        gt=0, description="How long a page may stay unacknowledged before these destinations are notified."
    )
    to: Names = Field(min_length=1)
    services: Names = Field((), description="The services whose pages are escalated. By default, all are.")
    groups: Names = Field((), description="The titles of groups whose pages are escalated, besides those of services.")


class Heartbeat(Access):
    """A heartbeat to an external dead man's switch, sent only while the alarm engine is evaluating results."""

    url: Url = ""
    url_file: Annotated[Path, File.URL] | None = Field(
        None, description="The file with the URL, if the URL is a secret."
    )
    every_seconds: float = Field(60.0, ge=1)
    kind: Literal["ping", "alertmanager"] = Field(
        "ping",
        description="With ping, the heartbeat is an empty POST, as healthchecks.io expects. With alertmanager, it "
        "is an alert that always fires.",
    )

    @model_validator(mode="after")
    def _check_url(self) -> Self:
        if bool(self.url) == (self.url_file is not None):
            raise ValueError("a heartbeat needs url or url_file")
        if self.url:
            checked_url(self.url)
        return self


class Pair(Frozen):
    """An active/standby pair of alarm engines: the standby replicates the active one and takes over if it fails."""

    name: Public = Field(
        pattern=r"^[A-Za-z0-9_.-]{1,64}$",
        description="The name of this alarm engine, which must differ from that of the other engine.",
    )
    peer: Url = Field(description="The URL of the other engine's API, such as https://cfa-2.example:8082.")
    token_file: TokenFile = Field(description="The file with the secret that both engines share.")
    lease_seconds: float = Field(
        6.0, ge=2, le=15, description="The standby takes over after the active engine has been silent for this long."
    )
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the other engine's certificate. Defaults to the system's CAs."
    )

    @field_validator("peer")
    @classmethod
    def _check_peer(cls, peer: str) -> str:
        return checked_url(peer)


def destinations_by_name(destinations: Iterable[Destination]) -> dict[str, Destination]:
    """Return the destinations by name, the log first. Unnamed ones are called ``webhook``, ``webhook-2`` and so on.

    Raises ``ValueError`` when two have the same name.
    """
    by_name: dict[str, Destination] = {LOG_NAME: Destination(kind="log")}
    numbers: dict[str, int] = {}
    for destination in destinations:
        if destination.kind == "log":
            by_name[LOG_NAME] = destination
            continue
        numbers[destination.kind] = numbers.get(destination.kind, 0) + 1
        number = numbers[destination.kind]
        default_name = destination.kind if number == 1 else f"{destination.kind}-{number}"
        name = destination.name or default_name
        if name in by_name:
            raise ValueError(f"two destinations are called {name}")
        by_name[name] = destination
    return by_name


def check_names(
    destinations: Iterable[Destination], routes: Iterable[Route], escalations: Iterable[Escalation]
) -> None:
    """Raise ``ValueError``, listing the valid names, if a fallback, route or escalation names no destination."""
    known = destinations_by_name(destinations)
    used = {destination.fallback for destination in known.values() if destination.fallback}
    used |= {name for route in routes for name in route.to} | {name for step in escalations for name in step.to}
    if unknown := sorted(used - set(known)):
        raise ValueError(f"no destination is called {', '.join(unknown)}; there are {', '.join(known)}")
