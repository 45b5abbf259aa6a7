"""The console and Grafana settings in ``fivenines.yaml``."""

from ipaddress import ip_interface
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Discriminator, Field, IPvAnyNetwork, Tag
from pydantic.json_schema import SkipJsonSchema

from fivenines_core.model.input_kinds import MAY_BE_EMPTY, ListOf, Names
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.renames import Renames
from fivenines_core.model.settings import File, Frozen, Host, NeededBy, Public, TokenFile, Url
from fivenines_core.model.status_page import ServiceGroup, StatusPage

INTERNAL_STATUS_PATH = "/internal/status"
"""A second path to the main status page, for users who sign in through a proxy.

The proxy may let anybody reach ``/status`` without its login, so the console ignores the user's header at that path.
"""


def _networks(entries: Any) -> Any:
    if not isinstance(entries, list):
        return entries
    networks = []
    for entry in map(str, entries):
        networks += ["127.0.0.1", "::1"] if entry.lower() == "localhost" else [_checked_network(entry)]
    return networks


def _checked_network(text: str) -> str:
    try:
        interface = ip_interface(text)
    except ValueError:
        remedy = "write it like 10.0.0.5 or 10.0.0.0/24, without a name or a port"
        raise ValueError(f"{text!r} is not an IP address or a network; {remedy}") from None
    if int(interface.ip) != int(interface.network.network_address):
        raise ValueError(f"{text} is ambiguous; write {interface.ip} for one proxy, or {interface.network} for all")
    return text


class ProxyLogin(Frozen):
    """Single sign-on through a proxy, such as oauth2-proxy, that names the user in a header."""

    user_header: str = Field(
        pattern="^[A-Za-z0-9-]+$", description="The header with the user's name, such as X-Forwarded-Email."
    )
    groups_header: str | None = Field(None, pattern="^[A-Za-z0-9-]+$", description="The header with the user's groups.")
    groups_separator: Literal[",", "|", ";", " "] | None = Field(
        None, description="The sign between two groups. By default it is a comma, and in X-authentik-groups also |."
    )
    trusted_proxies: Annotated[tuple[IPvAnyNetwork, ...], BeforeValidator(_networks), ListOf.WORDS] = Field(
        min_length=1, description="The addresses or networks from which these headers count."
    )
    operators: Annotated[Names, MAY_BE_EMPTY] = Field(
        (), description="The users and groups that may act. Everybody else may read."
    )
    token_file: TokenFile | None = Field(
        None, description="The file of cfa.operator_token_file, with which the console acts for them. `up` sets it."
    )

    def groups_in(self, header: str) -> list[str]:
        """Return the groups in a value of ``groups_header``.

        The separator is never guessed from the value, or a group named ``former|on-call`` would pass for ``on-call``.
        """
        if self.groups_separator:
            return header.split(self.groups_separator)
        groups = header.split(",")
        if (self.groups_header or "").lower() == "x-authentik-groups":
            groups += header.split("|")
        return groups


class PublicGroup(Frozen):
    """An entry of ``public_services`` that stands for the present members of a group."""

    group: Annotated[Public, NeededBy.ALL] = Field(description="The title of the group, which the page shows too.")


def _form_of(entry: Any) -> str:
    return "by group" if isinstance(entry, dict | PublicGroup) else "by name"


_PublicEntry = Annotated[
    Annotated[Public, Tag("by name")] | Annotated[PublicGroup, Tag("by group")], Discriminator(_form_of)
]


class ConsoleConfig(Frozen):
    """Settings of the built-in web console, which displays data from the alarm engine's HTTP API."""

    host: Host = "127.0.0.1"
    port: int = Field(8080, ge=1, le=65535)
    cfa: Url = "http://127.0.0.1:8082"
    cfa_token_file: TokenFile | None = Field(
        None,
        description="The file with the token for reading from the alarm engine. It is needed if "
        "cfa.read_token_file is set.",
    )
    read_token_file: TokenFile | None = Field(
        None, description="The file with the console's login password. If unset, no login is needed."
    )
    private: bool = Field(
        False, description="Whether reading needs a sign-in too, at the console and the alarm engine."
    )
    login: ProxyLogin | None = None
    region: Public | None = Field(None, description="The region that this console shows, as a key of `regions`.")
    regions: dict[str, Annotated[str, Field(pattern="^https?://")]] = Field(
        {}, description="Maps each region to the URL of its console, for the links in the page header."
    )
    show_drills: bool = Field(
        False, description="Whether the home page says how to start a drill. It is turned on with the bundled store."
    )
    status_title: Public = Field("Service status", description="The heading of the /status page.")
    status_logo_file: Annotated[Path, File.LOGO] | None = Field(
        None, description="A logo for the /status page: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
    proxy_url: SkipJsonSchema[Url | None] = None
    """The address at which browsers reach the console, if not its own. It is derived from ``cfa.console_url``."""
    own_names: SkipJsonSchema[tuple[str, ...]] = ()
    """The configured names under which it may be read without a token. They are derived from URLs and ``allowed_hosts``."""
    renamed: SkipJsonSchema[dict[str, str]] = Field(default={})
    """Maps each former name of a service to its current name. It is derived from ``was``."""
    customer_pages: SkipJsonSchema[tuple[StatusPage, ...]] = ()
    """The status pages other than the main one. They are derived from the top-level setting ``status_pages``."""
    has_subscriptions: SkipJsonSchema[bool] = False
    """True if visitors can subscribe to status pages. It is derived from the mail server and the pages' addresses."""
    subscribing_needs_url: SkipJsonSchema[bool] = False
    """True if only the pages with a ``url`` of their own have a public address, which the links in mails need."""
    has_customers: SkipJsonSchema[bool] = False
    """True if any customer is configured. It is derived from ``customers``."""
    supplier_logo_file: SkipJsonSchema[Annotated[Path, File.LOGO] | None] = None
    """The logo of the status pages that are generated for customers. It is derived from ``supplier``."""
    public_services: Annotated[tuple[_PublicEntry, ...], ListOf.NAMES] = Field(
        (),
        max_length=100,
        description="The services that the /status page shows without a login, each by its name or as {group: TITLE}. "
        "If empty, the page shows all services and is protected by the console's login.",
    )
    public_groups: SkipJsonSchema[dict[str, tuple[str, ...]]] = Field(default={})
    """The members of each group that ``public_services`` names. They are derived from ``services``."""

    @property
    def main_page(self) -> StatusPage:
        """The main status page, with the current names of its services."""
        renames = Renames(self.renamed)
        by_heading: dict[str, list[str]] = {}
        for entry in self.public_services:
            if isinstance(entry, PublicGroup):
                # A page without any line shows all services, so an unknown group gets a line without data.
                by_heading[entry.group] = list(self.public_groups.get(entry.group, [f"group {entry.group}"]))
            else:
                by_heading.setdefault("", []).append(renames.name(counted_form(entry)))
        groups = tuple(ServiceGroup(heading, tuple(dict.fromkeys(names))) for heading, names in by_heading.items())
        return StatusPage(title=self.status_title, groups=groups, logo_file=self.status_logo_file)

    @property
    def status_pages(self) -> tuple[StatusPage, ...]:
        """The main page, and then those of customers."""
        return (self.main_page, *self.customer_pages)

    @property
    def main_status_path(self) -> str:
        """The path at which the console's users can read the main status page."""
        return INTERNAL_STATUS_PATH if self.login and not self.public_services else "/status"


class GrafanaConfig(Frozen):
    """The Grafana instance and folder that ``fivenines dashboards push`` sends the dashboards to."""

    url: Url = "http://127.0.0.1:3000"
    token_file: TokenFile | None = None
    folder: str = "fivenines"
