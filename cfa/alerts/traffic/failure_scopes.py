"""Give each failure of a service's traffic its own scope, which mutes and routes look at (pure).

A scope names a part by the resource ``SERVICE/PART``. The routes in ``config.routes`` are not parts of a
service: they decide where notifications go.
"""

import fnmatch
from collections import defaultdict
from collections.abc import Collection, Sequence
from collections.abc import Set as AbstractSet

from cfa.config import CfaConfig
from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure
from cfa.incidents.silence import Mute, matches, patterns_in
from fivenines_core.wire.part import Part, parse_name, parts_among
from fivenines_core.wire.scope import Scope

MAX_LISTED_PARTS = 20
"""An incident lists at most this many failing parts, plus every one that a notification route names."""


def scope_of_part(service: str, part: str) -> Scope:
    """Return the scope of a tenant or a route."""
    return Scope(resource=str(Part(service, part)))


def routed_parts(config: CfaConfig) -> defaultdict[str, set[str]]:
    """Return the parts that a route or an escalation names, by service."""
    names = [name for route in config.routes for name in route.tables]
    names += [name for route in config.routes for key in ("service", "table") for name in route.scope.get(key, ())]
    names += [name for escalation in config.escalations for name in escalation.services]
    parts = defaultdict(set)
    for part in parts_among(map(parse_name, names)):
        parts[part.service].add(part.name)
    return parts


def listed_parts(
    failures: Sequence[TrafficFailure], failing_alike: AbstractSet[str], routed: AbstractSet[str]
) -> list[str]:
    """Return the failing parts that an incident lists.

    ``routed`` are the parts that a notification route or an escalation names. ``failing_alike`` are those that fail
    along with the whole service, which are listed only if they are routed.
    """
    failing: set[str] = set()
    for failure in failures:
        if failure.echo_of:  # it only seems to be a failure of the whole service, and names the parts behind it
            failing.update(failure.echo_of)
        elif failure.part != WHOLE:
            failing.add(failure.part)
    first_by_name = sorted(failing)[:MAX_LISTED_PARTS]
    return sorted({*first_by_name, *(routed & failing), *(routed & failing_alike)})


def muted_parts(service: str, parts: Collection[str], mutes: Sequence[Mute], region: str) -> set[str]:
    """Return the parts whose pages are muted by their name. A mute of the whole service applies to its alert instead."""
    muted = set()
    for mute in mutes:
        pattern = mute.scope.get("table")
        if pattern is None or matches("table", pattern, service):
            continue
        # Of 10,000 tenants, only those with a matching name are looked at closely.
        parts_by_resource = {str(Part(service, part)): part for part in parts}
        patterns = {pattern, *patterns_in("table", pattern)}
        matching = {resource for each in patterns for resource in fnmatch.filter(parts_by_resource, each)}
        for resource in matching:
            # The incidents of services always have the operation "read".
            if mute.applies_to("page", ("read",), Scope(region=region, service=service, resource=resource)):
                muted.add(parts_by_resource[resource])
    return muted
