"""Give feed entries a reading for each part, for the readers that do not ask for ``by_part`` (pure)."""

from collections.abc import Iterable

import msgspec

from fivenines_core.wire.codec import MAX_BODY_BYTES, encode_readings
from fivenines_core.wire.series import FeedEntry


def expand_entries(bodies: Iterable[bytes]) -> list[bytes]:
    """Return as many of the first entries as fill one response. Expanded, they are some twenty times as large."""
    expanded = []
    size = 0
    for body in bodies:
        expanded.append(_expand(body))
        size += len(expanded[-1])
        if size >= MAX_BODY_BYTES:
            break
    return expanded


def _expand(body: bytes) -> bytes:
    if b',"by_part":' not in body:
        return body
    return encode_readings(msgspec.json.decode(body, type=FeedEntry).expanded())
