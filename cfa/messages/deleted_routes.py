"""Say that the routes of failing services were deleted in Kubernetes, and what to do if that was intended (pure)."""

from collections.abc import Iterator, Sequence

from cfa.messages.description import Situation
from cfa.phrases.names import some_of
from fivenines_core.wire.incident import AffectedService


def deletion_remarks(situation: Situation, failing: Sequence[AffectedService]) -> Iterator[str]:
    """Yield the sentences about deleted routes; none if there are no such routes."""
    deletions: dict[str, None] = {}  # one object may have served several hosts
    without_route = []
    for affected in failing:
        service = situation.inventory.services.get(affected.service)
        routes = service.discovered_from if service else ()
        for route in routes:
            if route.deleted_at is not None:
                deletions[f"{route} at {situation.time(route.deleted_at)}"] = None
        if routes and all(route.deleted_at is not None for route in routes):
            without_route.append(affected.service)
    if deletions:
        yield f"{'A route was' if len(deletions) == 1 else 'Routes were'} deleted: {some_of(list(deletions))}."
    if without_route:
        yield f"If that was intended, resolve this incident to stop watching {situation.names(without_route)}."
