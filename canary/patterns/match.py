"""The result of a search for a user's pattern, and the function that pure code is given for it (pure)."""

import re
from typing import AnyStr, Generic, NamedTuple, Protocol

from canary.client.trace import AttemptFailed
from fivenines_core.model.masking import without_secrets


class Match(NamedTuple, Generic[AnyStr]):
    """The text and the groups that a pattern matched. A group that took no part is None."""

    whole: AnyStr
    groups: tuple[AnyStr | None, ...]
    named: dict[str, AnyStr | None]


class Search(Protocol):
    """Searches as ``re.search`` does. Raises :class:`PatternTooSlow`."""

    async def __call__(self, pattern: AnyStr, text: AnyStr, /) -> Match[AnyStr] | None:
        """Return the first match."""


class PatternTooSlow(AttemptFailed):
    """A search was given up."""

    def __init__(self, pattern: str | bytes, text: str | bytes, reason: str = "pattern_too_slow") -> None:
        written = pattern if isinstance(pattern, str) else pattern.decode()
        super().__init__(reason, without_secrets(f"/{written}/ on {len(text)} characters"))


async def search_here(pattern: AnyStr, text: AnyStr, /) -> Match[AnyStr] | None:
    """Search in this thread, however long it takes."""
    match = re.search(pattern, text)
    return None if match is None else Match(match[0], match.groups(), match.groupdict())
