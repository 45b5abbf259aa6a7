"""Describe an incident that a service's own checks or its real traffic showed (pure).

A service has ``only_traffic`` if its real requests fail but no check does. It is a *mere stop* if those requests have
gone missing and nothing is known to have failed. If an incident has a cause, that service is listed first.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cfa.incidents.incident import Incident, outages_in
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.messages.current_facts import without_older_facts
from cfa.messages.deleted_routes import deletion_remarks
from cfa.messages.description import Description, Situation, latest_start, response_facts, went_down_at
from cfa.messages.leads import lead_facts
from cfa.messages.message import Fact, ServiceRow
from cfa.messages.stops import is_plain_stop, stop_lead, stop_recovery, stop_step
from cfa.messages.traffic import (
    first_step,
    how_much_fails,
    how_requests_fail,
    outstanding_parts,
    traffic_facts,
    traffic_remarks,
    who_sees_it,
)
from cfa.migrations.readers.incidents import affected_from_totals
from cfa.phrases.failures import example_of
from cfa.phrases.names import some_of
from fivenines_core.model.formatting import duration, failed_percent, join_names
from fivenines_core.model.grouping import group_by
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.reasons import phrase_of, step_of
from fivenines_core.model.requests import short_request
from fivenines_core.model.stops import is_mere_stop
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import TRAFFIC_STOPPED

MAX_ROWS = 10
APART_SECONDS = 10.0
"""If services began to fail further apart than this, each row has its own time."""


def describe_checks(situation: Situation) -> Description:
    """Describe one failing service, several that fail together, or a location that cannot reach them."""
    incident = situation.incident
    affected_services = incident.affected or affected_from_totals(incident)
    affected_services = tuple(map(without_older_facts, affected_services))
    failing = [each for each in affected_services if each.state != "recovered"] or affected_services
    first = failing[0]
    examples = [example for example in incident.examples if example.check in first.checks]
    responses = response_facts(example_of(first.reason, examples))
    if location := incident.scope.location:
        return _describe_location(situation, location, failing, tuple(responses))
    rows = _rows(situation, affected_services, with_origin=not _share_locations(situation.inventory, failing))
    sentences = [
        _since_when(situation, failing),
        *_remembered_address_remark(situation, failing),
        *deletion_remarks(situation, failing),
        *_remarks_on_traffic(affected_services),
        *_blip_remark(situation, failing),
    ]
    named, problem = _named_and_problem(situation, failing)
    description = Description(
        topic=situation.names([each.service for each in affected_services]),
        named=named,
        problem=problem,
        lead=" ".join(sentences),
        services=_most_relevant_first(incident, failing),
        rows=tuple(rows) if len(affected_services) > 1 else (),
        where=tuple(lead_facts(situation, failing)),
        facts=(
            *responses,
            *_traffic_facts(situation.inventory, failing),
            *(_healthy_facts(situation, first) if len(affected_services) == 1 else ()),
        ),
        steps=tuple(_steps(situation, failing)),
    )
    if not is_mere_stop(*affected_services):
        return description
    # Each kind of stop has its own words for its end. If the services differ in that, general words are used.
    recovery, *other_wordings = {stop_recovery(each.traffic) for each in affected_services if each.traffic}
    return replace(description, recovery="good requests are back" if other_wordings else recovery)


def _most_relevant_first(incident: Incident, failing: Sequence[AffectedService]) -> tuple[str, ...]:
    """Return the names of the failing services. A message gives the owner and the runbook of the first."""
    if incident.cause:  # it is listed first, and the message says to start with it
        return tuple(each.service for each in failing)
    # A pending service is only named in another's page. Its owner has not been paged.
    pending_last = sorted(failing, key=lambda each: each.state == "pending")
    return tuple(each.service for each in pending_last)


def _named_and_problem(situation: Situation, failing: Sequence[AffectedService]) -> tuple[str | None, str]:
    """Say which services fail and how, in the most specific words that are true of all of them."""
    incident = situation.incident
    first = failing[0]
    names = situation.names([each.service for each in failing])
    phrase = phrase_of(first.reason, first.status)
    place = f" in {incident.scope.zone}" if incident.scope.zone else ""
    place += f" at {incident.scope.address}" if incident.scope.address else ""
    if len(failing) == 1:
        return f"{names}{place}", f"{'intermittent ' if _is_partial(first) else ''}{first.summary}"
    if is_mere_stop(*failing):
        are_alike = all(each.summary == first.summary for each in failing)
        return names, first.summary if are_alike else "good requests are missing"
    if incident.cause:
        others = situation.names([each.service for each in failing[1:]])
        verb = "fails" if len(failing[1:]) == 1 else "fail"
        return situation.names([first.service]), f"{phrase}; {others} {verb} with it"
    if address := _shared_address(situation.inventory, failing):
        place = f" at {address}"
    fail_alike = all(phrase_of(each.reason, each.status) == phrase for each in failing)
    # An alert keeps the reason for which it paged. This is no mere stop, so the phrase for a stop would mislead.
    if fail_alike and first.reason != TRAFFIC_STOPPED:
        return f"{names}{place}", phrase
    return None, f"{names} fail{place or ' at the same time'}"


def _is_partial(affected: AffectedService) -> bool:
    """Return whether only some of a service's probes fail."""
    return not affected.only_traffic and affected.down_since == NEVER


def _shared_address(inventory: Inventory, affected_services: Sequence[AffectedService]) -> str | None:
    """Return the address at which all of them fail, if there is one and it may be the cause."""
    # A discovered host has the address of the ingress controller. If that responds, the fault lies behind it.
    if any(each.status and inventory.is_discovered(each.service) for each in affected_services):
        return None
    address = affected_services[0].address
    if not address or any(each.address != address for each in affected_services):
        return None
    return address.removesuffix(":0")  # a ping has no port, which is recorded as 0


def _since_when(situation: Situation, failing: Sequence[AffectedService]) -> str:
    """Say since when and how badly the services fail, as in "Down since 01:52:14 UTC (31 s), from both locations"."""
    incident = situation.incident
    origin = _origin(situation.inventory, failing[0]) if _share_locations(situation.inventory, failing) else ""
    if all(each.recovered_at for each in failing):
        began = min(latest_start(each, incident) for each in failing)
        ago = duration(situation.at - max(each.recovered_at or 0.0 for each in failing))
        return f"Recovered {ago} ago; watching. It began at {situation.time(began)}."

    # A service that works again, and is only being watched, must not date the others' outage.
    failing = [each for each in failing if not each.recovered_at]
    began = min(latest_start(each, incident) for each in failing)
    since = situation.since_time(began)
    if len(failing) == 1 and (traffic := failing[0].only_traffic):
        again = " again" if failing[0].returns else ""
        # The alert may have begun with a tenant that is muted or has recovered, so the start of what fails now is used.
        since = situation.since_time(max(began, traffic.since))
        if traffic.has_stopped:
            return stop_lead(traffic, since)
        return f"Failing{again} {since}: {how_much_fails(traffic)}. Seen by {who_sees_it(traffic)}."
    if is_mere_stop(*failing):
        if all(is_plain_stop(each.traffic) for each in failing if each.traffic):
            return f"Next to no requests have been counted {since}."
        return f"Good requests have been missing {since}."
    partial = [each for each in failing if _is_partial(each)]
    if len(partial) == len(failing):
        return _how_many_probes_fail(situation, failing, origin)
    is_partly_up = partial or any(
        each.only_traffic or each.healthy_checks or each.healthy_addresses for each in failing
    )
    state = "Failing" if is_partly_up else "Down"
    if all(_has_failed_before(incident, each) for each in failing):
        state += " again"
    down_at = went_down_at(failing)
    if down_at and down_at >= began:  # some probes failed at first, and all of them later
        first = situation.time(incident.first_failure_at)
        return f"{state} {situation.since_time(down_at)}{origin}. The first failure was at {first}."
    if worsening := _worsening(situation, failing):
        return f"{worsening}{origin}. The first failure was at {situation.time(began)}."
    return f"{state} {since}{origin}."


def _how_many_probes_fail(situation: Situation, failing: Sequence[AffectedService], origin: str) -> str:
    """Give the share of failed probes with the start of their own failure. Real requests may have failed earlier."""
    incident = situation.incident
    began = min(max(latest_start(each, incident), each.checks_failed_since) for each in failing)
    sentence = f"{failed_percent(incident.evidence.share)} of probes have failed {situation.since_time(began)}{origin}."
    first_failure_at = min(latest_start(each, incident) for each in failing)
    if began - first_failure_at > APART_SECONDS:
        return f"{sentence} The first failure was at {situation.time(first_failure_at)}."
    return sentence


def _remembered_address_remark(situation: Situation, failing: Sequence[AffectedService]) -> Iterator[str]:
    """Name the services whose probes failed at an address that could not be looked up. They may be healthy."""
    checks = {example.check for example in situation.incident.examples if example.is_address_remembered}
    if services := [each.service for each in failing if not checks.isdisjoint(each.checks)]:
        yield (
            f"No name server answered, so probes of {situation.names(services)} went to the last known address, "
            "which may be out of date."
        )


def _remarks_on_traffic(affected_services: Sequence[AffectedService]) -> Iterator[str]:
    """Yield the remarks on a single service's requests. Several services have them in their rows."""
    first, *others = affected_services
    if first.traffic and not first.recovered_at and not others:
        yield from traffic_remarks(first.traffic)


def _has_failed_before(incident: Incident, affected: AffectedService) -> bool:
    # A service may fail for the first time in an incident that another has reopened.
    return affected.returns is not None or any(outages_in(episode, affected.service) for episode in incident.earlier)


def _worsening(situation: Situation, failing: Sequence[AffectedService]) -> str:
    """Say which check was the latest to go down at all its addresses, and when.

    The text is empty unless a service's outage began smaller than it is now, which its ``worsening`` records.
    """
    worsenings = [(affected.worsening, affected) for affected in failing if affected.worsening]
    if not worsenings:
        return ""
    worsening, affected = max(worsenings, key=lambda pair: pair[0].since)
    since = situation.since_time(worsening.since)
    name = situation.names([affected.service])
    has_one_check = len(affected.checks) + len(affected.healthy_checks) == 1
    if has_one_check:
        return f"{name} has been down everywhere {since}"
    request = _request_of(situation.inventory, affected, worsening.check)
    return f"{request} of {name} has been down {since}"


def _blip_remark(situation: Situation, failing: Sequence[AffectedService]) -> Iterator[str]:
    """Explain a first page that comes before ``page_after`` is over, because earlier short outages (blips) count too.

    The remark is made only if that holds for every service that is due to page.
    """
    due = [each for each in failing if each.was_due]
    seconds = min((each.blip_seconds for each in due), default=0.0)
    incident = situation.incident
    is_first_page = incident.paged_at == incident.opened_at == situation.at
    if is_first_page and seconds >= 1:
        yield f"This pages early, because blips in the last ten minutes add {duration(seconds)}."


def _share_locations(inventory: Inventory, failing: Sequence[AffectedService]) -> bool:
    """Return True if one phrase about locations is true of every service."""
    return len({(frozenset(each.locations), _origin(inventory, each)) for each in failing}) == 1


def _origin(inventory: Inventory, affected: AffectedService) -> str:
    """Return the locations that see a service fail, as in ", from all 3 locations"; nothing if only one exists."""
    locations = sorted(affected.locations)
    if len(locations) > 1 and set(locations) == _assigned_locations(inventory, affected):
        return ", from both locations" if len(locations) == 2 else f", from all {len(locations)} locations"
    if not locations or len(inventory.locations) == 1:
        return ""
    return f", from {some_of(locations)}"


def _assigned_locations(inventory: Inventory, affected: AffectedService) -> set[str]:
    """Return the locations that run the failing checks; all of them if the inventory has none of those checks."""
    service = inventory.services.get(affected.service)
    checks = [service.checks[name] for name in affected.checks if name in service.checks] if service else []
    return {name for check in checks for name in inventory.locations_of(check)} or set(inventory.locations)


def _rows(
    situation: Situation, affected_services: Sequence[AffectedService], *, with_origin: bool = False
) -> Iterator[ServiceRow]:
    """Yield a row for each of the first services. Further rows name the rest by outcome, so their owners find them.

    With ``with_origin``, a failing service's row names the locations that see it fail.
    """
    starts = [latest_start(affected, situation.incident) for affected in affected_services]
    began_apart = max(starts) - min(starts) > APART_SECONDS
    for affected, began in zip(affected_services[:MAX_ROWS], starts, strict=False):
        text = _outcome(affected)
        if text == "failing":
            text = _how_it_fails(situation, affected, began if began_apart else None, with_origin=with_origin)
            if affected.muted_by:
                text = f"muted; {text}"
        elif affected.has_recovered and affected.until:
            text += f" at {situation.time(affected.until)}"
        yield ServiceRow(situation.names([affected.service]), text)

    by_outcome = group_by(affected_services[MAX_ROWS:], _outcome)
    failing_first = sorted(by_outcome, key=lambda outcome: (outcome != "failing", outcome))
    for outcome in failing_first:
        titles = [situation.inventory.title_of(affected.service) for affected in by_outcome[outcome]]
        yield ServiceRow(f"Also {outcome}", some_of(titles, limit=100))


def _how_it_fails(situation: Situation, affected: AffectedService, began: float | None, *, with_origin: bool) -> str:
    """Return the text of a failing service's row. ``began`` is None if the row needs no time of its own."""
    text = affected.summary
    if affected.only_traffic:
        if affected.only_traffic.stop_kind != "crash":  # the summary of a crash speaks of the servers already
            text += f" at the {join_names(affected.traffic_sources)}"
    elif with_origin:
        text += _origin(situation.inventory, affected)
    if affected.traffic and (worst := outstanding_parts(affected.traffic)):
        text += f" ({worst})"
    if began is not None:
        text += f", since {situation.time(began)}"
    if affected.traffic and (remarks := " ".join(traffic_remarks(affected.traffic))):
        text += f". {remarks}"
    return text


def _outcome(affected: AffectedService) -> str:
    # The state "recovered" stands for any end of the alert, and ``has_recovered`` only for a confirmed recovery.
    # ``recovered_at`` is set while a service works again, but its alert stays open to see whether that lasts.
    if affected.state != "recovered":
        return "recovered; watching" if affected.recovered_at else "failing"
    if affected.has_recovered:
        return "recovered"
    return "no longer monitored" if affected.end_reason == NO_LONGER_WATCHED else "closed"


def _request_of(inventory: Inventory, affected: AffectedService, check: str) -> str:
    """Return what a check asks for, such as ``GET /cart``, or its name if it is not configured."""
    service = inventory.services.get(affected.service)
    if service is None or check not in service.checks:
        return check
    return short_request(service.checks[check].request or check)


def _traffic_facts(inventory: Inventory, failing: Sequence[AffectedService]) -> Iterator[Fact]:
    """Yield what a single service's real requests show. If no check fails, the first paragraph says who sees it."""
    affected = failing[0]
    if len(failing) > 1:
        return
    if affected.traffic is None:
        # Counts arrive later than probes, so it is too soon to say that the other sources see nothing.
        service = inventory.services.get(affected.service)
        if service and service.part_labels:
            yield Fact("Seen by", "checks")
        return
    if affected.traffic.is_over:
        yield Fact("Earlier problem", how_requests_fail(affected.traffic))
        return
    if affected.checks and affected.traffic.has_stopped:
        yield Fact("Traffic", how_requests_fail(affected.traffic))
    elif affected.checks:
        yield Fact("Traffic", f"{how_requests_fail(affected.traffic)}, seen by {who_sees_it(affected.traffic)}")
    yield from traffic_facts(affected.traffic)


def _healthy_facts(situation: Situation, affected: AffectedService) -> Iterator[Fact]:
    if affected.only_traffic:
        return
    requests = [_request_of(situation.inventory, affected, check) for check in affected.healthy_checks]
    if healthy := [*affected.healthy_addresses, *requests]:
        yield Fact("Still healthy", some_of(healthy))


def _steps(situation: Situation, failing: Sequence[AffectedService]) -> Iterator[str]:
    first = failing[0]
    step = _first_step_for(situation.inventory, first)
    if situation.incident.cause:
        yield f"start with {situation.names([first.service])}: {step}"
    elif len(failing) > 1 and not is_mere_stop(*failing):
        address = _shared_address(situation.inventory, failing)
        yield f"check {address}, which they share" if address else "check what these services have in common"
    else:
        if _fails_only_over_ipv6(situation.inventory, first):
            yield "repair IPv6, or set ip: 4 to watch only IPv4"  # a page shows only the first step
        yield step
        if first.healthy_addresses and first.checks:
            place = first.scope.zone or first.scope.address or "the failing addresses"
            yield f"take {place} out of the load balancer or DNS meanwhile"


def _first_step_for(inventory: Inventory, affected: AffectedService) -> str:
    traffic = affected.only_traffic
    if traffic is None:
        return step_of(affected.reason, affected.status)
    if not traffic.has_stopped:
        return first_step(traffic)
    service = inventory.services.get(affected.service)
    is_logged = service is not None and not service.logged_sources.isdisjoint(affected.traffic_sources)
    return stop_step(traffic, may_log_be_broken=is_logged and bool(service and service.checks))


def _fails_only_over_ipv6(inventory: Inventory, affected: AffectedService) -> bool:
    """Return whether a name's IPv6 address fails while only its IPv4 addresses work."""
    service = inventory.services.get(affected.service)
    if service is None or any(check.addresses for check in service.checks.values()):
        return False  # ``ip`` does not choose among addresses that are written in the file
    if affected.address is None or not _is_ipv6(affected.address):
        return False
    return bool(affected.healthy_addresses) and not any(map(_is_ipv6, affected.healthy_addresses))


def _is_ipv6(address: str) -> bool:
    return address.count(":") > 1  # one colon may stand before a port


def _describe_location(
    situation: Situation, location: str, failing: Sequence[AffectedService], facts: tuple[Fact, ...]
) -> Description:
    names = situation.names([each.service for each in failing])
    first = failing[0]
    others = sorted(set.intersection(*(set(each.healthy_locations) for each in failing)))
    return Description(
        topic=f"{names} from {location}",
        problem=f"{location} cannot reach {names}: {phrase_of(first.reason, first.status)}",
        lead=f"Failing from {location} {situation.since}." + (f" Healthy from {join_names(others)}." if others else ""),
        services=tuple(each.service for each in failing),
        rows=tuple(_rows(situation, failing)) if len(failing) > 1 else (),
        facts=(Fact("Note", first.note), *facts) if first.note else facts,
        steps=(f"check the network, DNS and firewall rules of {location}",),
    )
