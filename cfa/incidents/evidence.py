"""Define the questions that triage asks the detectors (pure).

Triage sees only incidents, and an incident does not say what the very latest results are.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from cfa.incidents.followers import NeededService
from cfa.incidents.incident import Incident


@dataclass(frozen=True, slots=True)
class Evidence:
    """The detectors' answers, as functions. An alert is given by its incident and its ``service``.

    The defaults suit a detector without checks, whose alerts fail for as long as they are open.
    """

    expand_scope: Callable[[Mapping[str, str]], Mapping[str, str]]
    """Add the enclosing scopes to a scope, such as a router's zone."""
    explaining_ids: Callable[[Incident, float], Iterable[str]] = lambda *_: ()
    """Return the other incidents that have paged for the same failures by a time. They act as mutes."""
    is_failing: Callable[[Incident, str, float], bool] = lambda *_: True
    """Return whether an alert fails now, by a result that is not older than a time. ``NEVER`` accepts any result."""
    is_watched: Callable[[Incident, str, float], bool] = lambda *_: True
    """Return whether an alert's results are recent enough to say something at a time."""
    needed: Callable[[str], NeededService] = lambda _: NeededService()
    """Return what the checks of a service say about it."""
    suspects: Callable[[float], set[str]] = lambda _: set()
    """Return the services whose tables fail probes at a time, in a scope that has not paged yet."""
