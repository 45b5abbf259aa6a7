"""Faults to plant in the detection of failing traffic, and in its downtime."""

from tests.worlds.planted.fault import Fault
from tests.worlds.scripts import hours

FAULTS = {
    "traffic_ignores_page_after": Fault(
        "cfa.detectors.traffic.service:ServiceTraffic.policy",
        "max(TRAFFIC_WAIT_SECONDS, page_after_seconds)",
        "TRAFFIC_WAIT_SECONDS",
    ),
    "traffic_of_a_lone_client_pages": Fault(
        "cfa.detectors.traffic.findings.lone_client:_failing_alone",
        "LONE_CLIENT_SHARE",
        "0.0",
    ),
    "traffic_is_diluted_by_probes": Fault(
        "cfa.uptime.own_probes:_Table.take_off",
        "self.counts[_GOOD_AND_BAD, rows] -= taken",
        "pass",
    ),
    "traffic_never_gets_worse": Fault(
        "cfa.alerts.traffic.coverage:Coverage.as_failures",
        "if each.is_failing",
        "if False",
    ),
    "traffic_outlasts_its_cause_at_once": Fault(
        "cfa.incidents.needs:Needs._has_outlasted",
        "TRAFFIC_RECONNECT_SECONDS",
        "0.0",
    ),
    "traffic_unreadable_time_counts_as_idle": Fault(
        "cfa.detectors.traffic.failures.endings:_has_gone_quiet",
        "if source.idle_seconds(",
        "if tick.at - requested_at > VANISHED_SECONDS:\n        return True\n    if source.idle_seconds(",
    ),
    "traffic_vanished_host_counts_as_recovered": Fault(
        "cfa.detectors.traffic.failures.endings:end_reason",
        "NO_RECENT_RESULTS if is_unconfirmed else RECOVERED",
        "RECOVERED",
    ),
    "traffic_growth_measured_from_highest_share": Fault(
        "cfa.alerts.traffic.known_share:KnownShare._follow_improvement",
        "self.share = lasting.share",
        "self.share = max(self.share, lasting.share)",
    ),
    "traffic_relapse_is_news_at_once": Fault(
        "cfa.alerts.traffic.coverage:Coverage._has_lasted",
        "self.recovered_at.get(failure.series, NEVER)",
        "self.recovered_at.get(failure.part, NEVER)",
    ),
    "traffic_one_tenants_route_swallows_anothers_page": Fault(
        "cfa.delivery.planning.routes:Routes._chosen_by_routes",
        "all(for_each)",
        "any(for_each)",
    ),
    "traffic_tenant_route_misses_general_outage": Fault(
        "cfa.alerts.traffic.failure_scopes:listed_parts",
        "*(routed & failing_alike)",
        "*(failing & failing_alike)",
    ),
    "traffic_balancer_surplus_not_rescaled": Fault(
        "cfa.uptime.requests.everybody:lost_downtime",
        "(lengths - explained).round(6)",
        "lengths",
    ),
}

SLOW_FAULTS = {
    Fault(
        "cfa.detectors.traffic.failures.paging_rule:PagingRule.judge_parts",
        "np.minimum(unusual, DEAD_SHARE)",
        "np.maximum(unusual, 0.0)",
    ): hours.a_broken_tenant_moves_to_the_ticket_and_pages_when_it_dies,
    Fault(
        "cfa.detectors.traffic.failures.failure:OpenFailure.follow_acknowledgement",
        "is_acknowledged and self.acknowledged_at is None",
        "is_acknowledged",
    ): hours.a_broken_tenant_moves_to_the_ticket_and_pages_when_it_dies,
    Fault(
        "cfa.alerts.traffic.standing:StandingRule.follow",
        "if part.name not in self.dead_parts",
        "if part not in list(self.dead_parts)",
    ): hours.a_dead_tenant_updates_the_ticket_once,
}
"""These show only after an hour. Each has the script that finds it."""
