"""Define the questions that triage asks the detectors (pure).

Triage sees only incidents, and an incident does not say what the very latest results are, so triage has to ask.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from cfa.incidents.followers import NeededService
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from fivenines_core.wire.deployment import Deployment

GROWN_OUTAGE = "grown outage"
"""Stands for the check in the :class:`TotalFailure` of an outage that has grown out of a chronic failure."""


class TotalFailure(NamedTuple):
    """A check that is down at all of its addresses.

    The detectors for traffic and for tables use this record too, to report that an alert has got worse. ``check`` is
    then a made-up name, such as ``news 2`` or ``probes``.
    """

    check: str
    since: float
    """When the last of its addresses went down."""
    worked_at: float
    """Its latest success at any address."""
    has_lasted: bool
    """True if it has been down everywhere for the service's ``page_after``."""
    seconds: float = 0.0
    """For how long its probes have shown that."""


class Suspect(NamedTuple):
    """A service whose tables may page soon, and the ``source`` that sees them fail."""

    service: str
    source: DetectorKind


@dataclass(frozen=True, slots=True)
class Evidence:
    """The detectors' answers, as functions. :mod:`cfa.engine.evaluator_state` supplies them.

    An alert is identified by the incident and the service's name. Each docstring below begins with the function's
    arguments. By default, an alert counts as failing for as long as it is open, and nothing else explains it.
    """

    expand_scope: Callable[[Mapping[str, str]], Mapping[str, str]]
    """``(scope)``: return the scope with its enclosing scopes added. The scope of an address gains its zone."""
    explaining_ids: Callable[[Incident, float], Iterable[str]] = lambda *_: ()
    """``(incident, at)``: return the ids of other incidents that have paged for the same failures by the time ``at``.

    They hold back this incident's page, as a silence would.
    """
    is_failing: Callable[[Incident, str, float], bool] = lambda *_: True
    """``(incident, service, since)``: return whether the alert fails now, as shown by a result from ``since`` or later.

    With ``NEVER`` as ``since``, a result of any age counts.
    """
    fails_only_in_traffic: Callable[[Incident, str], bool] = lambda *_: False
    """``(incident, service)``: return whether real requests are part of the alert, and none of its checks fails now."""
    is_watched: Callable[[Incident, str, float], bool] = lambda *_: True
    """``(incident, service, at)``: return whether the alert's failed results are still recent at the time ``at``.

    This becomes false if the locations that probe the service stop reporting.
    """
    total_failures: Callable[[Incident, str], Sequence[TotalFailure]] = lambda *_: ()
    """``(incident, service)``: return the checks of an outage's alert that are down at all of their addresses."""
    widely_failing_since: Callable[[Incident, str], float | None] = lambda incident, _: incident.first_failure_at
    """``(incident, service)``: return since when an alert about checks has been wide enough to break other services.

    It is None while no check is down everywhere, and less than half of the service's requests fail.
    """
    needed: Callable[[str], NeededService] = lambda _: NeededService()
    """``(service)``: return the latest failures and successes in the checks of a service that another depends on."""
    suspects: Callable[[float], Iterable[Suspect]] = lambda _: ()
    """``(at)``: return the services whose database tables fail at the time ``at``, but have not paged yet."""
    probes_may_locate: Callable[[Incident], bool] = lambda _: False
    """``(incident)``: return whether failing probes that have not paged may yet explain an incident of tables."""
    latest_deployment: Callable[[str], Deployment | None] = lambda _: None
    """``(service)``: return the latest deployment of a service, however old it is."""
