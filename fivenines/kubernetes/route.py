"""Define a route, which is one host of one Ingress or HTTPRoute, and what is remembered of it (pure)."""

from collections.abc import Sequence
from typing import Literal
from urllib.parse import urlunsplit

import msgspec

from fivenines.config.discover import KubernetesEntry
from fivenines_core.model.inventory import ClusterObject

Scheme = Literal["https", "http"]


class Route(msgspec.Struct, frozen=True, kw_only=True):
    """One host of one object: first the fields from the cluster, and then the results of watching it."""

    host: str
    kind: str
    namespace: str
    name: str
    created_at: str
    path: str
    has_tls: bool
    annotations: dict[str, str]
    """Those for fivenines, without their prefix."""
    query: str
    """The :func:`query_of` the entry that has listed it."""

    found_at: float
    scheme: Scheme | None = None
    """The scheme over which it has worked. Until it has, it is not watched."""
    is_scheme_borrowed: bool = False
    """True while it has only the scheme of the route whose place it has taken. Its own may be the other."""
    deleted_at: float | None = None
    incident: str = ""
    """The incident in which its service has paged since it was deleted."""

    @property
    def key(self) -> tuple[str, str, str, str]:
        """The fields that identify it from one listing to the next."""
        return self.host, self.kind, self.namespace, self.name

    @property
    def place(self) -> tuple[str, str, str]:
        """The fields that it shares with a route that replaces it, as after a move to an HTTPRoute."""
        return self.host, self.namespace, self.probed_path

    @property
    def origin(self) -> ClusterObject:
        """Its object."""
        return ClusterObject(self.kind, self.namespace, self.name, self.deleted_at)

    @property
    def probed_path(self) -> str:
        """The path that its check asks for."""
        return self.annotations.get("path", self.path)

    def url(self, scheme: Scheme) -> str:
        """Return the URL that its check asks for. The host is a name, and never an IPv6 address."""
        return urlunsplit((scheme, self.host, self.probed_path, "", ""))

    @property
    def schemes_to_try(self) -> tuple[Scheme, ...]:
        """The schemes over which it has yet to be tried, the better first."""
        own_scheme = None if self.is_scheme_borrowed else self.scheme
        if self.deleted_at is not None or own_scheme == "https":
            return ()
        # With a certificate, plain HTTP is mostly redirected by the controller, and says nothing about the backend.
        if self.has_tls:
            return ("https",)
        return () if own_scheme else ("https", "http")

    def working_over(self, scheme: Scheme | None) -> Route:
        """Return it with the scheme over which it has just worked, if there is one."""
        return msgspec.structs.replace(self, scheme=scheme, is_scheme_borrowed=False) if scheme else self

    def entry_among(self, entries: Sequence[KubernetesEntry]) -> KubernetesEntry | None:
        """Return the entry that has listed it. If that has been edited since, any entry for its domain stands in."""
        covering = [entry for entry in entries if entry.covers(self.host)]
        own = [entry for entry in covering if query_of(entry) == self.query]
        return next(iter(own or covering), None)


def query_of(entry: KubernetesEntry) -> str:
    """Return a text for the settings that decide which objects an entry lists."""
    return f"{entry.server} {','.join(sorted(entry.namespaces))} {entry.selector}"


def oldest_first(route: Route) -> tuple[float, str, tuple[str, ...]]:
    """Return a key that sorts routes by when they were found, and then by the age of their objects.

    The object's age alone would not do, because a host can be added to an old object.
    """
    return route.found_at, route.created_at, route.key
