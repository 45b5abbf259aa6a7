"""Describe an incident that probes of DynamoDB or of the bundled store found (pure)."""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from cfa.incidents.incident import Incident
from cfa.incidents.needed_tables import owner_of_resource
from cfa.messages.description import Description, Situation, response_facts
from cfa.messages.gaps import is_state_unknown
from cfa.messages.message import Fact
from cfa.phrases.failures import example_of, failure_phrase
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.reasons import step_of
from fivenines_core.model.resources import STORE, service_of


class ScopeWording(NamedTuple):
    """The wording for a scope that has all of the space-separated ``keys``.

    A scope says where requests fail, such as ``{"zone": "az1"}``. ``where`` and the ``steps`` that the reader should
    take are templates for its values.
    """

    keys: str
    where: str
    steps: tuple[str, ...]


# In these scopes only certain canaries see failures, so the fault is likely to be theirs and not the store's.
_OBSERVERS = ("observer", "observer_zone")
PLACES = (
    ScopeWording("observer", "only from canary {observer}", ("check the network, clock and load of {observer}",)),
    ScopeWording("observer_zone", "only from {observer_zone}", ("check the network and resolver of {observer_zone}",)),
    ScopeWording("version", "on version {version}", ("roll back version {version}, or stop its deployment",)),
    ScopeWording(
        "from node",
        "between {from} and {node}",
        ("check the network between {from} and {node}", "move leaders away from {node} meanwhile"),
    ),
    ScopeWording("node", "on storage node {node}", ("take {node} out of service", "check its disk and its log")),
    ScopeWording("router", "on server {router}", ("take {router} out of the load balancer or DNS", "check its log")),
    ScopeWording(
        "table partition",
        "in partition {partition} of table {table}",
        ("check the partition's leader and replicas", "look for a hot key, which needs a split"),
    ),
    ScopeWording("table", "in table {table}", ("check the table's capacity and recent changes", "notify its owners")),
    ScopeWording(
        "zone endpoint",
        "at endpoint {endpoint} in {zone}",
        ("take {endpoint} in {zone} out of DNS", "check the listeners and certificates in {zone}"),
    ),
    ScopeWording(
        "endpoint",
        "at endpoint {endpoint}",
        ("send customers to another endpoint", "check the endpoint's DNS, certificate and load balancer"),
    ),
    ScopeWording(
        "zone", "in zone {zone}", ("shift traffic away from {zone}", "check its power, network and deployments")
    ),
    ScopeWording("operation", "for operation {operation}", ("check what was deployed for this operation",)),
    ScopeWording("service", "", ("check the provider's status page and your recent changes",)),
    ScopeWording(
        "region",
        "across region {region}",
        ("stop deployments, then check what all zones share", "start with DNS, certificates and authentication"),
    ),
    ScopeWording("", "", ("find what the failed requests have in common",)),
)
"""Most specific first."""

_CONNECTIONS = {"fresh": " on new connections", "pooled": " on reused connections"}
_SERVERS = {"silent": "unreachable too", "bad": "they show errors too", "ok": "they show no errors"}


def place_of(scope: dict[str, str]) -> ScopeWording:
    """Return the wording for a scope, with its values filled in."""
    place = next(place for place in PLACES if set(place.keys.split()) <= scope.keys())
    return ScopeWording(
        place.keys, place.where.format_map(scope), tuple(step.format_map(scope) for step in place.steps)
    )


def services_in(incident: Incident) -> tuple[str, ...]:
    """Return the services whose tables an incident is about. Tables of no service belong to the bundled store."""
    if incident.scope.service:
        return (incident.scope.service,)
    if incident.is_about_slow_service:
        return incident.services
    resources = incident.blast_radius.resources or (incident.scope.resource,)
    return tuple(sorted({service_of(resource) or STORE for resource in resources}))


def operations_text(incident: Incident) -> str:
    """Return ``reads``, ``writes`` or both."""
    return " and ".join(f"{operation}s" for operation in incident.operations) or "requests"


def describe_store(situation: Situation) -> Description:
    """Describe where which operations fail, and what the servers' own metrics show."""
    incident = situation.incident
    place = place_of(incident.scope)
    services = services_in(incident)
    reason = incident.main_reason
    name = situation.names(services)
    where = f" {place.where}".rstrip()
    operations = operations_text(incident)
    phrase = failure_phrase(reason, incident.examples)
    if place.keys == "zone" and incident.servers.verdict == "silent" and services == (STORE,):
        problem = f"down in zone {incident.scope.zone}; {operations} fail there"
    elif incident.finding == "correctness":
        problem = f"{phrase}{where}"
    else:
        problem = f"{operations} fail{where}" + (f" ({phrase})" if phrase else "")
    # For these failures the reason says more about what to do than the place does, so its step comes first.
    needs_own_step = incident.finding == "correctness" or reason.startswith(("dns_", "certificate_", "tls_"))
    description = Description(
        topic=f"{name}{where.replace(' only ', ' ')}",
        named=name,
        problem=problem,
        lead=f"Failing{' again' if incident.earlier else ''} {situation.since}{_how_many_fail(incident, place)}.",
        services=services,
        facts=(
            *response_facts(example_of(reason, incident.examples)),
            *dependent_facts(situation),
            *(_server_facts(incident) if services == (STORE,) else ()),
        ),
        spends_budget=place.keys not in _OBSERVERS,
        steps=(*([step_of(reason)] if needs_own_step and place.keys not in _OBSERVERS else []), *place.steps),
    )
    if not is_state_unknown(situation):
        return description
    # The figures are from before a gap in the results, such as a restart of fivenines. The fault may be long over.
    return replace(
        description,
        named=f"{name}, when last measured",
        lead=f"Before the gap, it failed from {situation.time(incident.first_failure_at)}{_how_many_fail(incident, place)}.",
        facts=tuple(dependent_facts(situation)),
        steps=(f"if it still fails, {description.steps[0]}", *description.steps[1:]),
    )


def _how_many_fail(incident: Incident, place: ScopeWording) -> str:
    """Return a text such as ``: 100 % of probes in zone az1``, which is empty if no probes are counted."""
    if not incident.evidence.attempts:
        return ""
    share_in_scope = incident.evidence.share
    text = f": {failed_percent(share_in_scope)} of probes{_CONNECTIONS.get(incident.connection or '', '')}"
    # If the scope has only some of the store's probes, the text also says what that means for the whole store.
    scope_size = incident.blast_radius.share_of_region
    is_in_store = place.keys not in _OBSERVERS and services_in(incident) == (STORE,)
    if place.where and is_in_store and 0 < scope_size < 1:
        text += f" {place.where} ({failed_percent(share_in_scope * scope_size)} of the store's total)"
    return text


def dependent_facts(situation: Situation) -> Iterator[Fact]:
    """Name the services that need the failing tables. The page usually goes out before their own failure is certain."""
    inventory = situation.inventory
    owners = {owner_of_resource(resource, inventory) for resource in situation.incident.blast_radius.resources}
    if names := [name for name in inventory.services if owners & inventory.dependencies_of(name)]:
        yield Fact("Needed by", situation.names(names))


def _server_facts(incident: Incident) -> Iterator[Fact]:
    """Yield what the servers' own metrics show, if they were scraped."""
    if state := _SERVERS.get(incident.servers.verdict):
        is_blocked = incident.finding == "never_arrived" and incident.servers.verdict == "ok"
        yield Fact("Servers' metrics", "the servers are up, but requests do not reach them" if is_blocked else state)
