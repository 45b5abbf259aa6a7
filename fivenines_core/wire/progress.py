"""Say how far the requests of a source have been read, which have yet to be stored, and what is unknown (pure)."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

import msgspec

from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import TrafficSource

UNSTORED_PATH = "/v1/unstored"

ServiceSource = tuple[str, TrafficSource]


@dataclass(frozen=True, slots=True, kw_only=True)
class ReadProgress:
    """A log, a Prometheus or a metrics page has been read ``until`` a time, except for the times that are ``owed``.

    The owed times are read while the present is already being counted, as after a stop. ``until`` is ``NEVER`` if the
    collector does not know it. If it could not go on from where it had been, it has only read ``since`` a later time.
    """

    source: TrafficSource
    since: Timestamp = NEVER
    until: Timestamp = NEVER
    owed: tuple[tuple[Timestamp, Timestamp], ...] = ()


@dataclass(frozen=True, slots=True)
class Unstored:
    """The counts of some time that have been read, but that the ledger's queries do not show yet.

    ``sources`` are the services and sources with late counts, which wait for their intervals to be sealed again.
    ``problem`` says why the ledger cannot be written. Any counts may be missing then.
    """

    sources: frozenset[ServiceSource] = frozenset()
    problem: str = ""

    def concerns(self, sources: Iterable[ServiceSource]) -> bool:
        """Return whether figures that come from these sources, or from checks, may lack counts."""
        return bool(self.problem) or not self.sources.isdisjoint(sources)


LossReason = Literal["unreadable", "unscraped", "missing_lines", "damaged", "lost_route", "outside_logs"]
"""Why a source will never deliver a time.

* ``unreadable``: a log's lines or a metrics page could not be read, or reading went on from a later time.
* ``unscraped``: Prometheus could not scrape a server.
* ``missing_lines``: one server's log lacks that time, although the others have it.
* ``damaged``: a file has NUL bytes in place of its lines.
* ``lost_route``: a proxy had lacked a route for over a day, and later had it again.
* ``outside_logs``: the logs that a report is made from begin late or end early.
"""
UnknownReason = Literal[LossReason, "not_yet_watched", "not_watched", "owed", "spread"]
"""Why a time is unknown, apart from a loss.

* ``not_yet_watched``: it lies before the service was first watched.
* ``not_watched``: no source watched it.
* ``owed``: a source has yet to deliver it.
* ``spread``: its failures came without their times.
"""


@dataclass(frozen=True, slots=True)
class LostTime:
    """A time that a source will never deliver. With a ``part``, it concerns no other part."""

    start: Timestamp
    end: Timestamp
    reason: LossReason
    part: str = ""


class UnknownTime(msgspec.Struct, frozen=True):
    """A time of which nobody knows whether a service worked."""

    service: str
    start: float
    end: float
    reason: UnknownReason

    @property
    def seconds(self) -> float:
        """Its length."""
        return self.end - self.start
