"""Build the inventory of services from the expanded configuration, and validate their alert settings (pure).

Only the components' own sections are read. ``services`` and ``defaults`` have been expanded into them by then, so a
file in shorthand, one that lists ``canary.checks`` and the saved ``resolved.json`` all give the same inventory.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from hashlib import sha256
from typing import NamedTuple

from canary.config import CanaryConfig
from canary.config.checks import AddressedCheck
from canary.schedule.plan import groups
from cfa.config import CfaConfig
from cfa.config.alerts import Alerts
from cfa.config.destinations import LOG_NAME, destinations_by_name
from collector.config import CollectorConfig
from collector.config.log_wording import counters_rule, failure_rule, left_out_rule
from collector.config.logs import LoggedRequests
from collector.config.scrape import PushedRequests, ServiceCounters
from collector.config.selector import parse_alternatives, parse_selector
from fivenines_core.model.inventory import (
    DEFAULT_REMIND_SECONDS,
    Inventory,
    LatencyObjective,
    MonitoredCheck,
    MonitoredService,
)
from fivenines_core.model.part_name import cut_out, part_name
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import STORE
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW
from fivenines_core.wire.traffic import ALL_SOURCES, UNSPLIT, TrafficSource

DEFAULT_SENDER_SECONDS = 60.0
"""How often Prometheus scrapes, and OpenTelemetry's SDKs export, by default. Their real settings are not known here."""


class AlertProblem(NamedTuple):
    """An alert setting that cannot work."""

    service: str
    key: str
    message: str


def build_inventory(
    canary: CanaryConfig, collector: CollectorConfig, cfa: CfaConfig, joined: tuple[str, ...], tenants: Collection[str]
) -> Inventory:
    """Return the inventory. ``joined`` names the locations that have joined through the gateway.

    The inventory says in words which requests count as failed. Customers read that, so it names none of the
    ``tenants``.

    Its ``digests`` of each location's checks are left empty, because they are computed from the inventory. A service
    with only a DynamoDB endpoint, traffic or a job is listed too, without checks.
    """
    part_labels = _part_labels(collector)  # it has every service with traffic, also those without parts
    part_patterns = _part_patterns(collector)
    failure_rules = _failure_rules(collector, tenants)
    counting_digests = _counting_digests(collector)
    sample_seconds = _sample_seconds(collector)
    with_tables = [endpoint.service for endpoint in canary.endpoints if endpoint.service]
    # These services have an uptime. One with a job is missing here unless it also has tables or traffic; see below.
    measured = [*(name for name in cfa.services if name not in cfa.jobs), *with_tables, *part_labels]
    # The keys of ``checks`` become the services of the inventory. A check without a service is a service of its own.
    checks: dict[str, dict[str, MonitoredCheck]] = {name: {} for name in (*cfa.listed_services, *measured)}
    for check in canary.checks:
        checks.setdefault(check.service or check.name, {})[check.name] = MonitoredCheck(
            id=check.name,
            interval_seconds=check.cadence_seconds or canary.cadence_seconds,
            timeout_seconds=check.deadline_seconds or canary.deadline_seconds,
            address_count=check.address_count,
            request=check.request_summary,
            locations=check.locations or (),
            has_limited_retries=check.may_write or check.retries is not None or not canary.close_probes_per_second,
            addresses=tuple(check.addresses) if isinstance(check, AddressedCheck) else (),
        )
    joined = tuple(name for name in joined if name not in canary.zones)
    hosts_by_location = dict.fromkeys(canary.zones, canary.hosts_per_zone) | dict.fromkeys(joined, 1)
    probed_parts = _probed_parts(canary, collector)
    polled = _sources_by_service([*collector.service_counters, *(log for log in collector.logs if log.files)])
    logged = _sources_by_service(collector.logs)
    services = {}
    for name, by_id in checks.items():
        service = MonitoredService(
            name=name,
            objective=cfa.objectives.default,
            checks=by_id,
            probes_per_second=_probe_rate(by_id.values(), hosts_by_location),
            has_tables=name in with_tables,
            part_labels=part_labels.get(name, {}),
            part_patterns=part_patterns.get(name, {}),
            failure_rules=failure_rules.get(name, {}),
            counting_digests=counting_digests.get(name, {}),
            sample_seconds=sample_seconds.get(name, {}),
            polled_sources=polled.get(name, frozenset()),
            logged_sources=logged.get(name, frozenset()),
            log_files=frozenset(str(file) for log in collector.logs if log.service == name for file in log.files),
            probed_parts={check: probed_parts[check] for check in by_id if check in probed_parts},
        )
        services[name] = _with_settings(service, cfa)
    # A job's heartbeat gives no uptime, so such a service is measured only if it has checks too.
    for name in cfa.jobs.keys() - measured:
        services[name] = replace(services[name], is_measured=bool(checks[name]))
    has_only_jobs = bool(cfa.jobs) and not (canary.checks or canary.endpoints or part_labels)
    inventory = Inventory(
        services=_with_recipients(services, cfa),
        remind_seconds=_default_remind_seconds(cfa),
        locations=tuple(hosts_by_location) if services or joined else (),
        time_zone=cfa.time_zone,
        expects_results=not has_only_jobs,
        joined=joined,
        endpoints={endpoint.name: endpoint.locations or () for endpoint in canary.endpoints},
        renames=Renames(collector.renamed),
        teams=cfa.alerts.teams,
        store_probes_per_second=_store_probe_rate(canary, hosts_by_location),
    )
    return replace(inventory, destinations=dict(_destination_titles(cfa, inventory)))


def _part_labels(collector: CollectorConfig) -> dict[str, dict[TrafficSource, str]]:
    """Return each service's sources of traffic, with the label that divides each into parts."""
    labels: dict[str, dict[TrafficSource, str]] = {}
    for counters in collector.service_counters:
        labels.setdefault(counters.service, {})[counters.counted_by] = counters.part or ""
    for log in collector.logs:
        labels.setdefault(log.service, {})[log.counted_by] = _label_of_field(log)
    for source in collector.customers.pushed_sources:
        # Shorten the attribute to the word that people use: http.route becomes route, and tenant.id becomes tenant.
        label = (source.part or "").removesuffix(".id").removesuffix(".name").rpartition(".")[2]
        labels.setdefault(source.service, {}).setdefault(source.counted_by, label)
    return labels


def _failure_rules(collector: CollectorConfig, tenants: Collection[str]) -> dict[str, dict[TrafficSource, str]]:
    by_service: dict[str, dict[TrafficSource, str]] = {}
    for source in collector.customers.pushed:
        by_service.setdefault(source.service, {})[source.counted_by] = left_out_rule(source, tenants)
    for counters in collector.service_counters:
        by_service.setdefault(counters.service, {})[counters.counted_by] = counters_rule(counters, tenants)
    for log in collector.logs:
        by_service.setdefault(log.service, {})[log.counted_by] = failure_rule(log, tenants)
    return by_service


def _counting_digests(collector: CollectorConfig) -> dict[str, dict[TrafficSource, str]]:
    """Return for each service's sources a digest of the settings that say which requests fail, or are left out."""
    by_service: dict[str, dict[TrafficSource, str]] = {}
    for sources in (collector.customers.pushed_sources, collector.service_counters, collector.logs):
        for source in sources:
            settings = source.model_dump_json(include={"total", "excluded", "bad", "errors", "fails_after_seconds"})
            if isinstance(source, LoggedRequests):
                settings += repr(source.wanted_health_checks)
            by_service.setdefault(source.service, {})[source.counted_by] = sha256(settings.encode()).hexdigest()
    return by_service


def _sample_seconds(collector: CollectorConfig) -> dict[str, dict[TrafficSource, float]]:
    """Return the time between two counts of each service's sources. A log has the time of every request."""
    by_service: dict[str, dict[TrafficSource, float]] = {}
    for counters in collector.service_counters:
        seconds = collector.scrape_interval_seconds if counters.source == "page" else DEFAULT_SENDER_SECONDS
        by_service.setdefault(counters.service, {})[counters.counted_by] = seconds
    for source in collector.customers.pushed_sources:
        by_service.setdefault(source.service, {})[source.counted_by] = DEFAULT_SENDER_SECONDS
    return by_service


def _sources_by_service(sources: Iterable[ServiceCounters | LoggedRequests]) -> dict[str, frozenset[TrafficSource]]:
    by_service: dict[str, frozenset[TrafficSource]] = {}
    for source in sources:
        by_service[source.service] = by_service.get(source.service, frozenset()) | {source.counted_by}
    return by_service


def _part_patterns(collector: CollectorConfig) -> dict[str, dict[TrafficSource, str]]:
    patterns: dict[str, dict[TrafficSource, str]] = {}
    for sources in (collector.service_counters, collector.logs, collector.customers.pushed_sources):
        for source in sources:
            if source.part_pattern:
                patterns.setdefault(source.service, {})[source.counted_by] = source.part_pattern
    return patterns


def _label_of_field(log: LoggedRequests) -> str:
    """Return what people call a log's parts. Caddy's request.headers.X_Tenant and nginx's http_x_tenant are the tenant."""
    if log.part == "host" and log.part_pattern:  # "host acme is down" would sound like a machine
        return "tenant"
    return (log.part or "").rpartition(".")[2].lower().removeprefix("http_").removeprefix("x_")


def _probed_parts(canary: CanaryConfig, collector: CollectorConfig) -> dict[str, str]:
    """Map each HTTP check to the part, such as a route, under which the service's servers would count its probes."""
    sources: list[ServiceCounters | PushedRequests] = [*collector.service_counters, *collector.customers.pushed]
    of_servers = {source.service: source for source in sources if source.counted_by == "servers"}
    parts = {}
    for check in canary.checks:
        source = of_servers.get(check.service or check.name)
        if source and check.url_path and not _leaves_out(source, check.url_path):
            value = cut_out(source.part_pattern, check.url_path) or check.url_path
            parts[check.name] = part_name(value) if source.part else UNSPLIT
    return parts


def probed_paths(canary: CanaryConfig, inventory: Inventory) -> dict[str, tuple[str, ...]]:
    """Return for each service the paths of the checks whose probes its servers may count."""
    path_of = {check.name: check.url_path or "" for check in canary.checks}
    probed = (service for service in inventory.services.values() if service.probed_parts)
    return {service.name: tuple(path_of[check] for check in service.probed_parts) for service in probed}


def _leaves_out(source: ServiceCounters | PushedRequests, path: str) -> bool:
    """Return whether a condition on paths, such as ``route!="/health"`` in ``total``, keeps this one from counting."""
    # The label that holds the path is unknown, so a condition with a slash in its value is taken to be about paths.
    for matchers in parse_alternatives(source.excluded):
        if all("/" in matcher.value and matcher.matches({matcher.label: path}) for matcher in matchers):
            return True
    if isinstance(source, PushedRequests):
        return False
    _, matchers = parse_selector(source.total)
    if any("/" in matcher.value and not matcher.matches({matcher.label: path}) for matcher in matchers):
        return True
    # Django's counter has the names of views, which usually are those of their paths.
    view = path.strip("/").rpartition("/")[2] or path
    return any(
        matcher.is_negative and matcher.label == "view" and not matcher.matches({"view": view}) for matcher in matchers
    )


def _with_recipients(services: Mapping[str, MonitoredService], cfa: CfaConfig) -> dict[str, MonitoredService]:
    """Return the services, each with the addresses of the destinations whose routes name it."""
    destinations = destinations_by_name(cfa.destinations)
    recipients: defaultdict[str, frozenset[str]] = defaultdict(frozenset)
    for route in cfa.routes:
        addresses = {destinations[name].address for name in route.to}
        for name in (*route.tables, *route.scope.get("service", ())):
            recipients[name] |= addresses
    return {name: replace(service, recipients=recipients[name]) for name, service in services.items()}


def _destination_titles(cfa: CfaConfig, inventory: Inventory) -> Iterator[tuple[str, str]]:
    """Yield each destination's name and title. A name that the user chose is kept, after the team if there is one."""
    for name, destination in destinations_by_name(cfa.destinations).items():
        # A title is "OWNER (CHANNEL)", or the channel alone. The owner is the title of a team, or else of a service.
        owner = inventory.teams.get(destination.team, destination.team)
        channel = name
        # A generated name is [SERVICE- or team-TEAM-]KIND[-NUMBER], such as shop-webhook-2.
        if generated := re.fullmatch(rf"(?:(.+)-)?{destination.kind}(?:-(\d+))?", name):
            prefix, number = generated.groups(default="")
            service = inventory.renames.name(prefix)
            is_of_service = not owner and service in inventory.services
            # With any other prefix, the user chose the name, and it only looks like a generated one.
            if is_of_service or prefix in ("", f"team-{destination.team}"):
                owner = owner or inventory.title_of(service)
                channel = f"{destination.traits.title} {number}".strip()
        if name != LOG_NAME:
            yield name, f"{owner} ({channel})" if owner else channel


def with_alert_settings(inventory: Inventory, cfa: CfaConfig) -> Inventory:
    """Return the same services and checks, with the objectives and alert settings of ``cfa``."""
    services = {name: _with_settings(service, cfa) for name, service in inventory.services.items()}
    services = _with_recipients(services, cfa)
    return replace(inventory, services=services, remind_seconds=_default_remind_seconds(cfa), time_zone=cfa.time_zone)


def _default_remind_seconds(cfa: CfaConfig) -> float:
    seconds = cfa.alerts.default.remind_seconds
    return DEFAULT_REMIND_SECONDS if seconds is None else seconds


def _probe_rate(checks: Iterable[MonitoredCheck], hosts: Mapping[str, int]) -> float:
    """Return the probes per second of the locations that run each check; ``hosts`` has each location's hosts."""
    everywhere = sum(hosts.values())
    return sum(
        (sum(hosts.get(name, 0) for name in check.locations) if check.locations else everywhere)
        * check.address_count
        / check.interval_seconds
        for check in checks
    )


def _store_probe_rate(canary: CanaryConfig, hosts: Mapping[str, int]) -> float:
    """Return the probes per second of the DynamoDB endpoints that belong to no service."""
    endpoints = tuple(endpoint for endpoint in canary.endpoints if not endpoint.service)
    of_store = canary.model_copy(update={"endpoints": endpoints, "checks": ()})
    return sum(
        host_count * len(group.cells) / group.cadence_seconds
        for location, host_count in hosts.items()
        for group in groups(of_store.share_of(location))
    )


def _with_settings(service: MonitoredService, cfa: CfaConfig) -> MonitoredService:
    name = service.name
    own = cfa.alerts.of(name)
    slow = cfa.objectives.slow.get(name)
    return replace(
        service,
        objective=cfa.objectives.tables.get(name, cfa.objectives.default),
        page_after_seconds=own.page_after_seconds,
        quorum=own.quorum,
        remind_seconds=DEFAULT_REMIND_SECONDS if own.remind_seconds is None else own.remind_seconds,
        needs=own.needs,
        notifies=own.notifies,
        uptime_from=own.uptime_from,
        when_traffic_stops=own.when_traffic_stops,
        slow_ms=slow.limit_ms if slow else None,
        latency=LatencyObjective(slow.limit_ms, slow.objective) if slow and not service.has_tables else None,
        # The budget of a database counts probes, of which 30 days are kept.
        window=DEFAULT_WINDOW if service.has_tables else own.window or DEFAULT_WINDOW,
        discovered_from=own.discovered_from,
        title=own.title or "",
        runbook=own.runbook or "",
        owner=own.owner or "",
        team=own.team,
        group=own.group or "",
        job=cfa.jobs[name].schedule(cfa.time_zone) if name in cfa.jobs else None,
    )


def alert_problems(alerts: Alerts, names: Collection[str], *, has_store: bool = False) -> Iterator[AlertProblem]:
    """Yield settings that name no service in ``names``, and circular dependencies. A probed store can be needed too."""
    for service, own in alerts.services.items():
        if service not in names:
            yield AlertProblem(service, "", _unknown_service(service, names))
        for needed in own.needs:
            if needed not in names and not (has_store and needed == STORE):
                yield AlertProblem(service, "needs", _unknown_service(needed, names))
    try:
        TopologicalSorter({service: own.needs for service, own in alerts.services.items()}).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]  # the sorter lists each service before the one that needs it
        message = f"{' needs '.join(cycle)}, which is a cycle; remove one of these dependencies"
        yield AlertProblem(cycle[0], "needs", message)


def uptime_problems(inventory: Inventory) -> Iterator[AlertProblem]:
    """Yield each ``uptime_from`` that names no source of its service, whose uptime would then never be known."""
    for name, service in inventory.services.items():
        probes = ["checks"] if service.checks or service.has_tables else []
        sources = [*probes, *service.part_labels]
        if service.uptime_from != ALL_SOURCES and set(sources).isdisjoint(service.uptime_from):
            remedy = f"name {' or '.join(sources)}, or remove uptime_from" if sources else "remove uptime_from"
            message = f"this service has no results from {' or '.join(service.uptime_from)}; {remedy}"
            yield AlertProblem(name, "uptime_from", message)


def _unknown_service(name: str, names: Collection[str]) -> str:
    close = similar_names(name, names)
    remedy = f"did you mean '{close[0]}'?" if close else "add it to services, or remove it here"
    return f"there is no service '{name}'; {remedy}"
