"""Name the sources of evidence about a service, and describe its failing traffic (pure)."""

from dataclasses import dataclass, field
from typing import Literal

from fivenines_core.wire.categories import Source
from fivenines_core.wire.leads import Leads
from fivenines_core.wire.marks import Timestamp

TrafficSource = Literal["servers", "clients"]
EvidenceSource = Literal["checks", "servers", "clients"]
ALL_SOURCES: tuple[EvidenceSource, ...] = ("checks", "servers", "clients")
SOURCE_BY_NAME: dict[TrafficSource, Source] = {"servers": Source.SERVER, "clients": Source.CUSTOMER}
NAME_OF_SOURCE = {source: name for name, source in SOURCE_BY_NAME.items()}
SOURCE_OF_ROLE: dict[str, TrafficSource] = {"server": "servers", "client": "clients"}
"""The source whose requests a target counts, by the target's role."""

WhenTrafficStops = Literal["page", "ticket", "ignore"]
TRAFFIC_STOPPED = "traffic_stopped"
"""The reason of an alert about successes that have gone missing, whatever its ``StopKind``."""
StopKind = Literal["stop", "refusal", "crash", "lost_writer"]
"""The way in which good requests have gone missing.

* ``stop``: the requests stay away.
* ``refusal``: responses with a 4xx take their place.
* ``crash``: all servers are down.
* ``lost_writer``: some files or senders no longer deliver.
"""
ANY_4XX = "HTTP 4xx"
"""The status of refused requests whose source does not give the exact one."""

UNSPLIT = "requests"
"""The only part of a service that has no ``part`` setting."""
OTHER = "other"
"""The part of the requests that have no value for that label, and of all parts beyond the limit."""
ROUTE_LABELS = ("route", "handler", "path", "uri", "endpoint", "http_route", "http_target")
"""The usual names of a counter's label for the route."""
MIN_FRACTION_OF_PROBES = 0.8
"""Servers are taken to count our probes under a tenant if it has this fraction of them. The two are dated differently."""
NUMBER_SIGN = "#"
"""The further servers behind one host name are numbered, as in ``api/pods:9090#2``."""
DEFAULT_PARTS_MAX = 200
MAX_WORST_PARTS = 3
"""How many of the failing parts a message names."""
HIGHEST_PARTS_MAX = 20_000
"""The default and the highest value of ``parts_max``, the limit on the parts of one source."""


@dataclass(frozen=True, slots=True)
class FailedShare:
    """The share of the requests that fail in a part, or by the count of a source."""

    name: str
    share: float
    failures: int | None = None
    """The number of a part's standing errors."""
    downtime_seconds: float | None = None
    """What the incident has cost a part so far."""
    is_over_budget: bool = False
    """True if a part is known to have been down for longer than its last 30 days allow."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingTraffic:
    """A service's failure, as its servers and clients count it.

    Each share is measured from the start of the failure, or from the latest change of that share.
    """

    since: Timestamp
    sources: tuple[FailedShare, ...]
    """The sources that see it, the worst first, each with the failed share of all the service's requests."""
    healthy_sources: tuple[EvidenceSource, ...] = ()
    """The sources that have results from the time of the failure, and do not see it."""
    failures: int = 0
    requests: int = 0
    """The requests since it began, by the count of the worst source."""
    status: str = ""
    """The commonest status of the failed requests, such as ``HTTP 503``, if a source has statuses."""
    part_label: str = ""
    """What the service's parts are, such as ``tenant``."""
    worst_parts: tuple[FailedShare, ...] = ()
    part_count: int = 0
    """The number of the parts to which the failure is limited. ``worst_parts`` lists only a few of them."""
    lowest_part_share: float = 0.0
    """The failed share of the least affected of those parts."""
    only_part: str | None = None
    """The part to which the failure is limited, if there is one."""
    is_limited_to_parts: bool = False
    """True if only certain parts fail, be it one or several."""
    further_parts: tuple[str, ...] = ()
    """The latest few of the parts that went down after the first page."""
    further_routes: tuple[str, ...] = ()
    """The latest few of the routes and hosts that began to fail after a page whose leads had pointed elsewhere."""
    zone: str | None = None
    version: str | None = None
    """The zone and the software version of the servers that count nearly all failures, while others work."""
    newer_version: str | None = None
    """A version that appeared after ``version`` did, so that rolling back to the failing one would not help."""
    lost_writers: tuple[str, ...] = ()
    """The servers, files or senders that fell silent during the failure, and whose requests nobody has taken over."""
    lone_client: str | None = None
    """A small client that fails while the other clients and the servers do not."""
    unmuted_since: Timestamp | None = None
    """If at first only muted parts failed, the start of the first other failure. It is set when the alert ends."""
    is_over: bool = False
    """True if the requests no longer fail, while the service's checks still do."""
    is_standing: bool = False
    """True for the standing errors of the last day, which page nobody."""
    stopped_per_minute: float | None = None
    """If requests do not fail, but have stopped arriving, their usual number per minute. The failed shares are then 0."""
    stop_kind: StopKind | None = None
    """How the requests have gone missing."""
    missing_share: float | None = None
    """The share of the usual good requests that is missing: in a stop, or after the errors of an outage have ceased."""
    refusal: FailedShare | None = None
    """The commonest 4xx that has replaced the good requests, such as ``HTTP 404``, with its share of all requests."""
    last_part_since: Timestamp | None = None
    """If parts are locked out, when that began for the last of them. ``since`` is when it did for the first."""
    leads: Leads | None = field(default=None, compare=False)
    """What sets the failed requests apart. Comparisons ignore it, so that a change of the leads alone causes no message."""

    @property
    def part_word(self) -> str:
        """What a message calls one of the service's parts."""
        return self.part_label or "part"

    @property
    def has_stopped(self) -> bool:
        """True if requests have stopped arriving, so that nobody knows whether the service works."""
        return self.stopped_per_minute is not None

    @property
    def share(self) -> float:
        """The failed share of the service's requests, by the worst source."""
        return self.sources[0].share
