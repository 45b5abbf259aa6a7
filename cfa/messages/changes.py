"""Say what has changed since a destination's last message, and so why it gets this one (pure)."""

from collections.abc import Sequence
from typing import NamedTuple

from cfa.incidents.alert_status import OUTLASTED, RESTORED, WORSE
from cfa.incidents.incident import RESULTS_RESUMED, RESULTS_STOPPED
from cfa.incidents.notification import (
    ACKNOWLEDGED,
    CAUSE_ACKNOWLEDGED,
    CAUSE_RECOVERED,
    CHANGED,
    FOLLOWS,
    JOINED,
    REMINDER,
    Change,
)
from cfa.incidents.recovery_reasons import SLOWER
from cfa.messages.description import Situation
from fivenines_core.wire.flapping import RETURNED
from fivenines_core.wire.incident import AffectedService


class _ChangeWording(NamedTuple):
    """A few words for the first line of an update, and the sentence that starts its text."""

    tag: str = ""
    sentence: str = ""


_RECOVERED = "recovered"
_CLOSED = "closed"
_TRAFFIC_CHANGED = "traffic_changed"
_STILL_SLOW = "still_slow"

_OF_INCIDENT = {
    REMINDER: _ChangeWording(sentence="Nobody has acknowledged this yet."),
    ACKNOWLEDGED: _ChangeWording("acknowledged"),
    CAUSE_ACKNOWLEDGED: _ChangeWording("cause acknowledged"),
    RETURNED: _ChangeWording("failing again"),
    JOINED: _ChangeWording("more services fail", "More services are affected."),
    FOLLOWS: _ChangeWording("needs a failing service", "It fails with a service that it needs."),
    OUTLASTED: _ChangeWording(
        "still failing", "It still fails, and the service that it needs no longer explains that."
    ),
    WORSE: _ChangeWording("worse", "This has got worse since the last page."),
    SLOWER: _ChangeWording("worse", "The share of slow responses has at least tripled."),
    RESTORED: _ChangeWording("still failing", "fivenines was restored from a backup, and this still fails."),
    "took_over": _ChangeWording("wider", "This is wider than first reported."),
    "scope_wider": _ChangeWording("wider", "This is wider than first reported."),
    "rescoped": _ChangeWording("better located", "The affected area is now better known."),
    RESULTS_STOPPED: _ChangeWording(
        "state unknown", "No probe results arrive any more, so the current state is unknown."
    ),
    RESULTS_RESUMED: _ChangeWording("results again", "Probe results arrive again, and will show whether this is over."),
    "maintenance_ended": _ChangeWording(sentence="Maintenance has ended."),
    "silence_ended": _ChangeWording(sentence="Its silence has ended."),
}
"""The wording by a notification's reason. There is no sentence where the rest of the message says it."""

_OF_SERVICES = {
    WORSE: _ChangeWording("worse", "{names} {has} got worse since the last page."),
    OUTLASTED: _ChangeWording("still failing", "{names} {is} still failing, which {needed} no longer explains."),
    RETURNED: _ChangeWording("failing again", "{names} {is} failing again."),
    JOINED: _ChangeWording("more services fail", "{names} {is} failing too."),
    FOLLOWS: _ChangeWording("more services fail", "{names} {is} failing too, with {needed}."),
    CAUSE_RECOVERED: _ChangeWording("cause recovered", "{names} {has} not recovered yet, although {needed} is back."),
    _RECOVERED: _ChangeWording("partly over", "{names} {is} back."),
    _CLOSED: _ChangeWording("partly closed", "{names} {has} been closed without a confirmed recovery."),
    _STILL_SLOW: _ChangeWording("still slow", "{names} {is} responding, but still slowly."),
    _TRAFFIC_CHANGED: _ChangeWording("failures changed", "What fails in {names} has changed."),
    CHANGED: _ChangeWording("failures changed", "The failing checks or addresses of {names} have changed."),
}
"""The wording of the changes of single services, the most important first."""


class WhatChanged(NamedTuple):
    """The ``tag`` of the most important change, and a ``text`` about all of them. Both may be empty."""

    tag: str
    text: str


def what_changed(situation: Situation, reason: str, changes: Sequence[Change]) -> WhatChanged:
    """Describe the ``reason`` of a message, and the ``changes`` of the services that it shows."""
    services_by_kind = _services_by_kind(situation, changes)
    wordings = [_naming(situation, kind, services_by_kind[kind]) for kind in _OF_SERVICES if kind in services_by_kind]
    if reason in _OF_INCIDENT and reason not in services_by_kind:
        wordings.insert(0, _OF_INCIDENT[reason])

    tag = next((wording.tag for wording in wordings if wording.tag), "")
    return WhatChanged(tag, " ".join(wording.sentence for wording in wordings if wording.sentence))


def _services_by_kind(situation: Situation, changes: Sequence[Change]) -> dict[str, list[str]]:
    affected_services = {each.service: each for each in situation.incident.affected}
    services_by_kind: dict[str, list[str]] = {}
    for change in changes:
        if change.service not in affected_services:
            continue
        kind = _kind_of(change, affected_services[change.service])
        # A message about a single service need not say which one has changed.
        is_obvious = len(affected_services) == 1 and kind in (WORSE, RETURNED, FOLLOWS)
        if kind in _OF_SERVICES and not is_obvious:
            services_by_kind.setdefault(kind, []).append(change.service)
    return services_by_kind


def _kind_of(change: Change, affected: AffectedService) -> str:
    if affected.state != "recovered":
        if change.reason == CHANGED and affected.reason == "slow":
            return _STILL_SLOW
        return _TRAFFIC_CHANGED if change.reason == CHANGED and affected.traffic else change.reason
    return _RECOVERED if affected.has_recovered else _CLOSED


def _naming(situation: Situation, kind: str, services: Sequence[str]) -> _ChangeWording:
    """Return the wording of one kind of change, with the names of these services filled in."""
    verbs = {"is": "is", "has": "has"} if len(services) == 1 else {"is": "are", "has": "have"}
    tag, template = _OF_SERVICES[kind]
    sentence = template.format(names=situation.names(services), needed=_needed_by(situation, kind, services), **verbs)
    return _ChangeWording(tag, sentence)


def _needed_by(situation: Situation, kind: str, services: Sequence[str]) -> str:
    """Name the service that these need, if only one can be meant."""
    needed = {name for service in services for name in situation.inventory.dependencies_of(service)}
    failing = {each.service for each in situation.incident.affected if each.state != "recovered"}
    failing.update(situation.incident.related)
    # ``FOLLOWS`` speaks of a needed service that fails. The other sentences speak of one that has recovered.
    meant = needed & failing if kind == FOLLOWS else needed - failing
    candidates = sorted(meant or needed)
    return situation.names(candidates) if len(candidates) == 1 else "a needed service"
