"""Parse the ``services`` section and expand it into settings for the canaries, collector and alarm engine.

For example, ``shop: https://shop.example/health`` becomes an HTTP check named ``shop-health`` in ``canary.checks``,
labelled with the service ``shop``.

The alarm engine (section ``cfa``) keeps availability objectives per resource, in ``objectives.tables``. A service's
objective is stored there under its name.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import AfterValidator, BeforeValidator, Field, model_validator
from pydantic.json_schema import SkipJsonSchema

from canary.config import RegionName
from canary.config.checks import Address, HeaderName
from canary.config.locations import LocationChoice
from canary.config.names import endpoint_address
from canary.kinds.registry import AnyCheck
from canary.kinds.short_checks import (
    CHECK_KEYS,
    UNNAMED,
    ShortCheck,
    expand_check,
    inheritable_settings,
)
from cfa.config.alerts import Line, UptimeSources
from fivenines.config.by_zone import NOT_EMPTY, as_nonempty_list, as_zone_mapping, require_unique_addresses
from fivenines.config.counters import Clients, Counters, counter_settings, log_settings, pushed_settings
from fivenines.config.defaults import SHARED_OPTIONS, Defaults, Objective
from fivenines.config.heartbeats import JobHeartbeat
from fivenines.config.notify import NOBODY, Notice, Notices
from fivenines.config.slow import Slow
from fivenines_core.model.input_kinds import ListOf, Words
from fivenines_core.model.settings import Holds, NeededBy, Public, TokenFile
from fivenines_core.wire.traffic import WhenTrafficStops

_SERVICE = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_CHECK_SETTINGS = ("every", "within", "ca_file", *SHARED_OPTIONS, "quorum")
OWN_LOCATION = "local"
"""The location of the canary that ``fivenines up`` runs for ``services``."""
OWN_MACHINE_SETTINGS = {
    "canary": {"zones": [OWN_LOCATION], "hosts_per_zone": 1},
    # The Parquet history takes 30 MB more memory, so it is off unless the user enables it.
    "collector": {"history": {"enabled": False}},
}
"""The defaults for watching services, in place of those for the demo."""
ENDPOINT_KEYS = ("table", "replicas", "profile", "signing_region", "access_key_id", "secret_access_key_file")
"""The keys of a ``dynamodb`` service that its endpoint has too."""
GLOBAL_OBJECTIVE = 0.99999
"""The availability that the DynamoDB SLA promises for global tables."""


def _validate_service_name(name: str) -> str:
    if not _SERVICE.fullmatch(name):
        raise ValueError("a service's name has letters without accents, digits, '-', '_' and '.', such as my-shop")
    return name


def _expand_service(value: Any) -> Any:
    """Move a URL, a list, or the keys of a single check into ``checks``.

    A service is written as a single check if it has one of ``CHECK_KEYS``, such as ``url`` or ``kind``:

        URL                                  ->  {checks: URL}
        {url: URL, every: 5s}                ->  unchanged
        {url: URL, every: 5s, status: 204}   ->  {every: 5s, checks: [{url: URL, status: 204}]}
        {url: URL, write: true, table: t}    ->  {checks: [{url: URL, write: true, table: t}]}
        {dynamodb: URL, table: t}            ->  unchanged
    """
    if not value:
        raise ValueError("a service is a URL, or has checks: {objective: 99.9 %, checks: [URL, …]}, or {dynamodb: URL}")
    if not isinstance(value, dict):
        return {"checks": value}
    if "checks" in value or value.keys().isdisjoint(CHECK_KEYS):
        return value
    check = {key: value[key] for key in own_check_keys(value)}
    # A ``url`` without further settings of a check stays where it is, since a service has that field itself.
    if check.keys() == {"url"}:
        return value
    return {key: value[key] for key in value if key not in check} | {"checks": [check]}


def own_check_keys(keys: Collection[str]) -> list[str]:
    """Return the ``keys`` that describe a service's single check: ``url``, and all that :class:`Service` lacks."""
    check_keys = [key for key in keys if key not in _SERVICE_KEYS or key == "url"]
    # ``table`` is a key of both a ``dynamodb`` service and a database check.
    service_keeps_table = "dynamodb" in keys or check_keys == ["url"]
    if "table" in keys and not service_keeps_table:
        check_keys.append("table")
    return check_keys


def _require_mapping(value: Any) -> Any:
    if not isinstance(value, dict):
        raise ValueError("each service has a name: {shop: https://shop.example/health}")  # noqa: TRY004 -- pydantic needs a ValueError
    return value


def _validate_endpoint_url(url: str) -> str:
    endpoint_address(url)
    return url


_Addresses = Annotated[tuple[Address, ...], ListOf.WORDS, NOT_EMPTY]
"""One address, or a list of them."""
_Zones = Annotated[
    dict[str, _Addresses],
    AfterValidator(require_unique_addresses),
    BeforeValidator(as_zone_mapping, json_schema_input_type=_Addresses | dict[str, _Addresses]),
]
"""The addresses by zone. Those that are written without a zone get the zone ""."""
_CheckInput = Annotated[str | ShortCheck | AnyCheck, NeededBy.PROBES]
"""What a user may write for a check: a URL, the shorthand or the full form. It is used only for the JSON schema."""
_Check = Annotated[AnyCheck, BeforeValidator(expand_check, json_schema_input_type=_CheckInput)]
"""A check in any of those forms, expanded to the full one."""
_Checks = Annotated[
    tuple[_Check, ...], BeforeValidator(as_nonempty_list, json_schema_input_type=_CheckInput | list[_CheckInput])
]
"""One check, or a list of them."""
_UrlCheck = Annotated[AnyCheck, BeforeValidator(expand_check, json_schema_input_type=str), NeededBy.PROBES]
"""A check that is written as a URL, expanded to the full form."""
_ServiceNotices = Annotated[
    Notices,
    BeforeValidator(
        lambda value: [] if value == NOBODY else value, json_schema_input_type=Notice | list[Notice] | Literal["none"]
    ),
]
"""A service's own destinations, or the word ``none``."""


class Service(Defaults):
    """A service that users depend on. It has one availability objective, and pages refer to it by name."""

    title: Annotated[Line | None, Holds.PUBLIC] = Field(
        None,
        description="The name that people read in pages, the console, the status page and reports, in any "
        "language. Defaults to the service's name.",
    )
    group: Annotated[Line | None, Holds.PUBLIC, NeededBy.ALL] = Field(
        None,
        description="The title of the group under which the service is listed, such as Storefront. See "
        "docs/guide/groups.md.",
    )
    was: Annotated[
        tuple[Annotated[str, AfterValidator(_validate_service_name)], ...],
        ListOf.NAMES,
        Holds.PUBLIC,
    ] = Field(
        (),
        description="The service's former name, or a list of them. The service keeps their history, open incidents, "
        "silences and maintenance windows.",
    )
    objective: Annotated[Objective | None, Holds.PUBLIC] = Field(
        None,
        description="The availability target, such as 99.9 % or 0.999. Defaults to defaults.objective, or else to "
        "99.99 % (99.999 % for a service with replicas).",
    )
    slow: Annotated[Slow | None, Holds.PUBLIC] = Field(
        None, description="A latency limit, such as 500 ms. By default, at most 1 % of responses may take longer."
    )
    zones: Annotated[_Zones, Holds.PUBLIC] = Field(
        {}, description="The service's IP addresses, as a list or as a mapping from each zone to its addresses."
    )
    url: _UrlCheck | None = Field(
        None, description="The URL to check. This is short for listing the URL first in `checks`."
    )
    needs: Words = Field(
        (),
        description="The services that this service depends on. If they fail together with this service, a single "
        "page names the cause.",
    )
    checks: Annotated[_Checks, NeededBy.PROBES] = Field(
        (), description="The checks to run, each a URL or a check in shorthand. See docs/guide/services.md."
    )
    version_header: Annotated[HeaderName | None, NeededBy.PROBES] = Field(
        None, description="The response header that holds the service's software version. See docs/reference/gate.md."
    )
    counters: Annotated[Counters | None, NeededBy.SCRAPES] = Field(
        None, description="The request counters that the service's own servers expose. See docs/reference/servers.md."
    )
    clients: Annotated[Clients | None, NeededBy.SCRAPES] = Field(
        None, description="The request counts of the service's callers or load balancer. See docs/guide/traffic.md."
    )
    uptime_from: UptimeSources | None = Field(
        None, description="The sources whose failures count as downtime: checks, servers or clients. Defaults to all."
    )
    when_traffic_stops: WhenTrafficStops | None = Field(
        None, description="What to send when its good requests go missing: page (the default), ticket or ignore."
    )
    heartbeat: JobHeartbeat | None = Field(
        None, description="The schedule of a job that reports each run. See docs/guide/heartbeats.md."
    )
    notify: _ServiceNotices = Field(
        (),
        description="The destinations for this service's incidents, in addition to those in the top-level `notify`. "
        "With none, no destination at all is notified of them.",
    )
    notifies: SkipJsonSchema[bool] = True
    """False if ``notify`` is ``none``. Users do not write it."""
    dynamodb: Annotated[str, AfterValidator(_validate_endpoint_url), NeededBy.PROBES] | None = Field(
        None,
        description="The URL of a DynamoDB or DynamoDB-compatible endpoint to probe. See "
        "docs/dynamodb/watch-dynamodb.md.",
    )
    table: Annotated[Public, NeededBy.PROBES] = Field(
        "canary", min_length=1, description="For a `dynamodb` service, the table reserved for the canaries' probes."
    )
    replicas: Annotated[
        tuple[RegionName, ...],
        ListOf.WORDS,
        NOT_EMPTY,
        Holds.PUBLIC,
        NeededBy.PROBES,
    ] = Field(
        (),
        description="For a `dynamodb` service with a global table, the regions that run canaries. The replication "
        "lag from those regions is measured.",
    )
    profile: Annotated[Public | None, NeededBy.PROBES] = Field(
        None, description="For a `dynamodb` service, the AWS profile that has the access key."
    )
    signing_region: Annotated[Public | None, NeededBy.PROBES] = Field(
        None,
        description="For a `dynamodb` service, the region that requests are signed for. Defaults to the region in "
        "the endpoint's host name.",
    )
    access_key_id: Annotated[str | None, NeededBy.PROBES] = Field(
        None,
        description="For a `dynamodb` service, the id of the access key that signs requests. Defaults to "
        "canary.access_key_id.",
    )
    secret_access_key_file: Annotated[TokenFile | None, NeededBy.PROBES] = Field(
        None,
        description="For a `dynamodb` service, the file with the secret access key. Defaults to "
        "canary.secret_access_key_file.",
    )

    @model_validator(mode="before")
    @classmethod
    def _note_notify_none(cls, values: Any) -> Any:
        if isinstance(values, dict) and values.get("notify") == NOBODY:
            return values | {"notifies": False}
        return values

    @model_validator(mode="after")
    def _require_something_to_monitor(self) -> Self:
        has_traffic = self.counters or self.clients
        if not self.all_checks and not self.dynamodb and not has_traffic and not self.heartbeat:
            raise ValueError(
                "there is nothing to monitor; add {checks: [URL, …]}, {heartbeat: {every: 24h, …}}, {dynamodb: URL} "
                "or {counters: {scrape: URL, …}}"
            )
        if self.replicas and not self.dynamodb:
            raise ValueError("replicas are the regions of a global table: add {dynamodb: URL}")
        if self.dynamodb and not self.notifies:
            # The incident of its probes would hold back the pages about other tables that it explains.
            raise ValueError("a dynamodb service cannot have notify: none; add a silence instead")
        unused = [key for key in _CHECK_SETTINGS if getattr(self, key) != Defaults.model_fields[key].default]
        if unused and not self.all_checks:
            raise ValueError(f"{unused[0]} applies to checks, and this service has none; add a url, or remove it")
        if self.page_after is not None and not self.all_checks and not has_traffic:
            raise ValueError("page_after applies to checks and traffic, and this service has neither; remove it")
        if self.when_traffic_stops and not has_traffic:
            raise ValueError(
                "when_traffic_stops applies to counters and clients, and this service has neither; remove it"
            )
        if self.locations and not self.all_checks and not self.dynamodb:
            raise ValueError("from applies to checks and dynamodb, and this service has neither; remove it")
        return self

    @property
    def alert_settings(self) -> dict[str, Any]:
        """The alert settings that are set, including those that ``defaults`` cannot have."""
        own = {
            "title": self.title,
            "group": self.group,
            "needs": self.needs,
            "uptime_from": self.uptime_from,
            "when_traffic_stops": self.when_traffic_stops,
        }
        settings = super().alert_settings | {key: value for key, value in own.items() if value}
        if not self.notifies:
            settings["notifies"] = False
        return settings

    @property
    def all_checks(self) -> tuple[AnyCheck, ...]:
        """The check of ``url``, if any, followed by ``checks``."""
        return (self.url, *self.checks) if self.url else self.checks

    def tables(self, name: str) -> tuple[str, ...]:
        """Return the resources under which the counts of this service, called ``name``, are stored."""
        return (name, f"{name}/{self.table}") if self.dynamodb else (name,)

    @property
    def addresses(self) -> list[str]:
        """The addresses of all zones."""
        return [address for zone_addresses in self.zones.values() for address in zone_addresses]

    @property
    def zone_of(self) -> dict[str, str]:
        """The zone of each address, for addresses that have one."""
        return {address: zone for zone, addresses in self.zones.items() for address in addresses if zone}


_SERVICE_KEYS = {field.alias or name for name, field in Service.model_fields.items()}
_Service = Annotated[
    Service, BeforeValidator(_expand_service, json_schema_input_type=_CheckInput | list[_CheckInput] | Service)
]
Services = Annotated[
    dict[Annotated[str, AfterValidator(_validate_service_name)], _Service], BeforeValidator(_require_mapping)
]


def expand_services(services: Mapping[str, Service], defaults: Defaults, used_names: set[str]) -> dict[str, Any]:
    """Return the settings derived from ``services``; generated check names avoid ``used_names``."""
    if not services:
        return {}
    last_numbers = dict.fromkeys(used_names, 1)
    checks = []
    endpoints = []
    for service, definition in services.items():
        if definition.dynamodb:
            name = unique_name(service, last_numbers)
            own = {"name": name, "service": service, "from": _locations(definition, defaults)}
            endpoints.append(_dynamodb_endpoint(definition, definition.dynamodb) | own)
        for check in definition.all_checks:
            name = unique_name(check_name(service, check), last_numbers)
            checks.append(
                check.model_dump(mode="json")
                | {"name": name, "service": service, "from": _locations(check, definition, defaults)}
                | inherited_settings(check, definition, defaults)
            )
    probe_settings = {"checks": checks, "endpoints": endpoints, "path_hops": _path_hops(services.values())}
    availability_objectives = {
        resource: objective
        for service, definition in services.items()
        if (objective := _own_objective(definition, defaults)) is not None
        for resource in definition.tables(service)
    }
    latency_objectives = {
        resource: definition.slow.settings
        for name, definition in services.items()
        if definition.slow
        for resource in definition.tables(name)
    }
    jobs = {name: definition.heartbeat.settings for name, definition in services.items() if definition.heartbeat}
    return {
        "canary": probe_settings,
        "collector": _traffic_settings(services),
        "cfa": {"objectives": {"tables": availability_objectives, "slow": latency_objectives}, "jobs": jobs},
    }


def _own_objective(service: Service, defaults: Defaults) -> float | None:
    """Return the objective of a service's resources, or None if ``cfa.objectives.default`` applies to them."""
    if service.objective is not None:
        return service.objective
    if service.replicas:
        return defaults.objective or GLOBAL_OBJECTIVE
    return None


def inherited_settings(check: AnyCheck, service: Service, defaults: Defaults) -> dict[str, Any]:
    """Return the settings that a check takes from its service or from ``defaults``, unless it sets them itself."""
    shared: dict[str, Any] = {
        "cadence_seconds": service.every or defaults.every,
        "deadline_seconds": service.within or defaults.within,
        "ca_file": service.ca_file or defaults.ca_file,
        "addresses": service.addresses,
        "version_header": service.version_header,
    }
    for key in SHARED_OPTIONS:
        if source := next((source for source in (service, defaults) if key in source.model_fields_set), None):
            shared[key] = getattr(source, key)
            # The password comes from the same place as the proxy, so that it is never sent to another proxy.
            if key == "proxy":
                shared["proxy_password_file"] = source.proxy_password_file
    names = inheritable_settings(check)
    return {key: value for key, value in shared.items() if key in names}


def _locations(*choices: LocationChoice) -> tuple[str, ...] | None:
    """Return the first ``from`` that is written."""
    return next((choice.locations for choice in choices if "locations" in choice.model_fields_set), None)


def _dynamodb_endpoint(service: Service, url: str) -> dict[str, Any]:
    return (
        endpoint_address(url)
        | {"addresses": service.addresses}
        | service.model_dump(mode="json", include=set(ENDPOINT_KEYS))
    )


def _path_hops(services: Iterable[Service]) -> list[dict[str, str]]:
    """Return ``canary.path_hops``, which tells the canaries the zone of each service address.

    Each entry also needs the name of a router (a front-end server); the address itself is used as that name.
    """
    zone_of = {address: zone for service in services for address, zone in service.zone_of.items()}
    return [{"address": address, "router": address, "zone": zone} for address, zone in zone_of.items()]


def _traffic_settings(services: Mapping[str, Service]) -> dict[str, Any]:
    """Return the collector's settings for the requests that the services' servers and clients count."""
    counters = []
    pushed = []
    logs = []
    hosts = {}
    for name, service in services.items():
        if service.counters and service.counters.log:
            logs.append(log_settings(name, "servers", service.counters))
        elif service.counters and service.counters.is_pushed:
            pushed.append(pushed_settings(name, service.counters))
        elif service.counters:
            counters.append(counter_settings(name, "servers", service.counters, service.zone_of))
        if service.clients and service.clients.log:
            logs.append(log_settings(name, "clients", service.clients))
        elif service.clients and service.clients.is_pushed:
            pushed.append(pushed_settings(name, service.clients))
            hosts[name] = service.clients.hosts
        elif service.clients:
            counters.append(counter_settings(name, "clients", service.clients, zone_of={}))
    limits = {name: service.slow.limit for name, service in services.items() if service.slow}
    for source in counters:
        # Slow requests can be counted only if ``duration`` names a histogram of their durations.
        source["slow_ms"] = limits.get(source["service"]) if source["duration"] else None
    for log in logs:
        log["slow_ms"] = limits.get(log["service"])
    slow_ms = {source["service"]: limits[source["service"]] for source in pushed if source["service"] in limits}
    # ``collector.customers`` configures the receivers of pushed metrics. It is not about customers with an SLA.
    pushed_metrics = {"service_hosts": hosts, "pushed": pushed, "slow_ms": slow_ms}
    return {"service_counters": counters, "logs": logs, "customers": pushed_metrics}


def check_name(service: str, check: AnyCheck) -> str:
    """Return the check's configured name, or derive one, such as ``shop-orders`` for ``/orders`` of ``shop``."""
    return check.default_name(service) if check.name == UNNAMED else check.name


def unique_name(name: str, used_names: dict[str, int]) -> str:
    """Return the first of ``name``, ``name-2``, ``name-3`` and so on that is free, and add it to ``used_names``.

    ``used_names`` maps each name to the highest number that was appended to it, or to 1 if none was.
    """
    candidate = name
    while candidate in used_names:
        used_names[name] += 1
        candidate = f"{name}-{used_names[name]}"
    used_names[candidate] = 1
    return candidate
