"""Faults to plant in the detection of failing traffic, and in its downtime."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "traffic_ignores_page_after": Fault(
        "cfa.detectors.traffic.service:ServiceTraffic.policy",
        "max(TRAFFIC_WAIT_SECONDS, page_after_seconds)",
        "TRAFFIC_WAIT_SECONDS",
    ),
    "traffic_of_a_lone_client_pages": Fault(
        "cfa.detectors.traffic.places:Places.lone_client",
        "LONE_CLIENT_SHARE",
        "0.0",
    ),
    "traffic_is_diluted_by_probes": Fault(
        "cfa.detectors.traffic.own_probes:OwnProbes.take_off",
        "min(good, probes.good)",
        "0",
    ),
    "traffic_never_gets_worse": Fault(
        "cfa.alerts.coverage:Coverage.as_failures",
        "each.news and each.is_failing",
        "False",
    ),
    "traffic_outlasts_its_cause_at_once": Fault(
        "cfa.incidents.needs:Needs._has_outlasted",
        "TRAFFIC_RECONNECT_SECONDS",
        "0.0",
    ),
}
