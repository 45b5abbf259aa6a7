"""Bring the remembered routes up to date with what the API server has listed (pure).

A route that is no longer listed is marked as deleted. :mod:`fivenines.kubernetes.deleted` decides when it is dropped.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from fivenines.config.discover import HOST_NAME, KubernetesEntry
from fivenines.kubernetes.annotations import is_ignored, mistake_in, own_annotations
from fivenines.kubernetes.objects import RoutingObject
from fivenines.kubernetes.route import Route, oldest_first, query_of

MAX_ROUTES = 2_000
MAX_ROUTES_OF_NAMESPACE = 1_000
"""This keeps one namespace from taking all the room."""


class Listing(NamedTuple):
    """The objects of one entry. They are None if they could not be listed."""

    entry: KubernetesEntry
    objects: Sequence[RoutingObject] | None


class Remark(NamedTuple):
    """The reason for skipping a route or its annotations. ``needs_attention`` is False if that is likely intended."""

    route: Route
    reason: str
    needs_attention: bool = True

    def __str__(self) -> str:
        return f"{self.route.host} ({self.route.origin}): {self.reason}"


def unanswered_queries(listings: Sequence[Listing]) -> set[str]:
    """Return the query of each entry that could not be listed."""
    return {query_of(listing.entry) for listing in listings if listing.objects is None}


def follow_listings(
    remembered: Sequence[Route], listings: Sequence[Listing], now: float
) -> tuple[list[Route], list[Remark]]:
    """Return the routes to remember, the oldest first, and the remarks on those that are skipped."""
    entries = [listing.entry for listing in listings]
    unanswered = unanswered_queries(listings)
    # Routes whose entry has had no answer stay as they are.
    kept = {route.key: route for route in remembered if route.query in unanswered}
    earlier = {route.key: route for route in remembered if route.key not in kept}
    listed, remarks = _listed_routes(listings, now)
    # An object that takes the place of a watched one need not work first, or a move during an outage would hide that.
    watched = {route.place: route for route in remembered if route.scheme}
    listed = [route for route in listed if route.key not in kept]
    listed = [_with_memory(route, earlier.get(route.key) or watched.get(route.place)) for route in listed]

    owners = _owners([*remembered, *listed])
    namespaces = [route.namespace for route in remembered]
    for route in sorted(listed, key=oldest_first):
        last_form = earlier.pop(route.key, None)
        entry = route.entry_among(entries)
        assert entry is not None
        if is_ignored(route):
            remarks.append(Remark(route, "it has fivenines/ignore", needs_attention=False))
        elif route.namespace != owners[route.host]:
            reason = f"the host belongs to the namespace {owners[route.host]} while fivenines knows a route there"
            remarks.append(Remark(route, reason))
        elif mistake := mistake_in(route, entry):
            remarks.append(Remark(route, f"{mistake}; it keeps its last good form" if last_form else mistake))
            if last_form:
                kept[route.key] = replace(last_form, deleted_at=None, incident="")
        elif last_form:
            kept[route.key] = route
        elif len(namespaces) >= MAX_ROUTES or namespaces.count(route.namespace) >= MAX_ROUTES_OF_NAMESPACE:
            limits = f"{MAX_ROUTES:,} routes, and {MAX_ROUTES_OF_NAMESPACE:,} in a namespace"
            remarks.append(Remark(route, f"fivenines discovers at most {limits}"))
        else:
            kept[route.key] = route
            namespaces.append(route.namespace)

    for route in earlier.values():
        if unlisted := _unlisted(route, entries, now, is_listing_whole=not unanswered):
            kept[route.key] = unlisted
    return sorted(kept.values(), key=oldest_first), remarks


def routes_to_try(routes: Sequence[Route], remembered: Sequence[Route]) -> Iterator[Route]:
    """Yield the routes whose scheme a probe can show now.

    One that has borrowed HTTPS waits until the lender is no longer ``remembered``, because the lender may answer in its
    place, even just after its deletion. That success would bind the route to HTTPS, and it would later page falsely.
    """
    lenders = {route.place for route in remembered if route.scheme == "https" and not route.is_scheme_borrowed}
    for route in routes:
        has_to_wait = route.is_scheme_borrowed and route.place in lenders
        if route.schemes_to_try and not has_to_wait:
            yield route


def _listed_routes(listings: Sequence[Listing], now: float) -> tuple[list[Route], list[Remark]]:
    """Return each route whose host may be probed once, for the first entry that covers it, and remarks on the others."""
    covered: dict[tuple[str, ...], Route] = {}
    others = {}
    for entry, objects in listings:
        for route in _routes_of(objects or (), query_of(entry), now):
            if HOST_NAME.fullmatch(route.host) and entry.covers(route.host):
                covered.setdefault(route.key, route)
            else:
                others[route.key] = route
    skipped = [route for key, route in others.items() if key not in covered]
    return list(covered.values()), [Remark(route, _why_not(route.host), needs_attention=False) for route in skipped]


def _routes_of(objects: Sequence[RoutingObject], query: str, now: float) -> Iterator[Route]:
    for each in objects:
        for host, path in each.paths_by_host().items():
            yield Route(
                host=host,
                kind=each.kind_name,
                namespace=each.metadata.namespace,
                name=each.metadata.name,
                created_at=each.metadata.creation_timestamp,
                path=path,
                has_tls=each.has_tls(host),
                annotations=own_annotations(each.metadata.annotations),
                query=query,
                found_at=now,
            )


def _why_not(host: str) -> str:
    if not host:
        return "it names no host"
    return "a wildcard names no host to probe" if "*" in host else "the host is outside domains"


def _with_memory(listed: Route, earlier: Route | None) -> Route:
    """Return a listed route with what is known of it. An object that is made anew keeps its claim to the host."""
    if earlier is None:
        return listed
    known = replace(listed, created_at=earlier.created_at, found_at=earlier.found_at, scheme=earlier.scheme)
    # A host that had its own certificate is used over HTTPS. Falling back to HTTP would hide a move that has lost it.
    borrows_now = earlier.key != listed.key and not earlier.has_tls
    return replace(known, is_scheme_borrowed=earlier.is_scheme_borrowed or borrows_now)


def _owners(routes: Sequence[Route]) -> dict[str, str]:
    """Return the namespace of each host's oldest route.

    A deleted route counts while it is remembered. Otherwise another namespace could end the page about its loss.
    """
    return {route.host: route.namespace for route in sorted(routes, key=oldest_first, reverse=True)}


def _unlisted(route: Route, entries: Sequence[KubernetesEntry], now: float, *, is_listing_whole: bool) -> Route | None:
    """Return what is remembered of a route that has not been listed, if anything."""
    entry = route.entry_among(entries)
    if entry is None or route.scheme is None:
        return None
    if query_of(entry) != route.query:  # its entry was edited, and is meant to leave it out
        return None if is_listing_whole else route
    if entry.when_removed == "forget":
        return None
    return replace(route, deleted_at=route.deleted_at or now)
