"""Read the public updates in an incident's timeline (pure)."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from fivenines_core.model.status_page import MAIN_PAGE
from fivenines_core.wire.incident import TimelineEntry


class UpdateChange(NamedTuple):
    """A timeline ``entry`` that publishes or retracts the ``update`` with this ``number``."""

    entry: TimelineEntry
    number: int
    update: TimelineEntry


def update_changes(timeline: Iterable[TimelineEntry]) -> Iterator[UpdateChange]:
    """Yield each publication and retraction. Updates are numbered from 1, and a retraction changes no number."""
    standing: dict[int, TimelineEntry] = {}
    published = 0
    for entry in timeline:
        if entry.event == "published":
            published += 1
            standing[published] = entry
            yield UpdateChange(entry, published, entry)
        elif entry.event == "retracted" and standing:
            number = entry.retracts or max(standing)
            if number in standing:
                yield UpdateChange(entry, number, standing.pop(number))


def numbered_updates(timeline: Iterable[TimelineEntry]) -> dict[int, TimelineEntry]:
    """Return the updates that have not been retracted by their numbers, oldest first."""
    updates = {}
    for change in update_changes(timeline):
        if change.entry.event == "published":
            updates[change.number] = change.update
        else:
            del updates[change.number]
    return updates


def current_updates(timeline: Iterable[TimelineEntry]) -> list[TimelineEntry]:
    """Return the updates that have not been retracted, oldest first."""
    return list(numbered_updates(timeline).values())


def pages_of(update: TimelineEntry) -> tuple[str, ...]:
    """Return the pages that show an update. One that names none is on the main page."""
    return (MAIN_PAGE,) if update.pages is None else update.pages
