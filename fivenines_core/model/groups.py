"""Replace the titles of groups with their services, wherever people choose services (pure).

An action stores only the services. So it stays as it was made when one of them moves to another group.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence

from fivenines_core.model.formatting import list_first
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.part_scopes import exact_services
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


def with_members(scope: Mapping[str, str], groups: Groups) -> dict[str, str]:
    """Return the scope of a silence or window with the services of its ``group`` in place of that key.

    Any other ``group`` stays, since the key can also name a group of DynamoDB tables. Raises ``ValueError`` if the scope
    chooses services in two ways.
    """
    titles = titles_in(scope.get("group", ""), groups)
    if not all(title in groups for title in titles):
        return dict(scope)
    if "service" in scope or "team" in scope:
        raise ValueError("a scope has only one of group, team and service; add one for each")
    others = {key: value for key, value in scope.items() if key != "group"}
    return {"service": exact_services(members_of(titles, groups)), **others}


def unknown_group(title: str, titles: Collection[str]) -> str:
    """Say that there is no such group, and which one may be meant."""
    if not titles:
        return f"there is no group '{title}'; give its services the setting group"
    if close := similar_names(title, titles):
        return f"there is no group '{title}'; did you mean '{close[0]}'?"
    return f"there is no group '{title}'; the groups are {list_first(list(titles), MAX_TITLES_SHOWN)}"
