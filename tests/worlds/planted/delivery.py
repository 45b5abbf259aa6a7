"""Faults to plant in triage and delivery, to show that the worlds find them."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "no_page_after_a_mute": Fault(
        "cfa.incidents.review:Review._unmute",
        "alert.is_acknowledged and ",
        "",
    ),
    "a_lasting_return_never_pages": Fault(
        "cfa.incidents.review:Review._failure_to_page_for",
        "return returns.lasting or None",
        "return None",
    ),
    "a_later_outage_rides_along": Fault(
        "cfa.alerts.grouping.common_cause:CommonCause.may_join",
        "self._healthy_at(alert) > paged_at",
        "False",
    ),
    "no_all_clear_while_muted": Fault(
        "cfa.delivery.planning.comparison:compare",
        'if open_report and alert.phase == "ended":',
        'if open_report and alert.phase == "ended" and not alert.muted_by:',
    ),
    "any_acknowledgement_stops_an_escalation": Fault(
        "cfa.delivery.planning.owed:_unacknowledged_pages",
        "not alert.is_acknowledged",
        "not any(each.is_acknowledged for each in tracked.alerts.values())",
    ),
    "a_pager_is_not_woken_again": Fault(
        "cfa.delivery.planning.pager_keys:change_in_pager",
        "latest_page = record.next_page",
        "latest_page = 1",
    ),
    "a_follower_relies_on_another_teams_page": Fault(
        "cfa.delivery.planning.facts:_facts_of",
        "_has_page_for_cause(context, alert)",
        "bool(alert.causes)",
    ),
    "no_fallback_for_an_update": Fault(
        "cfa.delivery.committing.dispatch:DeliveryMonitor._overdue",
        " or bool(notification.announces)",
        "",
    ),
    "a_restart_forgets_what_was_sent": Fault(
        "cfa.delivery.committing.commit:Committer._recall",
        "recall(incident, sent,",
        "recall(incident, (),",
    ),
    "a_backlog_is_sent_as_its_oldest_message": Fault(
        "cfa.delivery.sending.pacing:Pacer.messages",
        "[pending.notification for pending in rows]",
        "[pending.notification for pending in rows[:1]]",
    ),
    "hours_are_read_in_utc": Fault(
        "cfa.delivery.planning.facts:_is_after_hours",
        "context.inventory.time_zone",
        "'UTC'",
    ),
    "an_escalation_covers_other_teams": Fault(
        "cfa.delivery.planning.owed:_add_escalations",
        "not concerns(escalation, incident, tracked.affected_services.get(service))",
        "False",
    ),
    "a_second_return_wakes_no_pager": Fault(
        "cfa.delivery.planning.pager:_has_woken_for",
        "told.woken_for == alert.returns",
        "told.woken_for is not None",
    ),
    "a_jobs_second_return_is_not_held": Fault(
        "cfa.detectors.jobs.detector:JobDetector._follow",
        "replace(with_details(incident, details), recovery=None)",
        "with_details(incident, details)",
    ),
    "a_service_is_back_just_before_its_window_ends": Fault(
        "cfa.incidents.review:Review._unmute",
        "self.evidence.is_failing(",
        "self.evidence.is_watched(",
    ),
}
