"""Replace the titles of groups with their services, wherever people choose services (pure).

An action stores only the services. So it stays as it was made when one of them moves to another group. Silences and
maintenance windows are the exception: they keep the title, and follow the group.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence

from fivenines_core.model.formatting import list_first
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.similar_names import similar_names

type Groups = Mapping[str, Sequence[str]]
"""The services of each group, by its title."""
MAX_TITLES_SHOWN = 10


def titles_in(typed: str, groups: Groups) -> list[str]:
    """Return the titles in a typed text. Commas separate several, unless the whole text is one group's title."""
    return [typed] if typed in groups else split_names(typed) or [typed]


def members_of(titles: Iterable[str], groups: Groups) -> list[str]:
    """Return the services of these groups. Raises ``ValueError`` if one does not exist."""
    members: list[str] = []
    for title in dict.fromkeys(titles):
        if title not in groups:
            raise ValueError(unknown_group(title, groups))
        members += groups[title]
    return members


def unknown_group(title: str, titles: Collection[str]) -> str:
    """Say that there is no such group, and which one may be meant."""
    if not titles:
        return f"there is no group '{title}'; give its services the setting group"
    if close := similar_names(title, titles):
        return f"there is no group '{title}'; did you mean '{close[0]}'?"
    return f"there is no group '{title}'; the groups are {list_first(list(titles), MAX_TITLES_SHOWN)}"
