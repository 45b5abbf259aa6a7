"""Name a part of a service, such as a route, in the same way for counted requests and for probes (pure)."""

from functools import lru_cache

from fivenines_core.model.masking import path_tokens, without_secrets
from fivenines_core.wire.traffic import UNSPLIT


@lru_cache(maxsize=16_384)
def part_name(value: str) -> str:
    """Return the name for a value of the ``part`` label. A path loses its tokens and its first slash."""
    if not value.startswith("/"):
        return value
    path = without_secrets(value, anywhere=True) if path_tokens(value) else value
    name = path.removeprefix("/")
    # Without their slash, these routes would be taken for the whole service, and have no alert or uptime of their own.
    return path if name in ("", UNSPLIT) else name
