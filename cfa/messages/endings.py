"""Say how an incident ended. Only an end that was measured is called a recovery (pure)."""

from itertools import takewhile
from typing import NamedTuple

from cfa.incidents.fleet_reasons import LOCATION_RECOVERED, LOCATION_REMOVED
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.recovery_reasons import STANDING_ERRORS
from cfa.incidents.removal import NO_LONGER_WATCHED, NO_RECENT_RESULTS
from cfa.messages.description import Description, Situation, latest_start, went_down_at
from cfa.messages.gaps import end_of_gap_after_last_failure
from cfa.messages.stops import what_is_missing
from cfa.messages.traffic import how_much_fails, whose_requests
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.model.formatting import duration, failed_percent
from fivenines_core.model.stops import is_mere_stop

MIN_UNWATCHED_SECONDS = 5.0
"""A shorter gap in the results is not worth mentioning."""

_MEASURED = frozenset(
    {
        *("recovered", "quiet", "blip", "certificate_renewed", "replica_fresh_again"),
        *("canaries_heard_again", "canaries_accepted_again", LOCATION_RECOVERED),
        *("destination_works_again", "task_works_again", "fire_drill_in_time", "trouble_over"),
    }
)
"""The reasons for closing an incident that show that the problem is gone."""
_UNMEASURED = {
    NO_LONGER_WATCHED: "no longer monitored",
    NO_RECENT_RESULTS: "closed for lack of results",
    "destination_removed": "no longer configured",
    "trouble_no_longer_reported": "no longer reported",
    "attempts_vanished": "no longer receives requests",
    "judgement_state_lost": "closed by a restart of fivenines",
}


class Ending(NamedTuple):
    """The title and first paragraph of a closed incident, and what is left to do."""

    title: str
    lead: str
    steps: tuple[str, ...] = ()


def describe_ending(situation: Situation, description: Description) -> Ending:
    """Describe the end of a closed incident."""
    incident = situation.incident
    topic = description.topic
    began = situation.time(incident.first_failure_at)
    ended = situation.time(incident.ended_at or situation.at)
    lasted = duration(incident.duration_seconds or 0.0)
    if incident.folded_into:
        lead = f"This is not over. It began at {began} and goes on as part of a wider incident."
        return Ending(f"{topic}: now part of a wider incident", lead, ("follow the wider incident",))
    if incident.closed_reason == "witnesses_recused":
        return Ending(f"{topic}: false alarm", "The canaries that reported it were faulty themselves.")
    if incident.closed_reason == CENTRE_CUT_OFF:
        lead = (
            f"From {began} the centre reached nothing, while other locations kept probing. Its failed probes are not "
            "downtime. Any outage that the others saw is reported separately."
        )
        return Ending(f"{topic}: false alarm, the centre had lost its network", lead, ("check the centre's network",))
    if incident.is_about_drafts:
        return _describe_end_of_drafts(incident, topic)
    if incident.is_test:
        return Ending(f"{topic} has ended", "Nothing was wrong.")
    if incident.closed_reason == "learned_late":
        return _describe_late_outage(incident, topic, f"From {began} to {ended}", lasted)
    if incident.closed_reason == LOCATION_REMOVED:
        lead = f"It began at {began}. Nothing is probed from there any more."
        return Ending(f"{topic}: removed after {lasted}", lead, ("check that other locations run its checks",))
    if incident.closed_reason == STANDING_ERRORS:
        lead = f"It began at {began}, and goes on. It has moved to the ticket for standing errors."
        return Ending(f"{topic}: not fixed after {lasted}", lead, ("follow that ticket",))
    if incident.closed_reason in _MEASURED:
        if resumed_at := end_of_gap_after_last_failure(incident):
            return _describe_recovery_in_gap(situation, description, resumed_at)
        return _describe_recovery(situation, description)
    if incident.closed_reason == NO_RECENT_RESULTS and is_mere_stop(*incident.affected):
        lead = f"They stopped at {began}, and are no longer expected."
        # If the services miss different things, general words are used.
        missing, *other_wordings = {what_is_missing(each.traffic) for each in incident.affected if each.traffic}
        title = f"{topic}: {'good requests' if other_wordings else missing} have not come back"
        return Ending(title, lead, ("check that this is intended",))
    if incident.closed_reason == NO_RECENT_RESULTS and (share := _missing_after_errors(incident)):
        title = f"{topic}: errors have ceased, but {failed_percent(share)} of good requests are missing"
        lead = f"It began at {began}. Recovery was not confirmed, because fewer requests succeed than before."
        return Ending(title, lead, ("try it from outside; check that the proxy still forwards to it",))
    by = _closed_by(incident)
    how = f"closed by {by}" if by else _UNMEASURED.get(incident.closed_reason or "", "closed")
    lead = f"It began at {began}. Recovery was not confirmed."
    return Ending(f"{topic}: {how} after {lasted}", lead, ("check that it works",))


def _describe_late_outage(incident: Incident, topic: str, period: str, lasted: str) -> Ending:
    """Describe an outage that was over before fivenines learned of it."""
    traffic = incident.affected[0].only_traffic if len(incident.affected) == 1 else None
    if traffic:
        lead = f"{period}: {how_much_fails(traffic)}. The counts arrived only after it had recovered."
        return Ending(f"{topic}: {whose_requests(traffic)} failed for {lasted}", lead)
    lead = f"{period}. The results arrived only after it had recovered."
    return Ending(f"{topic} {'were' if len(incident.affected) > 1 else 'was'} down for {lasted}", lead)


def _missing_after_errors(incident: Incident) -> float:
    """Return the highest share of a service's good requests that stayed away when its errors ceased."""
    failed = [each.traffic for each in incident.affected if each.traffic and not each.traffic.has_stopped]
    return max((traffic.missing_share or 0.0 for traffic in failed), default=0.0)


def _closed_by(incident: Incident) -> str | None:
    """Return who has resolved the latest episode by hand, or else the last of its alerts that ended that way."""
    latest = takewhile(lambda entry: entry.at >= incident.opened_at, reversed(incident.timeline))
    return next((entry.by for entry in latest if entry.by and entry.event in ("closed", "resolved")), None)


def _describe_end_of_drafts(incident: Incident, topic: str) -> Ending:
    if by := _closed_by(incident):
        return Ending(f"{topic}: closed by {by}", "The remaining drafts can still be sent.")
    return Ending(f"{topic}: no draft is waiting", "The list of customers shows which reports have been mailed.")


def _unmuted_since(incident: Incident) -> float | None:
    """Return when the outage that people were told of began, if its incident began with muted tenants."""
    if len(incident.affected) != 1:
        return None
    traffic = incident.affected[0].traffic
    return traffic.unmuted_since if traffic else None


def _describe_recovery_in_gap(situation: Situation, description: Description, resumed_at: float) -> Ending:
    """Describe a recovery that nobody saw happen, for example because fivenines was stopped."""
    incident = situation.incident
    lasted = duration(resumed_at - incident.first_failure_at)
    lead = (
        f"It began at {situation.time(incident.first_failure_at)}, and was last seen to fail at "
        f"{situation.time(incident.ended_at or situation.at)}. It was over after a gap in the results, which ended at "
        f"{situation.time(resumed_at)}."
    )
    return Ending(f"{description.topic}: {description.recovery} after at most {lasted}", lead)


def _describe_recovery(situation: Situation, description: Description) -> Ending:
    incident = situation.incident
    ended_at = incident.ended_at or situation.at
    began = situation.time(incident.first_failure_at)
    ended = situation.time(ended_at)
    seconds = incident.duration_seconds or 0.0
    has_flapped = bool(incident.affected) and all(each.returns and each.returns.count > 1 for each in incident.affected)
    down_at = went_down_at(incident.affected)
    # If real requests failed too, the time before the checks went down is also downtime, and is not left out.
    have_requests_failed = any(each.traffic for each in incident.affected)
    if has_flapped:
        # The services worked for a part of the incident, so its whole length would overstate the outage.
        latest_at = min(latest_start(each, incident) for each in incident.affected)
        seconds = max(0.0, ended_at - latest_at)
        lead = f"It was last down from {situation.time(latest_at)} to {ended}. The first failure was at {began}."
    elif unmuted_since := _unmuted_since(incident):
        seconds = max(0.0, ended_at - unmuted_since)
        lead = f"It lasted from {situation.time(unmuted_since)} to {ended}."
    elif down_at and not have_requests_failed:
        seconds = max(0.0, ended_at - down_at)
        lead = f"It was down from {situation.time(down_at)} to {ended}. The first failure was at {began}."
    elif healthy := healthy_seconds(incident.faults):
        lead = f"It lasted from {began} to {ended}, apart from {duration(healthy)} in which nothing failed."
    else:
        lead = f"It lasted from {began} to {ended}."
    # This all-clear comes ten minutes after the recovery, which would otherwise look like a delay.
    if any(each.returns for each in incident.affected):
        lead += " It had failed repeatedly, so its recovery was watched first."

    lasted = duration(seconds)
    # The service may have recovered at any time while fivenines was stopped.
    unwatched_seconds = max((each.unwatched_seconds for each in incident.affected), default=0.0)
    if unwatched_seconds >= MIN_UNWATCHED_SECONDS:
        lasted = f"at most {lasted}"
        lead += f" fivenines has no results for {duration(unwatched_seconds)} of that time."
    return Ending(f"{description.topic}: {description.recovery} after {lasted}", lead)
