"""Faults to plant in triage and delivery, to show that the worlds find them."""

import inspect
import pkgutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import CodeType
from typing import NamedTuple

from tests.worlds.search import PROMISES, TEAMS, Trial


class Fault(NamedTuple):
    """In ``function``, the text ``right`` becomes ``wrong``. ``seed`` is the one that last found it.

    The fault is sought with ``trial``.
    """

    function: str
    right: str
    wrong: str
    seed: int = 0
    trial: Trial = PROMISES


FAULTS = {
    "no_page_after_a_mute": Fault(
        "cfa.incidents.triage:Triage._with_mutes",
        "alert.acknowledged_at is not None and alert.paged_for == call",
        "alert.paged_for == call",
        seed=53,
    ),
    "a_lasting_return_never_pages": Fault(
        "cfa.incidents.triaged:TriagedIncident.call_for_page",
        "else returns.lasting or None",
        "else None",
        seed=11,
    ),
    "a_later_outage_rides_along": Fault(
        "cfa.detectors.checks.groups:IncidentGroups._may_join",
        " and self._healthy_at(other) <= paged_at",
        "",
        seed=17,
    ),
    "no_all_clear_while_muted": Fault(
        "cfa.delivery.comparison:compare",
        'if told and alert.phase == "ended":',
        'if told and alert.phase == "ended" and not alert.muted_by:',
        seed=2,
    ),
    "any_acknowledgement_stops_an_escalation": Fault(
        "cfa.delivery.owed:Tracked._unanswered",
        "not alert.acknowledged_at",
        "not any(each.acknowledged_at for each in self.alerts.values())",
        seed=126,
    ),
    "a_pager_is_not_woken_again": Fault(
        "cfa.delivery.record:Record.pager_events",
        "else (_RESOLVE, _TRIGGER)",
        "else (_TRIGGER,)",
        seed=130,
    ),
    "a_follower_relies_on_another_teams_page": Fault(
        "cfa.delivery.planning:Planner._position",
        " and self._has_page(envelope.destination, causes)",
        "",
        seed=28,
    ),
    "no_fallback_for_an_update": Fault(
        "cfa.delivery.dispatch:DeliveryMonitor._overdue",
        " or pending.notification.announces",
        "",
        seed=200,
    ),
    "a_restart_forgets_what_was_sent": Fault(
        "cfa.delivery.commit:Committer._recall",
        "recall(incident, sent,",
        "recall(incident, (),",
        seed=9,
    ),
    "a_backlog_is_sent_as_its_oldest_message": Fault(
        "cfa.delivery.pacing:Pacer.messages",
        "[pending.notification for pending in rows]",
        "[pending.notification for pending in rows[:1]]",
        seed=129,
    ),
    "hours_are_read_in_utc": Fault(
        "cfa.delivery.planning:Planner._is_after_hours",
        "self._inventory.time_zone",
        "'UTC'",
        seed=1,
        trial=TEAMS,
    ),
    "an_escalation_covers_other_teams": Fault(
        "cfa.delivery.owed:Tracked.claims",
        "is_covered and ",
        "",
        trial=TEAMS,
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
