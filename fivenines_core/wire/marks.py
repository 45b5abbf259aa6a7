"""Types that say what a stored number or text means (pure).

Stored state is changed as a whole on two occasions: its times move when the clock was set back, and its names change
when a service was renamed. Both find the values by these types (:mod:`fivenines_core.wire.marked_values`). To a type
checker and on the wire, each is the plain type that it wraps.
"""

from enum import Enum, auto
from typing import Annotated, Any


class Mark(Enum):
    """The meaning of a value. Each belongs to one of the types below."""

    TIMESTAMP = auto()
    PACKED_TIMESTAMPS = auto()
    SERVICE_NAME = auto()
    SCOPE = auto()
    MUTE_SCOPE = auto()


Timestamp = Annotated[float, Mark.TIMESTAMP]
"""A time of day, in seconds since 1970 (UTC)."""

NEVER: Timestamp = 0.0
"""The time of something that has not happened. It is earlier than every real time."""

PackedTimestamps = Annotated[dict[str, Any], Mark.PACKED_TIMESTAMPS]
"""A packed array of times. If it has several axes, the times are the first column of the last one."""

ServiceName = Annotated[str, Mark.SERVICE_NAME]
"""The name of a service, or of one of its routes or tables, such as ``shop`` or ``shop/checkout``."""

ScopeMapping = Annotated[dict[str, str], Mark.SCOPE]
"""A :class:`~fivenines_core.wire.scope.Scope` as it is stored, such as ``{"service": "shop", "zone": "az1"}``."""

MuteScope = Annotated[dict[str, str], Mark.MUTE_SCOPE]
"""Patterns as people write them, by the stored names of a scope's fields. ``service`` may list several, or none."""
