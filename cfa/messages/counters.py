"""Describe an incident found in request counts: failing tables, or slow responses (pure).

Failures are described here if they are those of database tables: of a ``dynamodb:`` service, or of ``STORE``, the name
for the tables that belong to no service. Any other service's failing traffic goes into its own alert
(``has_traffic_alert``).
Slow responses are described here for every service.

The title names the incident's scope, in which ``table`` may also hold a part:

    a table of STORE                    table=orders    writes fail in table orders
    a group of tables                   group=billing   writes fail in the tables of billing
    a table of a ``dynamodb:`` service  table=db/users  requests fail on users
    a part of any other service         table=api/acme  slow responses for tenant acme
    a whole service                     service=api     slow responses
"""

from typing import NamedTuple

from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.messages.store import dependent_facts, operations_text, services_in
from cfa.phrases.names import MAX_NAME_CHARS, MAX_NAMES, some_of
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.requests import short_request
from fivenines_core.model.resources import STORE, without_owner
from fivenines_core.wire.part import SUM_OF_PARTS, parse_name
from fivenines_core.wire.traffic import UNSPLIT

PAUSE_SECONDS = 60.0
"""If the current slowness began at least this long after the incident, it is described as having come back.

A smaller difference may only be due to the rounding of the incident's start.
"""
SOURCES = {
    "server": "as counted by its servers",
    "client": "as counted by customers' SDKs",
    "both": "and both its servers and customers' SDKs count failures",
}


class _SlowCheckOrPart(NamedTuple):
    name: str
    since: float
    latency: str | None


def describe_counters(situation: Situation) -> Description:
    """Describe failing requests, and say who counted them."""
    incident = situation.incident
    services = services_in(incident)
    name = situation.names(services)
    where = _where(situation)
    is_store = services == (STORE,)
    is_masked = incident.finding == "masked_by_retries"
    configured = situation.inventory.services
    is_probed = any(configured[each].probes_per_second for each in services if each in configured)
    step = "check the tables' capacity and recent changes" if is_store else "check its log and its last deployment"
    return Description(
        topic=f"{name}{where}",
        named=name,
        problem=f"{operations_text(incident) if is_store else 'requests'} fail{where}",
        lead=f"{_counts(situation)} have failed {situation.since}, {SOURCES[incident.side]}.",
        services=services,
        facts=(
            *([Fact("Customers", "their calls succeed after retries")] if is_masked else []),
            *_worst_facts(situation),
            *(dependent_facts(situation) if is_store else ()),
        ),
        spends_budget=is_store or is_probed,  # whether the message may give the cost as a share of the error budget
        steps=(step,),
    )


def describe_slowness(situation: Situation) -> Description:
    """Describe responses that take longer than their latency objective allows."""
    incident = situation.incident
    services = services_in(incident)
    name = situation.names(services)
    where = _where(situation)
    too_long = "too long" if incident.slow_ms is None else f"over {incident.slow_ms:,g} ms"
    lead = f"{_counts(situation)} have taken {too_long} {situation.since}."
    slow = _slow_checks_and_parts(situation)
    began = min((each.since for each in slow), default=0.0)
    if began >= incident.first_failure_at + PAUSE_SECONDS:
        first = situation.time(incident.first_failure_at)
        lead = (
            f"Slow since {situation.time(began)}, and earlier at {first}. {_counts(situation)} have taken {too_long}."
        )
    latencies = "; ".join(f"{each.name} {each.latency}".lstrip() for each in slow[:MAX_NAMES])
    is_only_one_slow = len(slow) == 1 and bool(incident.scope.service)
    on_check_or_part = f" on {slow[0].name}" if is_only_one_slow and slow[0].name else ""
    zone = f" in {incident.scope.zone}" if incident.scope.zone else ""
    version = f" with version {incident.scope.version}" if incident.scope.version else ""
    return Description(
        topic=f"{name}{where}",
        named=name,
        problem=f"slow responses{where or on_check_or_part}{zone}{version}",
        lead=lead,
        services=services,
        facts=(Fact("Slow responses", latencies),) if slow else _worst_facts(situation),
        steps=("check its load, its dependencies and its last deployment",),
        recovery="fast again",
    )


def _slow_checks_and_parts(situation: Situation) -> list[_SlowCheckOrPart]:
    """Return what is slow now. The incident stores each check or part as one of its examples."""
    return [
        _SlowCheckOrPart(name=_short_name(situation, example.check), since=example.at, latency=example.detail)
        for example in situation.incident.examples
    ]


def _short_name(situation: Situation, name: str) -> str:
    """Return the request of a check, or the name of a part. Among several services, the full name says more."""
    first, *others = services_in(situation.incident)
    if others:
        return name
    service = situation.inventory.services.get(first)
    check = service.checks.get(name) if service else None
    if check:
        return shorten(short_request(check.request), MAX_NAME_CHARS) if check.request else without_owner(name)
    if without_owner(name) == UNSPLIT:
        return ""
    return _labelled_part(situation, name) or without_owner(name)


def _labelled_part(situation: Situation, name: str) -> str:
    """Return ``tenant acme`` for ``api/acme``, or "" if no label divides the service."""
    part = parse_name(name)
    service = situation.inventory.services.get(part.service)
    labels = set(service.part_labels.values()) - {""} if service else set()
    if not labels or part.name in (SUM_OF_PARTS, UNSPLIT):
        return ""
    return f"{' or '.join(sorted(labels))} {part.name}"


def _counts(situation: Situation) -> str:
    evidence = situation.incident.evidence
    return f"{evidence.failures:,} of {evidence.attempts:,} requests ({failed_percent(evidence.share)})"


def _where(situation: Situation) -> str:
    """Return a text such as `` for tenant acme`` or `` in several tables`` for the end of a title, or nothing."""
    scope = situation.incident.scope
    resources = situation.incident.blast_radius.resources
    services = services_in(situation.incident)
    has_database_tables = not all(map(situation.inventory.has_traffic_alert, services))
    if not has_database_tables:
        part = _labelled_part(situation, scope.resource)
        return f" for {part}" if part else ""
    is_store = services == (STORE,)
    if scope.resource:
        return f" in table {scope.resource}" if is_store else f" on {without_owner(scope.resource)}"
    if "group" in scope:
        return f" in the tables of {scope['group']}"
    if len(resources) > 1:
        return " in several tables" if is_store else " on several routes"
    return ""


def _worst_facts(situation: Situation) -> tuple[Fact, ...]:
    """Name the worst routes or tables. The incident lists only the first few dozen, so no total is given."""
    resources = situation.incident.blast_radius.resources
    names = list(resources[:MAX_NAMES])
    if len(services_in(situation.incident)) == 1:  # the title names the service, so ``api/acme`` becomes ``acme``
        names = [without_owner(resource) or resource for resource in names]
    return (Fact("Worst", some_of(names)),) if len(resources) > 1 else ()
