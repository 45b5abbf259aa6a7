"""Check that the zones, services, tables and other names given in options exist (shell).

Without this check, a silence, maintenance window or exclusion with a misspelt name would be accepted and do nothing.
The names in a scope (``--scope key=pattern``) are looked up in the alarm engine. Those in an exclusion are looked up in
the ledger, the collector's database of request counts.
"""

import contextlib
import time
from collections import defaultdict
from collections.abc import Collection, Mapping
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Annotated
lazy import asyncio

import typer

from cfa.incidents.incident import with_service_as_resource
from cfa.incidents.silence import SCOPE_KEYS, patterns_in
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.clients.instance import Instance
from fivenines.clients.ledger import CollectorUnreachable, LedgerClient
from fivenines.commands.shared.output import fail
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.resources import service_of
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.categories import OperationClass, Source
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.scope import Scope
lazy from fivenines.commands.shared.ledger_offline import names_offline

AnywayOption = Annotated[bool, typer.Option("--anyway", help="Accept a name that does not exist yet.")]

MAX_NAMES_SHOWN = 20
MAX_RESOURCES = 1000
ALWAYS_LISTED = ("service", "endpoint", "table")
"""Scope keys for which the alarm engine lists every name once it has probe results.

For these keys, an empty list means that no such name exists.
"""


def suggest_names(value: str, names: Collection[str]) -> str:
    """Return a hint with the name closest to ``value`` and the first few of ``names``."""
    close = similar_names(value, names)
    suggestion = f"Did you mean {close[0]}? " if close else ""
    if remedy := unknown_name_remedy(value):
        suggestion += f"{remedy.capitalize()}. "
    elif "," in value:
        suggestion += "This option takes one name, so run the command once for each. "
    more = f" and {len(names) - MAX_NAMES_SHOWN:,} more" if len(names) > MAX_NAMES_SHOWN else ""
    return f"{suggestion}There are: {', '.join(sorted(names)[:MAX_NAMES_SHOWN]) or 'none'}{more}."


def check_scope(scope: Mapping[str, str], client: AlarmEngineClient, instance: Instance) -> None:
    """Exit with status 2 if a pattern in a silence or maintenance scope matches nothing the alarm engine knows."""
    try:
        _check_patterns(scope, _known_names(client, instance), client)
    except EngineUnreachable:  # a slow status request during an outage must not prevent a silence
        typer.echo("Warning: the names cannot be fetched, so the scope is not checked.", err=True)


def _check_patterns(scope: Mapping[str, str], known: Mapping[str, set[str]], client: AlarmEngineClient) -> None:
    """Report each pattern that matches no ``known`` name, no resource with request counts and no past incident."""
    patterns = [(key, pattern) for key, value in scope.items() for pattern in patterns_in(key, value)]
    for key, pattern in patterns:
        names = known.get(key, set())
        if key not in SCOPE_KEYS or _matches_any(pattern, names):  # the alarm engine itself rejects unknown keys
            continue
        # A service or table that nobody probes may still have request counts. The alarm engine keeps those of a service
        # under a resource's name too.
        resources = resource_names(client, pattern) if key in ("table", "service") else set()
        names_with_counts = {service for resource in resources if (service := service_of(resource))}
        if key == "table":
            names_with_counts |= resources
        in_incidents = {incident.scope[key] for incident in client.incidents() if key in incident.scope}
        if not _matches_any(pattern, names_with_counts | in_incidents):
            # The lists of names need not have an address that is given as an IP address.
            is_address = key == "router" and any(sign in pattern for sign in ".:")
            is_list_complete = key in known and not is_address and len(resources) < MAX_RESOURCES
            _report_unknown(key, pattern, (names | names_with_counts) if is_list_complete else None)


def resource_names(client: AlarmEngineClient, name: str) -> set[str]:
    """Return ``{name}`` if the alarm engine knows that resource; otherwise return up to ``MAX_RESOURCES`` known ones."""
    with contextlib.suppress(RequestRejected):
        if client.table(name)["views"]:
            return {name}
    with contextlib.suppress(RequestRejected):
        return {row["table"] for row in client.tables("burned", MAX_RESOURCES)["tables"]}
    return set()


def check_exclusion_filters(
    filters: Mapping[str, str], start: float, end: float, client: LedgerClient, folder: Path
) -> None:
    """Exit with status 2 if an exclusion names something that is not in the ledger; may raise ``OSError``."""
    now = time.time()
    fixed_values: dict[str, set[str]] = {"vantage": set(Source), "operation": set(OperationClass)}
    for key, value in filters.items():
        try:
            # The last hour is searched first, then the excluded span.
            names = fixed_values.get(key) or _names_in_ledger(client, key, now - 3600, now + INTERVAL_SECONDS)
            if value not in names and start < end:
                names |= _names_in_ledger(client, key, start - INTERVAL_SECONDS, end + INTERVAL_SECONDS)
        except CollectorUnreachable:
            names = fixed_values.get(key) or names_offline(folder, key)
        if value not in names:
            _report_unknown(key, value, names or None)


def _names_in_ledger(client: LedgerClient, key: str, start: float, end: float) -> set[str]:
    params = {"start": f"{max(start, 0):.0f}", "end": f"{end:.0f}", "by": key}
    return {name for row in asyncio.run(client.get("/v1/intervals", params)) if (name := row["series"].get(key))}


def _known_names(client: AlarmEngineClient, instance: Instance) -> dict[str, set[str]]:
    """Return the known names for each scope key, from the alarm engine's status and from the configuration.

    A key is absent if nothing is known about its names, so that an unknown name is only worth a warning. A key with an
    empty set certainly has no names.
    """
    status = client.status()
    scopes = [{"region": status.region}, *(row.scope for row in status.availability)]
    scopes += [{"zone": cell.zone, "endpoint": cell.check, "operation": cell.operation} for cell in status.matrix]
    scopes += [{"zone": target.zone, target.role: target.target} for target in status.targets]
    scopes += [{"service": name} for name in instance.services]
    scopes += [{"endpoint": name} for name in instance.endpoints]
    known: dict[str, set[str]] = defaultdict(set)
    has_probe_results = bool(status.matrix)
    if has_probe_results:
        known |= {key: set() for key in ALWAYS_LISTED}
    else:
        known["zone"] = set(instance.zones)
    for scope in scopes:
        for key, name in with_service_as_resource(Scope(scope)).items():
            if name:
                known[key].add(name)
    # These two keys name the zone from which a failure was seen.
    return {**known, "observer_zone": known["zone"], "from": known["zone"]}


def _matches_any(pattern: str, names: Collection[str]) -> bool:
    return any(fnmatchcase(name, pattern) for name in names)


def _report_unknown(key: str, value: str, names: Collection[str] | None) -> None:
    """Exit with an error for an unknown value, or only warn if there is no complete list of ``names``."""
    if key == "table" and service_of(value):
        key = "part"
    if names is not None:
        fail(
            f"No {key} is called {value!r}. {suggest_names(value, names)} For one that will exist later, add --anyway."
        )
    typer.echo(f"Warning: fivenines cannot confirm that {key} {value!r} exists. Check the spelling.", err=True)
