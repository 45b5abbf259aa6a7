"""Bound the length of an incident's timeline (pure)."""

from collections.abc import Sequence

from fivenines_core.wire.incident import TimelineEntry

MAX_ENTRIES = 500
FIRST_ENTRIES = 20
"""The beginning of an incident is always kept."""


def with_entry(timeline: Sequence[TimelineEntry], entry: TimelineEntry) -> list[TimelineEntry]:
    """Append an entry. A full timeline drops its oldest update, or else its oldest entry that no operator wrote."""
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
