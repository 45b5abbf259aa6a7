"""Say whose real requests fail, who sees that, and where to look first (pure).

``OTHER`` collects the requests that have no part of their own. ``traffic.sources`` and ``traffic.worst_parts`` are
sorted with the worst first. A *lone client* is a small one that fails while others work.
"""

from collections.abc import Iterator, Sequence

from cfa.messages.description import Description, Situation
from cfa.messages.leads import lead_facts, robot_facts
from cfa.messages.message import Fact
from cfa.messages.stops import named_writers, stop_title
from cfa.phrases.names import MAX_NAME_CHARS, MAX_NAMES, some_of
from fivenines_core.model.budget_window import window_adjective
from fivenines_core.model.formatting import budget_percent, failed_percent, join_names
from fivenines_core.model.part_wording import plural_label
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.traffic import ALL_SOURCES, OTHER, FailedShare, FailingTraffic

STANDS_OUT_FACTOR = 1.25
"""Shares that differ by less than this factor are about alike."""
DOWN_SHARE = 0.9
"""A part is called down from this share on."""
REQUESTS_FAIL = "requests_fail"
"""The failure reason of a service whose checks do not fail."""


def how_requests_fail(traffic: FailingTraffic) -> str:
    """Return a text such as ``20 % of requests fail``, or ``tenants elm and birch are down``."""
    if traffic.has_stopped:
        return stop_title(traffic)
    if traffic.lone_client:
        return f"requests fail for the client {shorten(traffic.lone_client, MAX_NAME_CHARS)}"
    parts = _only_parts(traffic)
    names = named_parts(traffic, [part.name for part in parts], traffic.part_count)
    if traffic.is_standing:
        return f"standing errors for {names}" if parts else "standing errors"
    if not parts:
        return f"{failed_percent(traffic.share)} of requests fail"
    if traffic.lowest_part_share >= DOWN_SHARE:
        verb = "is" if len(parts) == 1 and parts[0].name != OTHER else "are"
        return f"{names} {verb} down"
    return f"{_share_of_parts(traffic)} of requests fail for {names}"


def named_parts(traffic: FailingTraffic, names: Sequence[str], count: int = 0) -> str:
    """Return a text such as ``tenants birch and elm``, or ``12 tenants`` if they cannot all be named.

    ``count`` is the number of all failing parts, of which ``names`` may be only the worst.
    """
    label = traffic.part_word
    count = max(count, len(names))
    can_name_all = count <= MAX_NAMES and count == len(names)
    if not can_name_all:
        return f"{count:,} {plural_label(label)}"
    if list(names) == [OTHER]:
        return f"the {plural_label(label)} counted as “{OTHER}”"
    shortened = [shorten(name, MAX_NAME_CHARS) for name in sorted(names)]
    return f"{label if count == 1 else plural_label(label)} {join_names(shortened)}"


def _only_parts(traffic: FailingTraffic) -> Sequence[FailedShare]:
    """Return the worst of the parts to which a failure is limited, or nothing if the whole service fails."""
    if traffic.only_part:
        return [part for part in traffic.worst_parts if part.name == traffic.only_part]
    is_limited = traffic.is_limited_to_parts or traffic.is_standing
    return traffic.worst_parts if is_limited and traffic.part_count else ()


def _share_of_parts(traffic: FailingTraffic) -> str:
    highest = failed_percent(_only_parts(traffic)[0].share)
    are_alike = traffic.only_part or failed_percent(traffic.lowest_part_share) == highest
    return highest if are_alike else f"up to {highest}"


def how_much_fails(traffic: FailingTraffic) -> str:
    """Return a text such as ``100 % of their requests, 1.3 % of all; mostly HTTP 503``."""
    text = f"{failed_percent(traffic.share)} of all requests"
    if parts := _only_parts(traffic):
        whose = "its" if len(parts) == 1 and parts[0].name != OTHER else "their"
        text = f"{_share_of_parts(traffic)} of {whose} requests, {failed_percent(traffic.share)} of all"
    return f"{text}; mostly {traffic.status}" if traffic.status else text


def who_sees_it(traffic: FailingTraffic) -> str:
    """Return a text such as ``clients; servers and checks see nothing``. If sources differ, add their shares."""
    sources = sorted(traffic.sources, key=lambda source: ALL_SOURCES.index(source.name))
    names = [source.name for source in sources]
    if traffic.share > STANDS_OUT_FACTOR * _lowest_share(traffic):
        names = [f"{source.name} ({failed_percent(source.share)})" for source in sources]
    text = join_names(names)
    if traffic.healthy_sources:
        text += f"; {join_names(traffic.healthy_sources)} see nothing"
    return text


def _lowest_share(traffic: FailingTraffic) -> float:
    """Return the failing share at the source that sees the fewest failures."""
    return traffic.sources[-1].share


def traffic_remarks(traffic: FailingTraffic) -> Iterator[str]:
    """Yield the sentences about failing requests that every message must have. A fact, in contrast, may not fit."""
    if traffic.is_over or traffic.has_stopped:
        return
    if traffic.lost_writers:
        yield f"{named_writers(traffic)} can no longer be read."
    if routes := [shorten(route, MAX_NAME_CHARS) for route in reversed(traffic.further_routes)]:
        verb = "has" if len(routes) == 1 else "have"
        yield f"Since the first page, {some_of(routes)} {verb} begun to fail too."


def whose_requests(traffic: FailingTraffic) -> str:
    """Return ``requests``, or a text such as ``requests of tenant acme`` if only certain parts fail."""
    names = [part.name for part in _only_parts(traffic)]
    return f"requests of {named_parts(traffic, names, traffic.part_count)}" if names else "requests"


def outstanding_parts(traffic: FailingTraffic) -> str:
    """Return a text such as ``elm 100 %, birch 40 %``. It is empty if the title says as much, or all fail alike."""
    if not traffic.worst_parts or traffic.only_part:
        return ""
    if _only_parts(traffic):
        # The title is enough only if it names all the parts, and calls them down.
        is_news = traffic.part_count > MAX_NAMES or traffic.lowest_part_share < DOWN_SHARE
    else:
        is_news = traffic.worst_parts[0].share >= STANDS_OUT_FACTOR * _lowest_share(traffic)
    return ", ".join(map(_with_share, traffic.worst_parts)) if is_news else ""


def _with_share(part: FailedShare) -> str:
    text = f"{shorten(part.name, MAX_NAME_CHARS)} {failed_percent(part.share)}"
    return f"{text} ({part.failures:,} requests)" if part.failures else text


def traffic_facts(traffic: FailingTraffic) -> Iterator[Fact]:
    """Yield where the failures are concentrated, and the worst parts."""
    places = [f"zone {traffic.zone}"] if traffic.zone else []
    if traffic.version:
        places.append(f"version {traffic.version}")
    if places:
        yield Fact("Concentrated in", ", ".join(places))
    if worst := outstanding_parts(traffic):
        yield Fact(f"Worst by {traffic.part_word}", worst)
    if later := _failed_later(traffic):
        yield Fact("Failed later", join_names(sorted(shorten(name, MAX_NAME_CHARS) for name in later)))


def _failed_later(traffic: FailingTraffic) -> Sequence[str]:
    """Return the parts that failed after the first page, without those that are known to work again."""
    failing = [part.name for part in _only_parts(traffic)]
    # Only if ``failing`` is the complete list does a part's absence from it show that the part works.
    if failing and len(failing) == traffic.part_count:
        return [name for name in traffic.further_parts if name in failing]
    return traffic.further_parts


def first_step(traffic: FailingTraffic) -> str:
    """Say what to do first about requests that fail."""
    if traffic.lone_client:
        return "check that client and its network; the others work"
    # During a bad deployment, the servers of the other version fall silent too.
    if traffic.lost_writers and not traffic.version:
        return f"check whether {named_writers(traffic)} {'is' if len(traffic.lost_writers) == 1 else 'are'} down"
    if "servers" in traffic.healthy_sources:
        return "check what lies between clients and servers: the load balancer, DNS, the network"
    if traffic.version and traffic.newer_version:
        return (
            f"check whether the newer version {traffic.newer_version} has broken {traffic.version}, as by a migration"
        )
    if traffic.version:
        return f"roll back version {traffic.version}, or check its log"
    if traffic.zone:
        return f"take {traffic.zone} out of the load balancer, then check its log"
    if traffic.leads and traffic.leads.failing_addresses:
        return "find out in the log whose requests fail; a robot and a customer's server look the same"
    if traffic.leads and traffic.leads.found:
        lead = traffic.leads.found[0]
        named = f"that {lead.field}" if len(lead.values) == 1 else f"those {plural_label(lead.field)}"
        return f"check the errors of {named}, and the last deployment"
    if traffic.only_part == OTHER:
        return f"check its log; these requests name no {traffic.part_word}, or one beyond parts_max"
    if traffic.only_part:
        return f"check the log for this {traffic.part_word}, and the last deployment"
    if _only_parts(traffic):
        return "check what they have in common"
    return "check its log and its last deployment"


def describe_standing_errors(situation: Situation) -> Description:
    """Describe the ticket for errors that spend the budget without paging."""
    (affected,) = situation.incident.affected
    traffic = affected.traffic
    assert traffic is not None
    name = situation.names([affected.service])
    facts = []
    if traffic.worst_parts:
        facts.append(Fact(f"Worst by {traffic.part_word}", ", ".join(map(_with_share, traffic.worst_parts))))
    service = situation.inventory.services.get(affected.service)
    if service and service.objective < 1:
        spent_daily = traffic.share * DAY_SECONDS / situation.inventory.allowed_downtime(service.name, situation.at)
        facts.append(
            Fact(
                "Cost",
                f"{budget_percent(spent_daily)} of the {window_adjective(service.window)} error budget a day, at this rate",
            )
        )
    counts = f"{traffic.failures:,} of {traffic.requests:,} requests ({failed_percent(traffic.share)})"
    return Description(
        topic=name,
        named=name,
        problem=how_requests_fail(traffic),
        lead=f"Outside outages, {counts} failed within a day. These errors page nobody.",
        services=(affected.service,),
        where=(*lead_facts(situation, [affected]), *robot_facts(traffic.leads)),
        facts=tuple(facts),
        steps=("look for these errors in its log",),
        recovery="standing errors gone",
    )
