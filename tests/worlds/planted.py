"""Faults to plant in triage and delivery, to show that the worlds find them."""

import inspect
import pkgutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import CodeType
from typing import NamedTuple


class Fault(NamedTuple):
    """In ``function``, the text ``right`` becomes ``wrong``. The saved world with the fault's name finds it."""

    function: str
    right: str
    wrong: str


FAULTS = {
    "no_page_after_a_mute": Fault(
        "cfa.incidents.triage:Triage._with_mutes",
        "alert.acknowledged_at is not None and alert.paged_for == call",
        "alert.paged_for == call",
    ),
    "a_lasting_return_never_pages": Fault(
        "cfa.incidents.triaged:TriagedIncident.call_for_page",
        "else returns.lasting or None",
        "else None",
    ),
    "a_later_outage_rides_along": Fault(
        "cfa.detectors.checks.groups:IncidentGroups._may_join",
        " and self._healthy_at(other) <= paged_at",
        "",
    ),
    "no_all_clear_while_muted": Fault(
        "cfa.delivery.comparison:compare",
        'if told and alert.phase == "ended":',
        'if told and alert.phase == "ended" and not alert.muted_by:',
    ),
    "any_acknowledgement_stops_an_escalation": Fault(
        "cfa.delivery.owed:Tracked._unanswered",
        "not alert.acknowledged_at",
        "not any(each.acknowledged_at for each in self.alerts.values())",
    ),
    "a_pager_is_not_woken_again": Fault(
        "cfa.delivery.record:Record.pager_events",
        "else (_RESOLVE, _TRIGGER)",
        "else (_TRIGGER,)",
    ),
    "a_follower_relies_on_another_teams_page": Fault(
        "cfa.delivery.planning:Planner._position",
        " and self._has_page(envelope.destination, causes)",
        "",
    ),
    "no_fallback_for_an_update": Fault(
        "cfa.delivery.dispatch:DeliveryMonitor._overdue",
        " or pending.notification.announces",
        "",
    ),
    "a_restart_forgets_what_was_sent": Fault(
        "cfa.delivery.commit:Committer._recall",
        "recall(incident, sent,",
        "recall(incident, (),",
    ),
    "a_backlog_is_sent_as_its_oldest_message": Fault(
        "cfa.delivery.pacing:Pacer.messages",
        "[pending.notification for pending in rows]",
        "[pending.notification for pending in rows[:1]]",
    ),
    "hours_are_read_in_utc": Fault(
        "cfa.delivery.planning:Planner._is_after_hours",
        "self._inventory.time_zone",
        "'UTC'",
    ),
    "an_escalation_covers_other_teams": Fault(
        "cfa.delivery.owed:Tracked.claims",
        "is_covered and ",
        "",
    ),
}


@contextmanager
def planted(fault: Fault) -> Iterator[None]:
    """Give the function its faulty code, in this process only. No file is changed."""
    function = pkgutil.resolve_name(fault.function)
    original, source = function.__code__, inspect.getsource(function)
    if (count := source.count(fault.right)) != 1:
        raise LookupError(f"{fault.function} has {fault.right!r} {count} times instead of once: update the fault")
    module = Path(original.co_filename).read_text().replace(source, source.replace(fault.right, fault.wrong))
    compiled = compile(module, original.co_filename, "exec")
    function.__code__ = next(code for code in _nested(compiled) if code.co_qualname == original.co_qualname)
    try:
        yield
    finally:
        function.__code__ = original


def _nested(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _nested(constant)
