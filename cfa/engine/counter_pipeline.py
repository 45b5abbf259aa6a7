"""Define what the engine needs of the optional counter pipeline, :mod:`cfa.bulk` (pure).

That is a second loop, which evaluates request counters for many tables. It has incidents of its own, but shares the
database and the journal of operator actions with the engine.
"""

from typing import Protocol

from cfa.incidents.incident import Incident


class CounterPipelinePort(Protocol):
    """The counter pipeline, as the engine sees it."""

    def open_incidents(self) -> list[Incident]:
        """Return its open incidents, which the engine must not close."""

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an incident is one of its own, and is recovering."""

    async def apply_actions(self) -> None:
        """Apply the new operator actions in the journal."""
