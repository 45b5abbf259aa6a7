"""Judge a world with traffic by the five promises. Nothing here knows how fivenines works inside."""

from collections.abc import Iterator

from tests.worlds.record import Record
from tests.worlds.rules.oracle import Verdict
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.all_clears import wrong_all_clears
from tests.worlds.traffic.downtime import wrong_downtime
from tests.worlds.traffic.needless import needless_messages
from tests.worlds.traffic.owed import foreign_acknowledgements, missing_messages
from tests.worlds.traffic.routes import wrong_on_narrow_route
from tests.worlds.traffic.standing import wrong_standing_tickets
from tests.worlds.traffic.true_words import untrue_words
from tests.worlds.traffic.truth import TrafficTruth
from tests.worlds.world import Destination

TRAFFIC_RULES = (
    # Pages and tickets.
    *("named", "paged_by_traffic", "paged_by_checks", "paged_after_mute", "paged_for_another_failure"),
    *("paged_when_worse", "stays_down", "outlasts_cause", "lone_client_ticket"),
    *("paged_for_further_check", "paged_for_further_part", "paged_for_the_rest"),
    *("relapse_of_check", "relapse_of_traffic", "route_for_part", "route_for_check"),
    *("standing_ticket", "one_standing_ticket", "standing_is_no_page"),
    # Independence.
    *(
        "paged_beside_another_service",
        "paged_beside_silenced_part",
        "own_acknowledgement",
        "all_clear_beside_silenced_part",
    ),
    # All-clears.
    *("all_clear", "false_all_clear", "no_all_clear_while_unreadable", "no_all_clear_while_idle"),
    # Needless messages.
    *("one_page", "needless_healthy", "needless_lone_client", "needless_muted", "needless_blip"),
    *("needless_follower", "needless_return", "needless_recovered"),
    *("needless_mild", "needless_route", "needless_standing_ticket"),
    # The words of messages.
    *("true_start", "true_end", "true_duration", "true_cost", "true_part_cost", "true_status"),
    *("true_source", "true_healthy_source", "true_share", "true_part", "true_zone"),
    # Downtime.
    *("missing_downtime", "false_downtime", "charged_once", "excluded_downtime", "lone_client_downtime", "uptime_from"),
    *("missing_part_downtime", "false_part_downtime", "unpaged_downtime", "quiet_part_downtime"),
    *("balancer_downtime", "excluded_part_downtime"),
)
"""Every rule, apart from ``no_exception``, which every world tests."""


def judge_traffic(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    return examine_traffic(record).violations


def examine_traffic(record: Record) -> Verdict:
    """Apply every rule."""
    truth = TrafficTruth(record)
    violations = [Violation(record.world.seconds, "no_exception", error) for error in record.errors[:1]]
    for service in record.world.services:
        violations += wrong_downtime(truth, service)
    for destination in record.world.destinations:
        violations += _wrong_at(truth, destination)
    return Verdict(sorted(set(violations)), truth.tested, truth.allowed)


def _wrong_at(truth: TrafficTruth, destination: Destination) -> Iterator[Violation]:
    if destination.service:
        yield from wrong_on_narrow_route(truth, destination)
        return
    for service in filter(destination.serves, truth.world.services):
        yield from wrong_standing_tickets(truth, destination, service)
        for failure in truth.faults(service.name):
            yield from missing_messages(truth, destination, failure)
    yield from foreign_acknowledgements(truth, destination)
    yield from wrong_all_clears(truth, destination)
    yield from needless_messages(truth, destination)
    if destination.kind != "alertmanager":  # it gets old texts again, and several in one group
        for message in truth.messages[destination.name]:
            yield from untrue_words(truth, message)
