"""Compose the message of a notification: a page, an update, a reminder, a ticket or an all-clear (pure)."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.notification import REMINDER, Change, Notification
from cfa.incidents.recovery_reasons import STANDING_ERRORS
from cfa.incidents.removal import NO_LONGER_WATCHED, NO_RECENT_RESULTS
from cfa.messages.changes import WhatChanged, what_changed
from cfa.messages.checks import MAX_ROWS
from cfa.messages.cost import cost_facts
from cfa.messages.deployments import deployment_sentences
from cfa.messages.description import Description, Situation, latest_start
from cfa.messages.endings import describe_ending
from cfa.messages.message import MAX_QUOTE_CHARS, MAX_QUOTE_WORDS, Fact, Link, Message, MessageContext, ServiceRow
from cfa.messages.titles import describe
from cfa.phrases.names import MAX_NAMES, some_of
from fivenines_core.model.formatting import duration
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.incident import LEARNED_LATE

MAX_WORDS = 70
"""A message without a table of services leaves out its least important facts to stay within this length.

The facts that say where the fault is (``Description.where``) come on top of that.
"""

_HEADINGS = {"trigger": "PAGE", "update": "UPDATE", "resolve": "RESOLVED", "ticket": "TICKET"}
_CLOSING_LABELS: dict[str | None, str] = {
    LEARNED_LATE: "TICKET",
    NO_LONGER_WATCHED: "CLOSED",
    NO_RECENT_RESULTS: "CLOSED",
    STANDING_ERRORS: "CLOSED",
}
"""The word that people read instead of RESOLVED, by the reason for an incident's end."""


def heading(notification: Notification) -> str:
    """Return the word that starts a notification in ``pages.log``. Scripts read it, so it never changes."""
    incident = notification.incident
    if notification.reason == REMINDER:
        label = "REMINDER"
    elif incident.folded_into and notification.notify == "resolve":
        label = "FOLDED"
    else:
        label = _HEADINGS[notification.notify]
    if notification.notify == "ticket" and notification.is_end:
        label += " OVER"
    return f"TEST {label}" if incident.is_test else label


def compose(notification: Notification, context: MessageContext) -> Message:
    """Return the message of a notification."""
    message = describe_incident(
        notification.incident, context, notification.at, notification.reason, notification.changes
    )
    message = replace(message, lead=f"{notification.remark} {message.lead}".lstrip())
    if notification.failing_again:
        message = _with_failing_again(message, notification.failing_again, context)
    # ``notification.link`` is the token of a link that acknowledges the page.
    if notification.link and message.link.label == "Acknowledge":
        message = replace(
            message, link=message.link._replace(url=f"{context.console_url.rstrip('/')}/ack/{notification.link}")
        )
    elif notification.services:
        link = context.link(message.link.label, notification.incident.id, notification.services)
        message = replace(message, link=link)
    if notification.incident.state == "closed":
        return message  # its heading already says how the incident ended
    # So far the heading is the incident's severity. Only the notification knows if this is an update or a reminder.
    return replace(message, heading=heading(notification))


def _with_failing_again(message: Message, services: Sequence[str], context: MessageContext) -> Message:
    """Warn that the recovery of these services, which the message reports, has not lasted."""
    names = one_line(some_of([context.inventory.title_of(service) for service in services], limit=MAX_ROWS))
    title = f"{message.title}, but it did not last" if message.is_all_clear else message.title
    lead = f"Failing again by now, in a newer incident: {names}. {message.lead}"
    return replace(message, title=title, lead=lead, is_all_clear=False)


def describe_incident(
    incident: Incident, context: MessageContext, at: float, reason: str = "", changes: Sequence[Change] = ()
) -> Message:
    """Return the message about an incident as it is at ``at``. ``reason`` and ``changes`` say what is new in it."""
    situation = Situation(incident, context.inventory, at)
    is_closed = incident.state == "closed"
    try:
        description = describe(situation)
        if is_closed:
            message = _closing_message(situation, description, context)
        else:
            message = _open_message(situation, description, context, what_changed(situation, reason, changes))
        # Deployments go into the lead, which every channel shows. They come last, so that they push out no fact.
        lead = " ".join((message.lead, *deployment_sentences(situation)))
        return _printable(replace(message, lead=lead))
    except Exception as error:  # noqa: BLE001 -- a plain message is better than none
        lead = f"fivenines cannot describe this incident in full: {error!r}"
        label = "RESOLVED" if is_closed else incident.severity.upper()
        link = context.link("Details", incident.id)
        return _printable(Message(heading=label, title=incident.summary, lead=lead, link=link))


def _open_message(
    situation: Situation, description: Description, context: MessageContext, changed: WhatChanged
) -> Message:
    incident = situation.incident
    services = [service for name in description.services if (service := context.inventory.services.get(name))]
    main_service = services[0] if services else None
    wants_acknowledgement = incident.severity == "page" and incident.acknowledged_at is None
    message = Message(
        heading=incident.severity.upper(),
        title=description.title,
        change=changed.tag,
        lead=" ".join(filter(None, (changed.text, _acknowledgements(situation), description.lead))),
        services=description.rows,
        link=context.link("Acknowledge" if wants_acknowledgement else "Details", incident.id),
        runbook=Link("Runbook", main_service.runbook) if main_service and main_service.runbook else None,
    )
    if link := description.console_link:
        message = replace(message, link=Link(link.label, context.console_url.rstrip("/") + link.url))
    owners = [Fact("Owner", main_service.owner)] if main_service and main_service.owner else []
    related = [Fact("Already failing", situation.names(incident.related))] if incident.related else []
    cost = list(cost_facts(situation, description))
    if _is_first_about_parts(incident):
        # Not all facts may fit. The title names the tenants, and only their cost says how urgent this is.
        details = [*cost, *description.facts, *related]
    else:
        details = [*description.facts, *related, *cost]
    facts = [*_note_facts(incident, situation.at), *details, *owners]
    # Only a test page that bypasses the alarm engine is not stored.
    step = description.steps[0] if context.is_stored else "nothing to do; it ends by itself"
    message = _with_facts(message, facts, Fact("Next", step))
    # The facts in ``where`` may quote a long path that a stranger has requested. They are added after the others have
    # been fitted, so that they push none out.
    return replace(message, facts=(*description.where, *message.facts))


def _is_first_about_parts(incident: Incident) -> bool:
    """Return whether only a few tenants or routes fail, and the message is not about further ones joining them."""
    traffic = incident.affected[0].only_traffic if incident.affected else None
    if traffic is None or traffic.further_parts:
        return False
    return traffic.is_limited_to_parts and traffic.part_count <= MAX_NAMES


def _acknowledgements(situation: Situation) -> str:
    """Say who has acknowledged the incident or, if that is not one person, each of its failing services."""
    incident = situation.incident
    services_by_person: dict[str, list[str]] = {}
    for affected in incident.affected:
        if affected.acknowledged_by and affected.state != "recovered":
            services_by_person.setdefault(affected.acknowledged_by, []).append(affected.service)
    is_any_only_muted = any(each.muted_by and not each.acknowledged_by for each in incident.affected)
    if incident.acknowledged_by and len(services_by_person) <= 1 and not is_any_only_muted:
        return f"Acknowledged by {incident.acknowledged_by}."
    return " ".join(
        f"{situation.names(names)}: acknowledged by {person}." for person, names in services_by_person.items()
    )


def _closing_message(situation: Situation, description: Description, context: MessageContext) -> Message:
    """Return the message about a closed incident. It is an all-clear only if its ending leaves no steps to take."""
    incident = situation.incident
    ending = describe_ending(situation, description)
    label = "MERGED" if incident.folded_into else _CLOSING_LABELS.get(incident.closed_reason, "RESOLVED")
    message = Message(
        heading=f"TEST {label}" if incident.is_test else label,
        title=ending.title,
        lead=ending.lead,
        services=tuple(_duration_rows(situation)) if not ending.steps else (),
        link=context.link("Details", incident.folded_into or incident.id),
        is_all_clear=not ending.steps,
    )
    if incident.closed_reason == CENTRE_CUT_OFF:  # its failures and their cost were not real
        return _with_facts(message, (), *(Fact("Next", step) for step in ending.steps))
    problem = description.problem if description.named == description.topic else description.title
    facts = [
        *_note_facts(incident, situation.at),
        *([Fact("Problem", problem)] if incident.evidence.failures and not message.services else []),
        *cost_facts(situation, description),
        *_remark_facts(situation),
    ]
    return _with_facts(message, facts, *(Fact("Next", step) for step in ending.steps))


def _remark_facts(situation: Situation) -> Iterator[Fact]:
    """Yield each remark of the detector once, with the services that it is about unless it is about all."""
    affected_services = situation.incident.affected
    for note in dict.fromkeys(affected.note for affected in affected_services if affected.note):
        services = [affected.service for affected in affected_services if affected.note == note]
        yield Fact("Note" if len(services) == len(affected_services) else f"Note on {situation.names(services)}", note)


def _duration_rows(situation: Situation) -> Iterator[ServiceRow]:
    """Yield how long each of a few services was down in its latest outage."""
    incident = situation.incident
    if not 1 < len(incident.affected) <= MAX_ROWS:
        return
    for affected in incident.affected:
        began, ended = incident.outages(affected.service)[-1]
        began = max(began, latest_start(affected, incident))
        lasted = duration((ended or began) - began)
        yield ServiceRow(situation.names([affected.service]), f"{lasted}, {affected.summary}")


def _note_facts(incident: Incident, at: float) -> Iterator[Fact]:
    """Yield the note that an operator gave with the action that causes this message."""
    for entry in incident.timeline:
        if entry.at == at and entry.by and entry.note and entry.event in ("acknowledged", "closed", "resolved"):
            yield Fact("Note", entry.note, is_quote=True)


def _with_facts(message: Message, facts: Iterable[Fact], *last: Fact) -> Message:
    """Add the ``last`` facts, and before them as many of the others as fit into ``MAX_WORDS``.

    A message with a table of services has no such limit.
    """
    kept: list[Fact] = []
    for fact in map(_shorten_quote, facts):
        longer = replace(message, facts=(*kept, fact, *last))
        if message.services or len(longer.text.split()) <= MAX_WORDS:
            kept.append(fact)
    return replace(message, facts=(*kept, *last))


def _shorten_quote(fact: Fact) -> Fact:
    if not fact.is_quote:
        return fact
    words = one_line(fact.text).split()
    text = " ".join(words[:MAX_QUOTE_WORDS]) + ("…" if len(words) > MAX_QUOTE_WORDS else "")
    return fact._replace(text=shorten(text, MAX_QUOTE_CHARS))


def _printable(message: Message) -> Message:
    """Remove line breaks and control codes, so that nobody's text can pass for another line of the message."""
    return replace(
        message,
        title=one_line(message.title),
        lead=one_line(message.lead),
        services=tuple(ServiceRow(*map(one_line, row)) for row in message.services),
        facts=tuple(Fact(one_line(fact.label), one_line(fact.text), fact.is_quote) for fact in message.facts),
    )
