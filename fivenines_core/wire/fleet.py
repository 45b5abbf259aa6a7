"""The alarm engine's view of each location (pure)."""

from typing import Literal

import msgspec

from fivenines_core.wire.canary_report import UnusableCheck


class LocationProblem(msgspec.Struct, frozen=True):
    """A problem of a location: a reason code, and a sentence with the remedy."""

    reason: str
    text: str


class LocationStatus(msgspec.Struct, frozen=True, kw_only=True):
    """One location, as ``GET /v1/locations`` of the alarm engine lists it. None means unknown.

    ``waiting`` means that it has never reported. ``hosts`` are those that report now, or else those that reported last.
    ``up_to_date`` is true if all of them run the centre's configuration.
    """

    name: str
    state: Literal["ok", "waiting", "silent", "problem"]
    joined: bool
    last_seen_at: float | None = None
    hosts: tuple[str, ...] = ()
    version: str | None = None
    checks: int | None = None
    assigned_checks: int = 0
    up_to_date: bool | None = None
    clock_offset_seconds: float | None = None
    unusable: tuple[UnusableCheck, ...] = ()
    problems: tuple[LocationProblem, ...] = ()


class Fleet(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/locations``. ``unwatched`` names the checks that no location runs.

    ``digests`` identify the configuration of each location that ``up_to_date`` refers to.
    """

    at: float
    locations: tuple[LocationStatus, ...]
    unwatched: tuple[str, ...] = ()
    digests: dict[str, str] = {}
