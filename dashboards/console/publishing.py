"""Word and search the status pages and the readers of public updates, for the console and the commands (pure)."""

from collections.abc import Iterable, Sequence

from dashboards.console import wording
from fivenines_core.model.formatting import plural
from fivenines_core.model.public_updates import current_updates, pages_of
from fivenines_core.model.status_page import MAIN_PAGE
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_status_pages import Addressee, PageLink, UpdatePreview
from fivenines_core.wire.incident import TimelineEntry
from fivenines_core.wire.part import parse_part

NAMES_MAX = 5


def search_pages(pages: Iterable[PageLink], search: str) -> list[PageLink]:
    """Return the pages that mention ``search``: the main page, then those with idle parts, then the others."""
    found = []
    for page in pages:
        texts = (page.title, page.url, *page.services)
        if any(search.casefold() in text.casefold() for text in texts):
            found.append(page)
    return sorted(found, key=lambda page: (page.name != MAIN_PAGE, not page.idle_parts))


def has_choice(preview: UpdatePreview) -> bool:
    """Return whether an update could have other readers than those of the main page."""
    has_parts = any(parse_part(choice.name) for choice in preview.choices)
    has_other_pages = any(page != MAIN_PAGE for choice in preview.choices for page in choice.pages)
    return preview.must_choose or has_parts or has_other_pages


def addressee_text(choice: Addressee) -> str:
    """Say whom a choice reaches, such as ``its requests failed, 1 page``."""
    pages = plural(len(choice.pages), "page") if choice.pages else "no page"
    if choice.name == MAIN_PAGE:
        return "the main page only" if choice.pages else "the main page does not show this incident"
    if not parse_part(choice.name):
        return f"every customer, {pages}"
    return f"its requests failed, {pages}" if choice.has_failed else pages


def readers_text(update: TimelineEntry) -> str:
    """Say where an update went, such as ``for api/acme on page acme-7f3k``."""
    pages = pages_of(update)
    if pages:
        place = f"on {'page' if len(pages) == 1 else 'pages'} {_first_names(pages)}"
    else:
        place = "on no status page"
    return f"for {_first_names(update.services)} {place}" if update.services else place


def _first_names(names: Sequence[str]) -> str:
    if len(names) > NAMES_MAX:
        return wording.listing([*names[:NAMES_MAX], f"{len(names) - NAMES_MAX} more"])
    return wording.listing(names)


def latest_update(incident: Incident) -> TimelineEntry | None:
    """Return the newest public update that has not been retracted."""
    updates = current_updates(incident.timeline)
    return updates[-1] if updates else None
