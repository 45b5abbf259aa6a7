"""The inventory: every monitored service with its checks, objective and alert settings (pure).

It is built once from the configuration and handed to the canaries and the alarm engine, so that neither has to guess
from traffic what is monitored, or how often.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from fivenines_core.model.budget_window import window_span
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.groups import unknown_group
from fivenines_core.model.job_schedule import JobSchedule
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import STORE
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW
from fivenines_core.wire.traffic import ALL_SOURCES, ROUTE_LABELS, EvidenceSource, TrafficSource, WhenTrafficStops

BUDGET_SECONDS = 30 * 86_400.0
DEFAULT_REMIND_SECONDS = 3_600.0


@dataclass(frozen=True, slots=True, kw_only=True)
class MonitoredCheck:
    """One check of a service. ``id`` is its unique name.

    Each canary host probes each of its ``address_count`` configured ``addresses`` once per ``interval_seconds``. A check
    without configured addresses counts as one, however many its host name resolves to. ``request`` describes it
    without secrets, as its failures do: ``POST https://shop.example/orders``. ``locations`` are those that its
    ``from`` names, whether they exist or not; empty means all. With ``has_limited_retries``, as for a check that
    writes, the alarm engine cannot rely on a quick retry after a good result.
    """

    id: str
    interval_seconds: float
    timeout_seconds: float
    address_count: int = 1
    request: str = ""
    locations: tuple[str, ...] = ()
    has_limited_retries: bool = False
    addresses: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ClusterObject:
    """An Ingress or an HTTPRoute in Kubernetes. ``deleted_at`` is when it was found to serve the host no longer."""

    kind: str
    namespace: str
    name: str
    deleted_at: float | None = None

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


@dataclass(frozen=True, slots=True)
class LatencyObjective:
    """The share of a service's successes that must arrive within a limit. Counts before ``since`` had another limit."""

    limit_ms: float
    objective: float
    since: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class MonitoredService:
    """A service: what a user names, promises an ``objective`` for, and is paged about.

    ``page_after_seconds`` is None if it follows from the objective (:mod:`fivenines_core.model.page_after`). ``quorum``
    is the number of locations that must see a failure, or None for most of them. ``remind_seconds`` is 0 if pages are
    never repeated. ``needs`` names the services that it depends on directly. ``probes_per_second`` is the rate of its
    planned probes from all locations together. ``title`` is the name that people read, ``runbook`` a URL, and ``owner``
    a team or person; each may be empty. ``job`` is the schedule of its heartbeat, if it has one. ``slow_ms`` is its
    latency limit. ``is_measured`` is false if it has only a job, and so neither an availability nor an error budget.
    """

    name: str
    objective: float
    checks: Mapping[str, MonitoredCheck] = field(default_factory=dict)
    page_after_seconds: float | None = None
    quorum: int | None = None
    remind_seconds: float = DEFAULT_REMIND_SECONDS
    needs: tuple[str, ...] = ()
    probes_per_second: float = 0.0
    title: str = ""
    runbook: str = ""
    owner: str = ""
    team: str = ""
    group: str = ""
    """The title under which people see it listed, or "" for none. Detectors and alerts never use it."""
    discovered_from: tuple[ClusterObject, ...] = field(default=(), compare=False)  # canaries do not use it
    """The objects that serve its host, if it was found in Kubernetes and is not written in the file."""
    job: JobSchedule | None = None
    slow_ms: float | None = None
    latency: LatencyObjective | None = field(default=None, compare=False)  # canaries need only ``slow_ms``
    """The objective behind its latency account. A ``dynamodb:`` service has none, because its tables have their own."""
    window: str = field(default=DEFAULT_WINDOW, compare=False)  # canaries do not use it
    """The time that its budgets cover (:mod:`fivenines_core.model.budget_window`)."""
    is_measured: bool = True
    has_tables: bool = False
    """True for a ``dynamodb:`` service. The counts of its tables have incidents of their own."""
    part_labels: Mapping[TrafficSource, str] = field(default_factory=dict)
    """The configured sources of traffic, each with the label that divides it, such as ``tenant``, or with ""."""
    part_patterns: Mapping[TrafficSource, str] = field(default_factory=dict)
    """The ``part_pattern`` of each source that has one."""
    sample_seconds: Mapping[TrafficSource, float] = field(default_factory=dict)
    """The time between two counts of each source that is no log."""
    failure_rules: Mapping[TrafficSource, str] = field(default_factory=dict)
    """For each source, the words that tell a customer which requests count as failed, and which are left out."""
    counting_digests: Mapping[TrafficSource, str] = field(default_factory=dict)
    """For each source, a digest of the settings behind those words. The words hide hosts, so they miss some changes."""
    probed_parts: Mapping[str, str] = field(default_factory=dict)
    """For each check whose probes the servers count among the real requests, the part in which they count them.

    The probes are subtracted from that part, or from ``other`` if the servers have no such part.
    """
    polled_sources: frozenset[TrafficSource] = frozenset()
    """The sources that the collector reads by itself, from counters or files. The others are pushed."""
    logged_sources: frozenset[TrafficSource] = frozenset()
    log_files: frozenset[str] = field(default=frozenset(), compare=False)  # canaries do not use it
    """The names or patterns of the files from which its logs are read."""
    when_traffic_stops: WhenTrafficStops = "page"
    uptime_from: tuple[EvidenceSource, ...] = ALL_SOURCES
    notifies: bool = field(default=True, compare=False)  # canaries do not use it
    """False if no destination gets its pages and tickets. It still has alerts, incidents and downtime."""
    recipients: frozenset[str] = field(default=frozenset(), compare=False)  # canaries do not use it
    """The addresses of the destinations whose routes name this service: its own, and those of its team."""

    @property
    def may_count_probes_as_a_tenant(self) -> bool:
        """True if the servers may count our probes under a part whose name is unknown, such as ``anonymous``.

        Servers that count by route do not: if they have no route for a probe, they have not counted it.
        """
        return bool(self.probed_parts) and self.part_labels.get("servers", "") not in ("", *ROUTE_LABELS)

    @property
    def has_log_files(self) -> bool:
        """True if a log is read from files, and not pushed."""
        return not self.logged_sources.isdisjoint(self.polled_sources)

    @property
    def budget_failures(self) -> float:
        """The error budget: the failed probes that the objective allows in 30 days; 0 if no probes are planned."""
        return (1.0 - self.objective) * self.probes_per_second * BUDGET_SECONDS


@dataclass(frozen=True, slots=True)
class Inventory:
    """All monitored services by name, the locations that probe them, and the reminder interval for other pages.

    ``time_zone`` is the IANA name of the zone in which people read times. ``expects_results`` is false if only jobs
    are monitored or nothing is discovered yet, so that the collector has nothing to report. ``joined`` are those of
    ``locations`` whose canaries get their checks from the centre. ``digests`` has the digest of each location's
    assignment, which its canaries report back once they run it. ``endpoints`` has the locations that the ``from`` of
    each DynamoDB endpoint names; empty means all. ``renames`` has the former names of services.
    ``teams`` and ``destinations`` map their names to the titles that people read.
    """

    services: Mapping[str, MonitoredService] = field(default_factory=dict)
    remind_seconds: float = DEFAULT_REMIND_SECONDS
    locations: tuple[str, ...] = ()
    time_zone: str = "UTC"
    expects_results: bool = True
    joined: tuple[str, ...] = ()
    digests: Mapping[str, str] = field(default_factory=dict)
    endpoints: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    renames: Renames = field(default_factory=Renames)
    teams: Mapping[str, str] = field(default_factory=dict)
    destinations: Mapping[str, str] = field(default_factory=dict)
    store_probes_per_second: float = 0.0
    """The rate of the planned probes of the tables that belong to no service, from all locations together."""
    is_private: bool = False
    """True if the console is private, so that no port may name a service to a reader without a token."""
    sample_until: int | None = None
    """In the demo, the time before which all figures and incidents are made up."""
    has_discovery: bool = False
    """True if ``discover`` is set, so that services and groups come and go without a change of the file."""
    discovery_teams: frozenset[str] = field(default=frozenset(), compare=False)  # only for warnings about the file
    """The teams that a discovered service may page."""
    removed_services: frozenset[str] = field(default=frozenset(), compare=False)  # only the alarm engine has them
    """The names that were configured once, and no longer are. The inventory of a period has its own in ``services``."""

    def is_configured(self, name: str) -> bool:
        """Return whether a name is that of a service which has not been removed."""
        return name in self.services and name not in self.removed_services

    def is_discovered(self, name: str) -> bool:
        """Return whether a service was found in Kubernetes."""
        return name in self.services and bool(self.services[name].discovered_from)

    def is_public_by_default(self, name: str) -> bool:
        """Return whether a status page that lists no services may show this one."""
        if name in self.services:
            return not self.is_discovered(name)
        # The counts, incidents and notices of a discovered service outlast it, and even the section ``discover``.
        # Nothing in them says where it came from.
        may_have_been_discovered = self.has_discovery or name in self.removed_services
        return not may_have_been_discovered or name == STORE

    def has_traffic_alert(self, name: str | None) -> bool:
        """Return whether requests that are counted for this name are evidence for a service's alert and uptime."""
        service = self.services.get(name or "")
        return service is not None and not service.has_tables

    def services_of(self, team: str) -> list[str]:
        """Return the services that a team owns."""
        return [name for name, service in self.services.items() if service.team == team]

    def groups(self) -> dict[str, list[str]]:
        """Return the members of each group by its title. Both are in the order of the file."""
        members: dict[str, list[str]] = {}
        for name, service in self.services.items():
            if service.group:
                members.setdefault(service.group, []).append(name)
        return members

    def group_of(self, name: str) -> str:
        """Return the title of a service's group, or "" if it has none."""
        return self.services[name].group if name in self.services else ""

    def unknown_group(self, title: str) -> str:
        """Say that there is no such group, and which one may be meant."""
        return unknown_group(title, self.groups())

    def destination_title(self, name: str) -> str:
        """Return a destination as people read it, such as ``Platform team (Slack)``."""
        return self.destinations.get(name, name)

    def locations_of(self, check: MonitoredCheck) -> tuple[str, ...]:
        """Return the existing locations that are to run a check."""
        return tuple(name for name in self.locations if not check.locations or name in check.locations)

    def lone_endpoints(self, reporting: set[str]) -> tuple[str, ...]:
        """Return the DynamoDB endpoints that only one of several ``reporting`` locations probes."""
        lone = (name for name, chosen in self.endpoints.items() if len(reporting.intersection(chosen)) == 1)
        return tuple(lone) if len(reporting) > 1 else ()

    def title_of(self, name: str) -> str:
        """Return the title of a service, or its name if it has none."""
        return (self.services[name].title or name) if name in self.services else name

    def window_of(self, name: str) -> str:
        """Return the window of a service's budgets, or the default for any other name."""
        return self.services[name].window if name in self.services else DEFAULT_WINDOW

    def allowed_downtime(self, name: str, at: float) -> float:
        """Return the seconds that a service's objective allows in its window at some moment; 0 for any other name."""
        if name not in self.services:
            return 0.0
        start, end = window_span(self.window_of(name), at, self.time_zone)
        return allowed_seconds(self.services[name].objective, end - start)

    def with_latency(self) -> list[MonitoredService]:
        """Return the services that have a latency account."""
        return [service for service in self.services.values() if service.latency]

    def notifies(self, name: str) -> bool:
        """Return False for a service with ``notify: none``, and True for any other name."""
        return name not in self.services or self.services[name].notifies

    def remind_seconds_of(self, name: str) -> float:
        """Return the time between repeats of an unacknowledged page about a service, or 0 for none."""
        return self.services[name].remind_seconds if name in self.services else self.remind_seconds

    def dependencies_of(self, name: str) -> set[str]:
        """Return the services that ``name`` depends on, directly or through others."""
        needed, unvisited = set[str](), [name]
        while unvisited:
            service = self.services.get(unvisited.pop())
            new = set(service.needs if service else ()) - needed
            needed |= new
            unvisited += new
        return needed - {name}


UNLISTED_CHECK = MonitoredCheck(id="", interval_seconds=60.0, timeout_seconds=60.0)
"""The timing assumed for a check that a canary runs although the alarm engine's configuration does not list it."""
