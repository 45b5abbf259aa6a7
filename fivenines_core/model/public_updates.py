"""Read the public updates in an incident's timeline (pure)."""

from collections.abc import Iterable

from fivenines_core.model.status_page import MAIN_PAGE
from fivenines_core.wire.incident import TimelineEntry


def current_updates(timeline: Iterable[TimelineEntry]) -> list[TimelineEntry]:
    """Return the updates that have not been retracted, oldest first. Each retraction removes the newest one."""
    updates: list[TimelineEntry] = []
    for entry in timeline:
        if entry.event == "published":
            updates.append(entry)
        elif entry.event == "retracted" and updates:
            updates.pop()
    return updates


def pages_of(update: TimelineEntry) -> tuple[str, ...]:
    """Return the pages that show an update. Older releases had only the main page."""
    return (MAIN_PAGE,) if update.pages is None else update.pages
