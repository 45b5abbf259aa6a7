"""The result of a search for a user's pattern, and the function that pure code is given for it (pure)."""

import re
from typing import NamedTuple, Protocol

from canary.client.trace import AttemptFailed
from fivenines_core.model.masking import without_secrets


class Match[Text: (bytes, str)](NamedTuple):
    """The text and the groups that a pattern matched. A group that took no part is None."""

    whole: Text
    groups: tuple[Text | None, ...]
    named: dict[str, Text | None]


class Search(Protocol):
    """Searches as ``re.search`` does. Raises :class:`PatternTooSlow`."""

    async def __call__[Text: (bytes, str)](self, pattern: Text, text: Text, /) -> Match[Text] | None:
        """Return the first match."""


class PatternTooSlow(AttemptFailed):
    """A search was given up."""

    def __init__(self, pattern: str | bytes, text: str | bytes, reason: str = "pattern_too_slow") -> None:
        written = pattern if isinstance(pattern, str) else pattern.decode()
        super().__init__(reason, without_secrets(f"/{written}/ on {len(text)} characters"))


async def search_here[Text: (bytes, str)](pattern: Text, text: Text, /) -> Match[Text] | None:
    """Search in this thread, however long it takes."""
    match = re.search(pattern, text)
    return None if match is None else Match(match[0], match.groups(), match.groupdict())
