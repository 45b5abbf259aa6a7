"""The ``discover`` section: which hosts of a Kubernetes cluster become services, and how they are probed (pure).

:mod:`fivenines.kubernetes` does the work, and is imported only if the section is written.
"""

import re
from collections.abc import Sequence
from typing import Annotated, Any, Literal, NamedTuple
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field

from canary.web.statuses import Statuses
from fivenines.config.by_zone import NOT_EMPTY, as_nonempty_list
from fivenines.config.defaults import Objective, PositiveSeconds, Seconds
from fivenines_core.model.host_names import to_ascii_name
from fivenines_core.model.input_kinds import Duration, ListOf, Names, Words
from fivenines_core.model.inventory import ClusterObject
from fivenines_core.model.settings import CaFile, Frozen, Holds, Public, TokenFile, Url

HOST_NAME = re.compile(r"([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)*[a-z]([-a-z0-9]*[a-z0-9])?")
"""A name in DNS. Its last label begins with a letter, so that it is never an IP address."""
_NAMESPACE = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")


def _validate_domain(written: str) -> str:
    domain = to_ascii_name(written.lower().removeprefix("*").strip("."))
    if not HOST_NAME.fullmatch(domain):
        raise ValueError("write a domain such as example.org; it includes all names below it")
    return domain


def _validate_namespace(name: str) -> str:
    if not _NAMESPACE.fullmatch(name):
        raise ValueError("a namespace has small letters, digits and '-'; for all namespaces, leave the list out")
    return name


def _validate_server(url: str) -> str:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.username is not None:
        raise ValueError("write the URL of the API server, such as https://10.0.0.1:6443")
    return url.rstrip("/")


class KubernetesEntry(Frozen):
    """Some Ingresses and HTTPRoutes of one cluster. Each of their hosts becomes a service."""

    domains: Annotated[
        tuple[Annotated[Public, AfterValidator(_validate_domain)], ...], ListOf.WORDS, NOT_EMPTY, Holds.PUBLIC
    ] = Field(description="Only hosts in these domains are probed, such as example.org.")
    namespaces: Annotated[
        tuple[Annotated[Public, AfterValidator(_validate_namespace)], ...], ListOf.WORDS, Holds.PUBLIC
    ] = Field((), description="The namespaces to look in. Defaults to all.")
    selector: Public = Field("", description="A label selector that the objects must match, such as tier=public.")
    when_removed: Literal["page", "forget"] = Field(
        "page",
        description="With page, a deleted route is probed for another hour. With forget, it is dropped at once, as "
        "suits previews.",
    )
    every: Annotated[PositiveSeconds, Duration.SECONDS, Holds.PUBLIC] = Field(
        30.0, description="The interval between probes."
    )
    within: Annotated[PositiveSeconds, Duration.TIMEOUT, Holds.PUBLIC] = Field(
        10.0, description="The timeout of each probe."
    )
    status: Annotated[Statuses, Holds.PUBLIC] = Field(
        ("200-403", "405-499"), description="The statuses that pass. A controller answers 404 for a lost route."
    )
    page_after: Annotated[Seconds, Duration.SECONDS, Holds.PUBLIC] = Field(
        120.0, description="How long a host must be down before it pages."
    )
    objective: Annotated[Objective | None, Holds.PUBLIC] = Field(
        None, description="The availability target. Defaults to defaults.objective."
    )
    team: Public | None = Field(None, description="The team that is notified. Defaults to defaults.team.")
    teams: Words = Field((), description="The further teams that the annotation fivenines/team may choose.")
    groups: Names = Field(
        (), description="The groups that the annotation fivenines/group may choose instead of the namespace."
    )
    server: Annotated[Url, AfterValidator(_validate_server), Holds.PUBLIC] | None = Field(
        None, description="The URL of the API server. Defaults to that of the cluster in which fivenines runs."
    )
    token_file: TokenFile | None = Field(
        None, description="The file with the token for the API server. Without server, it defaults to the pod's own."
    )
    ca_file: CaFile | None = Field(
        None, description="The CA of the API server, not of the hosts. Without server, it defaults to the cluster's."
    )

    def covers(self, host: str) -> bool:
        """Return whether a host lies in one of the ``domains``."""
        return any(host == domain or host.endswith(f".{domain}") for domain in self.domains)


def owners_of_discovered(entries: Sequence[KubernetesEntry], default_team: str | None) -> set[str | None]:
    """Return the teams that may own a discovered service. None stands for having no team."""
    return {name for entry in entries for name in (entry.team or default_team, *entry.teams)}


class Discover(Frozen):
    """The sources of services that are not written in the file. See docs/guide/kubernetes-discovery.md."""

    kubernetes: Annotated[
        tuple[KubernetesEntry, ...],
        BeforeValidator(as_nonempty_list, json_schema_input_type=KubernetesEntry | list[KubernetesEntry]),
    ] = Field(description="One entry, or a list. An object that several entries match belongs to the first.")


class DiscoveredService(NamedTuple):
    """A host's ``settings``, as one would write them under ``services``, and the objects that serve it."""

    settings: dict[str, Any]
    origins: tuple[ClusterObject, ...]
