"""Look at the clusters once: list their objects, follow the routes, and try the new ones (shell)."""

import asyncio
from collections.abc import Sequence
from typing import NamedTuple

from fivenines.config import Config
from fivenines.config.discover import KubernetesEntry
from fivenines.kubernetes.api import ListingFailed, list_objects
from fivenines.kubernetes.deleted import without_replaced
from fivenines.kubernetes.listing import Listing, Remark, follow_listings, routes_to_try, unanswered_queries
from fivenines.kubernetes.route import Route
from fivenines.kubernetes.services import service_name, written_names
from fivenines.kubernetes.trial import Trial

NOT_WORKING_REMEDY = "if it has no page there, set the annotation fivenines/path, fivenines/status or fivenines/ignore"


class Findings(NamedTuple):
    """The routes, the oldest first, and what keeps some of them from being watched."""

    routes: list[Route]
    remarks: list[Remark]
    not_working: dict[tuple[str, ...], str]
    """By its key, how each route has failed that is still waited for."""
    failures: list[str]
    """Why entries could not be listed."""
    unanswered: set[str]
    """The queries of those entries."""
    empty_entries: list[KubernetesEntry]
    """The entries without any object. A misspelt namespace gives such an empty list, and no error."""


async def find_routes(remembered: Sequence[Route], config: Config, now: float, trial_seconds: float) -> Findings:
    """Return what the clusters have now. The hosts that the file has for itself are not probed."""
    failures = []

    async def listing_of(entry: KubernetesEntry) -> Listing:
        try:
            return Listing(entry, await list_objects(entry))
        except ListingFailed as error:
            failures.append(str(error))
            return Listing(entry, None)

    listings = await asyncio.gather(*map(listing_of, config.discovery_entries))
    routes, remarks = follow_listings(remembered, listings, now)

    written = written_names(config)
    wanted = [route for route in routes_to_try(routes, remembered) if route.entry_among(config.discovery_entries)]
    trial = Trial(config)
    await trial.run([route for route in wanted if service_name(route.host) not in written], trial_seconds)
    routes = [route.working_over(trial.schemes.get(route.key)) for route in routes]

    return Findings(
        routes=without_replaced(routes),
        remarks=[remark for remark in remarks if service_name(remark.route.host) not in written],
        not_working=trial.problems,
        failures=list(dict.fromkeys(failures)),
        unanswered=unanswered_queries(listings),
        empty_entries=[entry for entry, objects in listings if objects == []],
    )


def nothing_found(entry: KubernetesEntry) -> str:
    """Say that an entry has no objects."""
    place = f"the namespace {' or '.join(entry.namespaces)}" if entry.namespaces else "any namespace"
    matching = f" matches {entry.selector}" if entry.selector else " exists"
    return f"no Ingress or HTTPRoute{matching} in {place}; check namespaces and selector"
