"""Say how far the requests of a source have been read, and which of them have yet to be stored (pure)."""

from collections.abc import Iterable
from dataclasses import dataclass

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


@dataclass(frozen=True, slots=True)
class UnreadTime:
    """A time for which a source of a service's requests has not been read."""

    service: str
    start: float
    end: float
