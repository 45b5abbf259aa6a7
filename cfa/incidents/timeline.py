"""Bound the length of an incident's timeline (pure)."""

from collections.abc import Sequence

from fivenines_core.wire.incident import TimelineEntry

MAX_ENTRIES = 500
FIRST_ENTRIES = 20
"""The number of entries at the start of a timeline that are never dropped."""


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
