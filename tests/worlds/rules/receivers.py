"""What the receiving programs need: the right keys and events in a pager, and respect for ``Retry-After``.

The other rules judge Alertmanager by the alerts that it is sent. This module also judges what it passes on.
"""

import json
from collections.abc import Iterator
from math import ceil, inf

from tests.worlds.rules.all_clears import is_paged_for, was_due
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import Truth, Violation
from tests.worlds.world import Destination

ENDINGS = ("resolved", "expired")


def wrong_for_pager(truth: Truth, pager: Destination, message: Message, earlier: list[Message]) -> Iterator[Violation]:
    """Yield a violation for an event that a pager cannot use, or that tells it something untrue."""
    if message.kind in ("resolved", "stray"):
        text = f"{pager.name} never had the alert {message.key}"
        is_right = message.kind == "resolved" or _may_have_missed_the_trigger(truth, pager, message)
        yield from truth.check(is_right, Violation(message.at, "stray_resolve", text))
    if message.kind == "update" and not message.is_ticket:
        openings = [each for each in earlier if each.key == message.key and each.kind in ("page", "ticket")]
        text = f"{pager.name} adds a page to the open alert of a ticket"
        yield from truth.check(not openings[-1].is_ticket, Violation(message.at, "ticket_key", text))
    if message.kind == "acknowledge":
        yield from _acknowledged_for_all(truth, pager, message)


def _may_have_missed_the_trigger(truth: Truth, pager: Destination, resolve: Message) -> bool:
    """Return whether the pager has answered the trigger with this resolve's key with an error."""
    refusals = [each for each in truth.record.refusals if each.destination == pager.name and each.at < resolve.at]
    events = [json.loads(each.body) for each in refusals]
    was_tried = any(each["event_action"] == "trigger" and each["dedup_key"] == resolve.key for each in events)
    return truth.allows(Allowance.RESOLVE_AFTER_FAILED_TRIGGER, was_tried)


def _acknowledged_for_all(truth: Truth, pager: Destination, message: Message) -> Iterator[Violation]:
    """A pager's alert is acknowledged only once a person has acknowledged each service in it."""
    if truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), until=message.at)):
        return
    for belief in truth.beliefs[pager.name]:
        service = truth.services[belief.service]
        is_in_alert = belief.first.key == message.key and belief.first.at <= message.at < belief.until
        if not is_in_alert or service.needs or not is_paged_for(truth, pager, belief):
            continue
        if truth.acts_on(service, "resolve", belief.first.at, message.at):  # it is no longer in this alert
            continue
        for outage in truth.outages(service, min(belief.last.at, message.at))[-1:]:
            if message.at < outage.end and was_due(truth, belief, outage, truth.decided_from(message)):
                acts = truth.acts_on(service, "acknowledge", truth.began_at(service, outage, is_held=True), message.at)
                text = f"nobody has acknowledged {service.name}"
                yield from truth.check(acts, Violation(message.at, "acknowledged_for_all", text))


def ignored_retry_after(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """A destination that has asked for a pause gets no request in it, unless the engine has restarted since."""
    if destination.kind == "alertmanager":  # it must get its open alerts every minute, or it drops them
        return
    requests = (*truth.record.requests, *truth.record.refusals)
    times = [each.at for each in requests if each.destination == destination.name]
    for refusal in truth.record.refusals:
        since, until = refusal.at + 0.1, refusal.at + refusal.retry_after - 0.1
        if refusal.destination != destination.name or until <= since:
            continue
        if not truth.acts(("kill", "restart", "restore", "reload"), refusal.at, until):
            text = f"{destination.name} gets a request before its Retry-After is over"
            is_left_alone = not any(since < at < until for at in times)
            yield from truth.check(is_left_alone, Violation(refusal.at, "destination_retry_after", text))


def unnoticed_by_alertmanager(truth: Truth, alertmanager: Destination) -> Iterator[Violation]:
    """Yield a violation for each page that Alertmanager passes on to nobody.

    It looks at a new group of alerts at once, and from then on once in each ``group_interval``. It notifies only if an
    alert has begun or ended since it last looked.
    """
    messages = [each for each in truth.messages[alertmanager.name] if not each.is_ticket]
    for group in dict.fromkeys(each.key for each in messages):
        yield from _unnoticed(truth, alertmanager, [each for each in messages if each.key == group])


def _unnoticed(truth: Truth, alertmanager: Destination, messages: list[Message]) -> Iterator[Violation]:
    name, interval = alertmanager.name, alertmanager.group_interval
    notified_at, forgotten_at = 0.0, -inf
    for message in messages:
        if message.kind in ENDINGS:
            forgotten_at = notified_at + interval * ceil((message.at - notified_at) / interval)
        elif message.kind == "page":
            is_new = forgotten_at < message.at
            if is_new:
                notified_at = message.at
            # A backup brings back an alert that has ended since, with the labels that it had.
            is_new = is_new or truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), until=message.at))
            text = f"{name} tells nobody of a page, because it has not seen the end of the last one with these labels"
            yield from truth.check(is_new, Violation(message.at, "alertmanager_page", text, destination=name))
            forgotten_at = inf
