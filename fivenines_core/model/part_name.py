"""Name a part of a service, such as a route, in the same way for counted requests and for probes (pure)."""

import re
from functools import lru_cache

from fivenines_core.model.masking import path_tokens, without_secrets
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService, parse_part
from fivenines_core.wire.traffic import UNSPLIT

SEARCHED_LENGTH_MAX = 1024
"""Callers choose their hosts and paths, and a pattern may be slow on a very long one."""


def cut_out(pattern: str | None, value: str) -> str:
    """Return the first group of a ``part_pattern`` that takes part in the match, or "" if there is none."""
    if pattern is None:
        return value
    match = re.search(pattern, value[:SEARCHED_LENGTH_MAX])
    return next(filter(None, match.groups()), "") if match else ""


@lru_cache(maxsize=16_384)
def part_name(value: str) -> str:
    """Return the name for a value of the ``part`` label. A path loses its tokens and its first slash."""
    if value.startswith("/") and path_tokens(value):
        value = without_secrets(value, anywhere=True)
    name = value.removeprefix("/")
    # UNSPLIT is the name for all requests of a service that has no parts. A real part of that name, such as the route
    # /requests, gets a slash. Otherwise it would be taken for the whole service, and have no alert or uptime of its own.
    if name == UNSPLIT:
        return f"/{name}"
    return name or value


def typed_name(typed: str) -> ServiceOrPart:
    """Parse what a person has typed. A part such as ``shop//cart`` gets the name under which it is counted."""
    part = parse_part(typed)
    return Part(part.service, part_name(part.name)) if part else WholeService(typed)


def counted_form(typed: str) -> str:
    """Return the text under which a typed name is stored."""
    return str(typed_name(typed))
