"""Number and amend the entries of an incident's timeline, and bound its length (pure)."""

from collections.abc import Sequence
from dataclasses import replace

from fivenines_core.wire.incident import TimelineEntry

MAX_ENTRIES = 500
FIRST_ENTRIES = 20
"""The number of entries at the start of a timeline that are never dropped."""


def next_id(timeline: Sequence[TimelineEntry]) -> int:
    """Return the id for a detector's next entry. The newest entry is never dropped, so no id is used twice."""
    return 1 + max((entry.id for entry in timeline if entry.id is not None), default=0)


def as_held_back(paged: TimelineEntry) -> TimelineEntry:
    """Return what is shown in place of a detector's page that reached nobody, as under a silence."""
    return replace(paged, event="muted", note="a page was held back")


def with_entry(timeline: Sequence[TimelineEntry], entry: TimelineEntry) -> list[TimelineEntry]:
    """Return the timeline with ``entry`` appended, and with one older entry dropped if the timeline is full.

    The first ``FIRST_ENTRIES`` entries and those that an operator wrote are always kept. Among the others, the oldest
    ``updated`` entry is dropped or, if there is none, the oldest entry of any kind.
    """
    entries = [*timeline, entry]
    if len(entries) <= MAX_ENTRIES:
        return entries
    automatic = [index for index in range(FIRST_ENTRIES, len(timeline)) if entries[index].by is None]
    updates = [index for index in automatic if entries[index].event == "updated"]
    if updates:
        del entries[updates[0]]
    elif automatic:
        del entries[automatic[0]]
    return entries
