"""Faults to plant in the reach of ``needs``, in mutes of several services, and in acknowledgements from PagerDuty."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "a_narrow_cause_explains_nothing": Fault(
        "cfa.alerts.per_service.extent:widely_failing_since",
        "WIDE_SHARE * len(targets)",
        "1",
    ),
    "an_old_cause_explains_nothing": Fault(
        "cfa.incidents.needs:Needs.is_in_reach",
        "FOLLOW_SECONDS",
        "2 * FOLLOW_SECONDS",
    ),
    "a_cause_narrows_and_its_follower_stays_down": Fault(
        "cfa.incidents.needs:Needs._failing_causes",
        "self._has_stopped_explaining(other)",
        "False",
    ),
    "a_silence_releases_three_services_at_one_address": Fault(
        "cfa.delivery.planning.facts:_is_part_of_same_failure",
        "max(began_at, alert.released_at) <= paged_at",
        "False",
    ),
    "a_window_releases_another_teams_followers": Fault(
        "cfa.delivery.planning.facts:_is_part_of_same_failure",
        "max(began_at, alert.released_at) <= paged_at",
        "False",
    ),
    "a_service_leaves_a_silenced_team": Fault(
        "cfa.incidents.team_mutes:revisions_due",
        "current != mute",
        "False",
    ),
    "a_service_joins_a_team_in_its_window": Fault(
        "cfa.incidents.maintenance:MaintenanceWindow._mute_at",
        "revision.at <= at",
        "True",
    ),
    "pagerduty_is_asked_before_an_escalation": Fault(
        "cfa.pagerduty.reader:AcknowledgementReader.hold_back",
        "return must_wait",
        "return False",
    ),
    "a_hanging_api_holds_back_no_escalation": Fault(
        "cfa.pagerduty.schedule:QuestionSchedule.hold_back",
        "not has_fresh_answer and now - since < ANSWER_SECONDS",
        "now - since < ASK_SECONDS",
    ),
    "another_teams_acknowledgement_in_pagerduty": Fault(
        "cfa.pagerduty.client:PagerDutyClient.acknowledgements",
        "is_shared or len(incidents) > 1",
        "False",
    ),
    "an_outage_gets_worse_before_pagerduty_is_asked": Fault(
        "cfa.pagerduty.rules:worse_since",
        "if alert.worse_checks]",
        "if False]",
    ),
}
