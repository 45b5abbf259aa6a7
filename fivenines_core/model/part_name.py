"""Name a part of a service, such as a route, in the same way for counted requests and for probes (pure)."""

from functools import lru_cache

from fivenines_core.model.masking import path_tokens, without_secrets


@lru_cache(maxsize=16_384)
def part_name(value: str) -> str:
    """Return the name for a value of the ``part`` label. A path loses its tokens and, unless it is ``/``, its slash."""
    if not value.startswith("/"):
        return value
    path = without_secrets(value, anywhere=True) if path_tokens(value) else value
    return path.removeprefix("/") or path
