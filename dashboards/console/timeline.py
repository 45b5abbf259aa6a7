"""Word an incident's timeline, for its page and for ``fivenines incidents show`` (pure)."""

from dataclasses import replace

from dashboards.console import wording
from dashboards.console.publishing import readers_text
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.incident import TimelineEntry

REASON_TEXTS = {
    "already_named": "another service has been down long enough to page",
    "joined": "another service fails",
    "changed": "what fails has changed",
    "rescoped": "what fails has changed",
    "scope_changed": "what fails has changed",
    "scope_wider": "the failure has spread",
    "side": "new evidence on whether the servers see the failures too",
    "finding": "the likely cause has changed",
    "operations": "the operations that fail have changed",
    "took_over": "a narrower incident was merged into this one",
    "folded": "merged into a broader incident",
    "figures": "new figures",
    "no_canary_data": "the canaries have stopped reporting",
    "canary_data_again": "the canaries report again",
    "broader_than_silence": "more fails than the silence covers",
    "outlasted_cause": "it still fails, although the service that it needs has recovered",
    "evidence_and_sustained_failure": "many requests keep failing",
    "evidence_and_budget_burned": "the failures have used too much of the error budget",
    "evidence_and_budget_at_risk": "the failures use the error budget too fast",
    "evidence_and_tables_affected": "many tables fail",
    "evidence_without_materiality": "too few failures to page",
    "slow_responses": "too many responses are slow",
    "slow_day": "too many of a day's responses were slow",
    "slower": "the share of slow responses has tripled",
    "evidence_not_sustained": "too short to page",
    "traffic_stopped": "good requests are missing",
    "witnesses_in_trouble": "the canaries themselves may be at fault",
    "escalation": "escalated, because nobody had acknowledged",
    "fallback": "a destination did not accept the page",
    "blip": "recovered before it would have paged",
    "quiet": "recovered",
    "learned_late": "the results arrived after it had recovered",
    "centre_cut_off": "false alarm: the centre had lost its network",
    "witnesses_recused": "false alarm: the canaries were faulty",
    "canaries_heard_again": "the canaries report again",
    "no_recent_results": "no results any more; recovery was not confirmed",
    "standing_errors": "not fixed; it has moved to the ticket for standing errors",
    "no_longer_watched": "no longer monitored",
    "attempts_vanished": "no more requests",
    "judgement_state_lost": "closed by a restart of fivenines",
}
"""The reasons in an incident's timeline whose codes do not explain themselves."""


def reason_text(reason: str | None) -> str:
    """Return the phrase for the code of a reason."""
    return REASON_TEXTS.get(reason or "") or wording.phrase(reason)


def audience_text(entry: TimelineEntry) -> str:
    """Say where a public update went, or which services another entry is limited to. It is empty for most entries."""
    if entry.event == "published":
        return readers_text(entry)
    if entry.event in ("excluded", "included") and not entry.services:
        return "for everybody"
    return f"for {wording.listing(entry.services)}" if entry.services else ""


def shown_entries(incident: Incident) -> list[TimelineEntry]:
    """Return the timeline with the titles of destinations in place of their names, and with one entry for its opening."""
    notes = {f"sent to {name}": f"sent to {title}" for name, title in incident.destination_titles.items()}
    entries = [replace(entry, note=notes.get(entry.note or "", entry.note)) for entry in incident.timeline]
    # The updates of a ticket for standing errors have the reason "standing_errors". Its text in ``REASON_TEXTS`` is
    # meant for the end of a page that moves to that ticket, and would be wrong here.
    if incident.is_about_standing_errors:
        entries = [replace(each, reason="new_figures") if each.event == "updated" else each for each in entries]
    match entries:
        # A new incident for a failure that has returned is opened silently, and reopened in the same moment.
        case [first, second, *rest] if second.event == "reopened" and second.at == first.at:
            return [replace(second, event="opened"), *rest]
    return entries
