"""Write the ids of incidents, and recognise them where a record holds nothing but an id (pure)."""

import datetime as dt
import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

MAX_SCOPE_CHARACTERS = 160
"""The length limit for the scope in an id; PagerDuty accepts 255 characters, and a table name alone can be as long."""
_INCIDENT = "i-"
_FIRE_DRILL = "t-"
FIRE_DRILL_ID_RANGE = (_FIRE_DRILL, f"{_FIRE_DRILL}~")
"""The ids of all fire drills sort between these two, so a query can select them with an index, or leave them out."""


def incident_id(opened_at: float, scope: Mapping[str, str], key: str = "", *, is_fire_drill: bool = False) -> str:
    """Return an id such as ``i-20261123-090000-zone-az1``, from the opening time (UTC), the scope and ``key``.

    The id is deterministic, so a replay produces the same one. A digest is appended if the scope is truncated or could
    be confused with another (``shop.orders``, ``shop-orders``).
    """
    stamp = dt.datetime.fromtimestamp(opened_at, tz=dt.UTC).strftime("%Y%m%d-%H%M%S")
    parts = [word for name, value in scope.items() for word in (name, value)]
    if key:
        parts.append(key)
    slug = re.sub(r"[^A-Za-z0-9_-]+", "-", "-".join(parts))
    is_ambiguous = not all(re.fullmatch(r"[A-Za-z0-9_]+", part) for part in parts)
    if is_ambiguous or len(slug) > MAX_SCOPE_CHARACTERS:
        digest = hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:12]
        slug = f"{slug[:MAX_SCOPE_CHARACTERS]}-{digest}"
    return f"{_FIRE_DRILL if is_fire_drill else _INCIDENT}{stamp}-{slug}"


class Suppressors(NamedTuple):
    """The ids of what holds back an incident's notifications."""

    mutes: list[str]
    """The silences and maintenance windows."""
    incidents: list[str]
    """The incidents that have paged, and explain this one."""


def parse_muted_by(ids: Sequence[str]) -> Suppressors:
    """Sort the ids in an incident's ``muted_by``, which the API sends as one list."""
    incidents = [each for each in ids if each.startswith(_INCIDENT)]
    return Suppressors(mutes=[each for each in ids if each not in incidents], incidents=incidents)
