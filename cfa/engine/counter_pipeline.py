"""Define what the engine needs of the optional counter pipeline, :mod:`cfa.dynamodb.bulk` (pure).

The counter pipeline is a second loop beside the engine's, which evaluates request counters for many DynamoDB tables. It
has incidents of its own, but shares the database with the engine. That includes the journal, the stored list of
operator actions such as acknowledgements and silences.
"""

from typing import Protocol

from cfa.incidents.incident import Incident


class CounterPipelinePort(Protocol):
    """The counter pipeline, as the engine sees it."""

    def open_incidents(self) -> list[Incident]:
        """Return the pipeline's open incidents, which the engine must not close."""

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an incident belongs to the pipeline, and is open only until its recovery is confirmed."""

    async def apply_actions(self) -> None:
        """Apply the new operator actions in the journal."""
