"""A world: its services, its destinations, what happens to them, and its ``fivenines.yaml``. Times count from its start."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from tests.worlds.traffic.model import Traffic
from tests.worlds.writers.model import Fleet

KINDS = ("webhook", "slack", "pagerduty", "alertmanager")
PAGERS = ("pagerduty", "alertmanager")
FALLBACK_SECONDS = 20
JOB_GRACE_SECONDS = 10
RETRY_AFTER_SECONDS = 20
STOPPED_SHARE = 0.4
EPOCH = 1_795_424_400.0
"""A Monday at 09:00 UTC."""
UNOWNED = "nobody"
"""The team of a service that no route names."""
FIRST_TARGET, EXTRA_CHECK = "", "extra"
"""A *target* is one check at one address. The first fails in each outage of its service."""
HTTP_PORT = 80
RENAMED = "-renamed"
"""A rename appends this to a service's name. The record and the oracle keep the first name."""
OBJECTIVE = 0.8
"""The uptime by which a world's record is judged. It is low, so that a few minutes with an outage may meet it."""


@dataclass(frozen=True)
class Service:
    """A service with a check and perhaps an extra one, or a job that runs ``every`` so many seconds.

    None is the default of ``page_after``, ``retries`` and ``quorum``, and turns ``remind`` off.
    A job with ``run_seconds`` reports its starts.
    ``healthy_every`` is the interval of a further check, which never fails and whose requests are not recorded.
    A service without an extra check may have several ``addresses``. Their ports count up from ``port``. If it
    ``has_zones``, the first is in ``az1``, the second in ``az2``, and so on.
    A job that ``gives_up`` does not repeat a ping that the engine has not taken.
    A service with ``traffic``, or with a ``fleet`` of writers, has real requests. It may do
    without checks.
    """

    name: str
    team: str = "red"
    address: str = "192.0.2.1"
    every: int = 5
    within: int = 2
    page_after: int | None = 3
    remind: int | None = 3600
    needs: str | None = None
    is_job: bool = False
    writes: bool = False
    retries: int | None = None
    quorum: int | None = None
    has_extra_check: bool = False
    run_seconds: int = 0
    has_run_ids: bool = False
    healthy_every: int | None = None
    addresses: int = 1
    has_zones: bool = False
    gives_up: bool = False
    traffic: Traffic | None = None
    has_checks: bool = True
    objective: float | None = None
    fleet: Fleet | None = None
    port: int = HTTP_PORT

    @property
    def targets(self) -> tuple[str, ...]:
        """The names of its targets. A further address is named by its port, such as ``:81``."""
        if self.has_extra_check:
            return FIRST_TARGET, EXTRA_CHECK
        return FIRST_TARGET, *(f":{self.port + number}" for number in range(1, self.addresses))

    @property
    def hosts_and_ports(self) -> list[str]:
        """Its addresses, as the configuration and a silence write them."""
        return [f"{self.address}:{self.port + number}" for number in range(self.addresses)]

    @property
    def has_parts(self) -> bool:
        """True if its real requests are counted for each tenant."""
        return bool(self.traffic and self.traffic.label) or bool(self.fleet and self.fleet.has_tenants)

    @property
    def retry_limit(self) -> int | None:
        """The documented number of extra requests for each planned probe, or None if only their rate is limited."""
        return 2 if self.writes and self.retries is None else self.retries

    @property
    def max_per_minute(self) -> int:
        """The documented limit of a check's requests from one location: ten times its rate, and at least ten."""
        return max(10, 10 * 60 // self.every)


@dataclass(frozen=True)
class Destination:
    """An address that hears of the services of its ``team``: ``all``, or None if only fallback or escalation leads here.

    ``group_seconds`` is a setting of fivenines for a chat. ``group_interval`` is Alertmanager's own.
    It ``takes_unrouted`` pages if the manual says that a page which matches no route comes here.
    If PagerDuty ``has_api_key``, fivenines can ask it who has acknowledged.
    One without a team may have a narrow route: for one ``part`` of a ``service``, or else for its first check.
    """

    name: str
    kind: str = "webhook"
    team: str | None = "red"
    takes_tickets: bool = True
    fallback: str | None = None
    group_seconds: int = 0
    group_interval: int = 30
    takes_unrouted: bool = False
    has_api_key: bool = False
    service: str = ""
    part: str = ""

    @property
    def is_pager(self) -> bool:
        """True if it holds alerts, rather than showing messages."""
        return self.kind in PAGERS

    def serves(self, service: Service) -> bool:
        """Return whether the service's pages come here."""
        if service.team == UNOWNED:
            return self.takes_unrouted
        return self.team in ("all", service.team)


@dataclass(frozen=True)
class Team:
    """An entry of ``teams``. Each step of ``escalate`` has seconds and a team that owns nothing."""

    name: str
    escalate: tuple[tuple[int, str], ...] = ()
    hours: str | None = None


@dataclass(frozen=True, order=True)
class Event:
    """Something that happens to ``subject``, a service, a destination or a process. ``STORY`` has the kinds.

    A process is a location's canary, ``centre``, or without a name the engine. With a ``cue``, the event waits from
    ``at`` until that service fails a request, and then for ``delay``. Only a cut has a ``location``.

    A maintenance window is added ``notice`` seconds before it starts. If it has a ``repeat``, its first occurrence was
    ``days_ago``, at the same local time. An action that ``covers_team`` names the subject's whole team.
    With ``only``, it names just the ``check``, the ``address`` or the ``zone`` of the subject's first target.

    An outage may spare either check, or the last ``spared_addresses``. A ``flaky`` service fails one in so many
    planned probes: ``one_in`` has that number for each location. In an ``overload``, a ``share`` of all probes hangs,
    retries too. A ``move`` gives its service to another ``team``.

    A ``share`` of the real requests may fail, perhaps only in one ``part`` or at one ``host``. The ``sources`` count
    that, and retries multiply the requests by ``storm``. A mute may name a ``part`` too. A share may also stay away,
    or be refused with a ``status``. A scanner makes ``storm`` times as many requests as everybody else. If our own
    network fails, each connection ends in a ``problem``: ``timeout``, ``no_route`` or ``no_name``.
    """

    at: float
    kind: str
    subject: str = ""
    seconds: float = 0.0
    cue: str = ""
    delay: float = 0.0
    period: float = 0.0
    spares_extra_check: bool = False
    location: str = "az1"
    notice: float = 0.0
    repeat: str = ""
    days_ago: int = 0
    is_excluded: bool = False
    covers_team: bool = False
    only: str = ""
    spared_addresses: int = 0
    one_in: tuple[int, ...] = ()
    team: str = ""
    share: float = 0.0
    sources: tuple[str, ...] = ()
    part: str = ""
    host: str = ""
    storm: int = 1
    spares_first_check: bool = False
    status: int = 0
    problem: str = ""

    @property
    def end(self) -> float:
        """The time at which it is over."""
        return self.at + self.seconds

    def concerns(self, source: str, host: str) -> bool:
        """Return whether it happens to the counters of this server or client."""
        return source in self.sources and self.host in ("", host)

    def failing_targets(self, service: Service) -> tuple[str, ...]:
        """Return the targets that fail in this outage of a service."""
        if self.spares_extra_check:
            return (FIRST_TARGET,)
        if self.spares_first_check:
            return (EXTRA_CHECK,)
        return service.targets[: len(service.targets) - self.spared_addresses]

    def checks_down_everywhere(self, service: Service) -> set[str]:
        """Return the checks that fail at all addresses in this outage, each by the name of its first target."""
        if self.kind == "flaky" or self.spared_addresses:
            return set()
        return set(self.failing_targets(service)) & {FIRST_TARGET, EXTRA_CHECK}

    def __str__(self) -> str:
        text = STORY[self.kind].format(
            self.subject or "the engine", f"{self.seconds:.0f} s", self.period, self.location
        )
        text += f": {100 * self.share:g} %" if self.share else ""
        text += f", with {self.status or self.problem}" if self.status or self.problem else ""
        text += f", only {self.part}" if self.part else ""
        text += f", at the {' and '.join(self.sources)}" if self.sources else ""
        text += f", only {self.host}" if self.host else ""
        text += f", with {self.storm} times the requests" if self.storm > 1 else ""
        text += f" to team {self.team}" if self.team else ""
        text += ", but not its extra check" if self.spares_extra_check else ""
        text += ", but not its first check" if self.spares_first_check else ""
        text += f", but not at {self.spared_addresses} of its addresses" if self.spared_addresses else ""
        text += f": by location, one in {self.one_in}" if self.one_in else ""
        text += f", but only its first {self.only}" if self.only else ""
        text += ", with the rest of its team" if self.covers_team else ""
        text += f", added {self.notice:g} s before" if self.notice else ""
        text += f", if a {self.repeat} series that began {self.days_ago} days ago has one today" if self.repeat else ""
        text += ", excluded from uptime" if self.is_excluded else ""
        return f"{self.delay:g} s after {self.cue} next fails a request, {text}" if self.cue else text


STORY = {
    "error": "{} fails for {}",
    "hang": "{} hangs for {}",
    "last_gasp": "{} answers once more and then hangs, for {}",
    "flaky": "{} fails some of its planned probes for {}",
    "overload": "probes of {} time out for {}",
    "stuck": "a run of {} starts, and takes {}",
    "busy": "{} answers 503 with Retry-After for {}",
    "cut": "{3} cannot reach {0} for {1}",
    "requests_fail": "requests to {} fail for {}",
    "failure_goes_on": "requests to {} go on failing for {}",
    "writer_stalls": "a writer of {} delivers nothing for {}",
    "file_is_lost": "a log file of {} is lost",
    "scale_in": "a host of {} is taken out of service",
    "scale_out": "a host of {} is put into service",
    "requests_refused": "requests to {} are refused for {}",
    "requests_vanish": "requests to {} stay away for {}",
    "scan": "a scanner tries {} for {}",
    "servers_stop": "servers of {} do not run for {}",
    "network_fails": "fivenines is cut off from the writers of {} for {}",
    "requests_slow": "requests to {} are slow for {}",
    "background": "{} has background errors for {}",
    "idle": "{} gets no real requests for {}",
    "unreadable": "the counters of {} cannot be read for {}",
    "reset": "the counters of {} are away for {}, and start again from zero",
    "503": "{} answers 503 for {}",
    "429": "{} answers 429 with Retry-After for {}",
    "404": "{} rejects everything with 404 for {}",
    "stall": "{} takes messages and does not answer for {}",
    "api_slow": "the API of {} answers slowly for {}",
    "api_hang": "the API of {} does not answer for {}",
    "api_500": "the API of {} answers 500 for {}",
    "api_429": "the API of {} answers 429 for {}",
    "acknowledge": "somebody acknowledges the page about {}",
    "acknowledge_own": "somebody acknowledges {}, and no other service of its incident",
    "acknowledge_in_pager": "somebody acknowledges the alerts about {} in PagerDuty only",
    "resolve": "somebody resolves the incident of {}",
    "resolve_own": "somebody resolves {}, and no other service of its incident",
    "silence": "somebody silences {} for {}",
    "silence_button": "somebody presses Silence on the incident of {}, for {}",
    "silence_tickets": "somebody silences only the tickets about {} for {}",
    "maintenance": "{} has a maintenance window of {}",
    "end_mute": "somebody ends the silence or the window of {}",
    "add": "a reload adds {}",
    "remove": "a reload removes {}",
    "change": "a reload changes {}",
    "move": "a reload moves {}",
    "rename": "a reload renames {}",
    "kill": "{} is killed, and away for {}",
    "restart": "{} is stopped, and away for {}",
    "pause": "{} is paused for {}",
    "throttle": "{0} stands still for 40 % of every {2:g} s, for {1}",
    "kill_in_delivery": "the engine is killed during its next delivery, and away for {1}",
    "backup": "a backup is taken",
    "restore": "the backup is restored, which takes {1}",
    "clock": "the clock is set back by {1}",
    "clock_ahead": "the clock is set forward by {1}",
}
OUTAGES = ("error", "hang", "last_gasp", "busy", "flaky")
ABSENCES = ("503", "429", "404", "stall")
"""The ways in which a destination takes no messages."""
API_FAILURES = ("api_hang", "api_500", "api_429")
API_TROUBLES = (*API_FAILURES, "api_slow")
CONDITIONS = (*OUTAGES, *ABSENCES, *API_TROUBLES, "cut", "stuck", "overload")
"""The states of services and destinations. Each subject is in one at a time."""
TRAFFIC_CONDITIONS = ("requests_fail", "requests_slow", "background", "idle", "unreadable", "reset")
"""The states of real requests and of their counters. They may overlap."""
WRITER_CONDITIONS = ("failure_goes_on", "writer_stalls", "file_is_lost", "scale_in", "scale_out", "network_fails")
LOSSES = ("requests_refused", "requests_vanish", "servers_stop")
"""The ways in which successes go missing, although no request fails."""
MUTES = ("silence", "maintenance")
INCIDENT_ACTIONS = ("acknowledge", "acknowledge_own", "resolve", "resolve_own", "silence_button")
OPERATIONS = (*MUTES, *INCIDENT_ACTIONS, "silence_tickets", "end_mute")
"""What people do in fivenines."""
RELOADS = ("add", "remove", "change", "move", "rename")
PAUSES = ("pause", "throttle")
CLOCK_STEPS = ("clock", "clock_ahead")


@dataclass(frozen=True)
class Expected:
    """A message that a script demands between two times.

    Its text begins with ``heading``, contains ``says``, and does not contain ``omits``. All are regular expressions.
    """

    destination: str
    heading: str
    since: float
    until: float
    says: str = ""
    omits: str = ""
    is_optional: bool = False

    def __str__(self) -> str:
        return f"{self.heading} at {self.destination} between {self.since:.0f} and {self.until:.0f} s"


@dataclass(frozen=True)
class World:
    """One world. ``escalation`` is the seconds after which the destination ``manager`` is paged, if it exists.

    With ``is_shorthand``, each service names its team's addresses under its own ``notify``. With ``teams``, it
    names its team instead. ``epoch`` is the time of day at the start. Counters are read every ``scrape_every``.
    A world that follows a ``script`` has its name, is never shrunk, and may list the ``expected`` messages.
    """

    services: tuple[Service, ...]
    destinations: tuple[Destination, ...]
    events: tuple[Event, ...] = ()
    seconds: float = 300.0
    locations: int = 1
    escalation: int | None = None
    is_shorthand: bool = False
    seed: int = 0
    teams: tuple[Team, ...] = ()
    time_zone: str = "UTC"
    epoch: float = EPOCH
    scrape_every: int = 2
    script: str = ""
    expected: tuple[Expected, ...] = ()

    @property
    def has_traffic(self) -> bool:
        """True if the requests of any service are scraped."""
        return any(service.traffic for service in self.services)

    @property
    def has_writers(self) -> bool:
        """True if any service has a fleet of writers."""
        return any(service.fleet for service in self.services)

    @property
    def has_scraped_writers(self) -> bool:
        """True if the writers of any service are scraped."""
        return any(service.fleet and service.fleet.is_scraped for service in self.services)

    def service(self, name: str) -> Service:
        """Return a service."""
        return next(service for service in self.services if service.name == name)

    def quorum(self, service: Service) -> int:
        """Return how many locations must see a service fail while all of them report."""
        return service.quorum or self.locations // 2 + 1

    def team(self, name: str | None) -> Team | None:
        """Return an entry of ``teams``."""
        return next((team for team in self.teams if team.name == name), None)

    def escalations(self, service: Service) -> dict[str, int]:
        """Return the further destinations to which a service's page is escalated, each with its wait."""
        steps = team.escalate if (team := self.team(service.team)) else ()
        waits = {each.name: seconds for seconds, to in steps for each in self.destinations if each.team == to}
        if self.escalation:
            waits["manager"] = self.escalation
        paged_already = {each.name for each in self.destinations if each.serves(service)}
        return {name: seconds for name, seconds in waits.items() if name not in paged_already}

    def happenings(self, kinds: tuple[str, ...], subject: str) -> list[Event]:
        """Return the events of these kinds that happen to a service or a destination."""
        return [event for event in self.events if event.kind in kinds and event.subject == subject]

    def configured(self, edits: Sequence[Event]) -> list[Service]:
        """Return the services in the file after these reloads. One that a reload adds is not there before."""
        absent = {event.subject for event in self.events if event.kind == "add" and event not in edits}
        absent |= {event.subject for event in edits if event.kind == "remove"}
        new_teams = {event.subject: event.team for event in edits if event.kind == "move"}
        services = [replace(each, team=new_teams.get(each.name, each.team)) for each in self.services]
        return [service for service in services if service.name not in absent]

    def without_service(self, name: str) -> World:
        """Return the world without a service and its events."""
        services = [replace(each, needs=None) if each.needs == name else each for each in self.services]
        return replace(
            self,
            services=tuple(each for each in services if each.name != name),
            events=tuple(event for event in self.events if name not in (event.subject, event.cue)),
        )

    def without_destination(self, name: str) -> World:
        """Return the world without a destination and its events, and without a team that had no other."""
        left = {each.team for each in self.destinations if each.name != name}
        left |= {team.name for team in self.teams} - {each.team for each in self.destinations}
        teams = [
            replace(each, escalate=tuple(step for step in each.escalate if step[1] in left)) for each in self.teams
        ]
        others = [replace(each, fallback=None) if each.fallback == name else each for each in self.destinations]
        return replace(
            self,
            destinations=tuple(each for each in others if each.name != name),
            events=tuple(event for event in self.events if event.subject != name),
            escalation=None if name == "manager" else self.escalation,
            teams=tuple(team for team in teams if team.name in left),
        )


def write_configuration(world: World, folder: Path, edits: Sequence[Event] = ()) -> Path:
    """Write the world's ``fivenines.yaml`` as it is after these reloads, and its secrets, and return its path."""
    configured, changed = world.configured(edits), [event.subject for event in edits if event.kind == "change"]
    services = {service.name: _service_settings(service, changed.count(service.name)) for service in configured}
    cfa = {"data_dir": str(folder / "cfa"), "destinations": [], "routes": []}
    teams = {team.name: _team_settings(team) for team in world.teams}
    for service in configured:
        services[service.name] |= {"team": service.team} if service.team in teams else {}
        if service.fleet:
            services[service.name] |= service.fleet.settings(service.name, folder, is_changed=service.name in changed)
    for destination in world.destinations:
        settings = _address_settings(destination, folder)
        served = [each.name for each in configured if each.team != UNOWNED and destination.serves(each)]
        if destination.team in teams:
            teams[destination.team]["notify"].append({destination.kind: settings | {"name": destination.name}})
        elif world.is_shorthand and destination.team:
            for name in served:
                services[name].setdefault("notify", []).append({destination.kind: settings})
        else:
            cfa["destinations"].append({"kind": destination.kind, "name": destination.name, **settings})
            cfa["routes"] += [{"scope": {"service": served}, "to": [destination.name]}] if served else []
    cfa["routes"] += [_narrow_route(each) for each in world.destinations if each.service in services]
    if world.escalation:
        cfa["escalations"] = [{"after_seconds": world.escalation, "to": ["manager"]}]
    zones = [f"az{number + 1}" for number in range(world.locations)]
    path = folder / "fivenines.yaml"
    canary = {"zones": zones, "hosts_per_zone": 1, "path_hops": _zones_of_addresses(configured, zones)}
    content = {"services": services, "canary": canary, "cfa": cfa, "time_zone": world.time_zone}
    content["collector"] = {"scrape_interval_seconds": world.scrape_every}
    for event in edits:
        if event.kind == "rename":
            _rename(services, event.subject)
    path.write_text(json.dumps(content | ({"teams": teams} if teams else {})))
    return path


def _narrow_route(destination: Destination) -> dict:
    if destination.part:
        return {"tables": [f"{destination.service}/{destination.part}"], "to": [destination.name]}
    return {"scope": {"endpoint": [first_check_of(destination.service)]}, "to": [destination.name]}


def first_check_of(service: str) -> str:
    """Return the name of a service's first check, which is made of the service's name and the check's path."""
    return f"{service}-{service}"


def _rename(services: dict[str, dict], name: str) -> None:
    services[name + RENAMED] = services.pop(name) | {"was": name}
    for settings in services.values():
        if settings.get("needs") == name:
            settings["needs"] = name + RENAMED


def _zones_of_addresses(services: list[Service], zones: list[str]) -> list[dict]:
    """Return ``path_hops`` that put the addresses of services into zones."""
    return [
        {"address": address, "router": f"{service.name}_in_{zone}", "zone": zone}
        for service in services
        if service.has_zones
        for address, zone in zip(service.hosts_and_ports, zones, strict=True)
    ]


def _team_settings(team: Team) -> dict:
    steps = [{"after": f"{seconds}s", "to": to} for seconds, to in team.escalate]
    return {"notify": []} | ({"escalate": steps} if steps else {}) | ({"tickets": team.hours} if team.hours else {})


def _service_settings(service: Service, revision: int) -> dict:
    settings = {"remind": f"{service.remind}s" if service.remind else "off"}
    settings |= {"needs": service.needs} if service.needs else {}
    if service.is_job:
        timing = {"every": f"{service.every}s", "grace": f"{JOB_GRACE_SECONDS}s"}
        settings |= {"objective": 0.9999 - revision / 1e6}
        return settings | {"heartbeat": timing | {"token": f"token-of-the-job-{service.name}"}}
    settings |= {"page_after": f"{service.page_after}s"} if service.page_after else {}
    settings |= {"objective": service.objective} if service.objective else {}
    settings |= service.traffic.settings(service.name) if service.traffic else {}
    if not service.has_checks:
        return settings
    host = service.address if service.port == HTTP_PORT else f"{service.address}:{service.port}"
    url = f"http://{host}/{service.name}"
    options = {} if service.retries is None else {"retries": service.retries}
    options |= {"headers": {"X-Revision": str(revision)}} if revision else {}
    options |= {"addresses": service.hosts_and_ports} if service.addresses > 1 else {}
    urls = [url, f"{url}/{EXTRA_CHECK}"] if service.has_extra_check else [url]
    checks = [{"post" if service.writes else "get": each} | options for each in urls]
    checks += [{"get": f"{url}/healthy", "every": f"{service.healthy_every}s"}] if service.healthy_every else []
    settings |= {"quorum": service.quorum} if service.quorum else {}
    return settings | {"checks": checks, "every": f"{service.every}s", "within": f"{service.within}s"}


def _address_settings(destination: Destination, folder: Path) -> dict:
    url, secret = f"https://{destination.name}.example/", folder / destination.name
    secret.write_text(url if destination.kind == "slack" else destination.name.encode().hex().ljust(32, "0")[:32])
    addresses = {"slack": {"url_file": str(secret)}, "pagerduty": {"url": url, "routing_key_file": str(secret)}}
    settings = addresses.get(destination.kind, {"url": url})
    settings["severities"] = ["page", "ticket"] if destination.takes_tickets else ["page"]
    if destination.has_api_key:
        settings |= {"api_key": "key-of-the-rest-api", "api_url": url}
    if destination.fallback:
        settings |= {"fallback": destination.fallback, "fallback_after_seconds": FALLBACK_SECONDS}
    return settings | ({"group_seconds": destination.group_seconds} if destination.group_seconds else {})
