"""``services``: what is watched, as people write it, unfolded into the settings of canaries and alarm engine (pure).

Neither of them knows services: a check carries its service's name, an objective is that of the table with this name.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, model_validator

from canary.config import RegionName
from canary.config.checks import Address, AddressedCheck, AnyCheck, HeaderName, HttpCheck, TcpCheck
from fivenines.config.by_zone import apart, by_zone, several
from fivenines.config.counters import Counters, collected
from fivenines.config.notify import Notices
from fivenines.config.ratios import ratio_of
from fivenines.config.short_checks import UNNAMED, Asked, written_out
from fivenines.config.slow import Slow

_SERVICE = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_NAME_LENGTH = 60
GLOBAL_OBJECTIVE = 0.99999
"""The DynamoDB SLA's, for global tables."""


def _service_name(name: str) -> str:
    if not _SERVICE.fullmatch(name):
        raise ValueError("a service's name has letters without accents, digits, '-', '_' and '.', such as my-shop")
    return name


def _service(given: Any) -> Any:
    if not given:
        raise ValueError("a service is a URL, or has checks: {objective: 99.9 %, checks: [URL, …]}, or {dynamodb: URL}")
    return given if isinstance(given, dict) else {"checks": given}


def _by_name(given: Any) -> Any:
    if not isinstance(given, dict):
        raise ValueError("each service has a name: {shop: https://shop.example/health}")  # noqa: TRY004 -- as pydantic wants it
    return given


def _endpoint(url: str) -> str:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or parts.path.strip("/"):
        raise ValueError(f"write the endpoint's address, such as https://dynamodb.eu-west-1.amazonaws.com, not {url}")
    return url


_Addresses = Annotated[tuple[Address, ...], BeforeValidator(several, json_schema_input_type=str | list[str])]
_Zones = Annotated[
    dict[str, _Addresses],
    AfterValidator(apart),
    BeforeValidator(by_zone, json_schema_input_type=str | list[str] | dict[str, str | list[str]]),
]
_Written = str | Asked | AnyCheck
_Check = Annotated[AnyCheck, BeforeValidator(written_out, json_schema_input_type=_Written)]
_Checks = Annotated[tuple[_Check, ...], BeforeValidator(several, json_schema_input_type=_Written | list[_Written])]


class Service(BaseModel):
    """What users depend on as a whole: it has one objective, and is what a page names."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    objective: Annotated[float, BeforeValidator(ratio_of, json_schema_input_type=str | float)] | None = Field(
        None, description="99.9 % or 0.999; none: cfa.objectives.default, or 99.999 % with replicas"
    )
    slow: Slow | None = Field(None, description="500 ms: what takes longer is slow, at most 1 % of the answers")
    zones: _Zones = Field({}, description="zone → the addresses that serve it there; or addresses alone")
    checks: _Checks = Field((), description="URLs, or checks in a few words: docs/guide/services.md")
    version_header: HeaderName | None = Field(
        None, description="the response header that names the version: docs/reference/gate.md"
    )
    counters: Counters | None = Field(None, description="what its own servers count: docs/reference/servers.md")
    notify: Notices = Field((), description="who is told of this service, besides those who are told of everything")
    dynamodb: Annotated[str, AfterValidator(_endpoint)] | None = Field(
        None, description="the URL of a DynamoDB endpoint or of a store like it: docs/dynamodb/watch-dynamodb.md"
    )
    table: str = Field("canary", min_length=1, description="with dynamodb: the canaries' own table")
    replicas: Annotated[tuple[RegionName, ...], BeforeValidator(several, json_schema_input_type=str | list[str])] = (
        Field(
            (),
            description="with dynamodb, of a global table: the regions that have canaries; their freshness is measured",
        )
    )
    profile: str | None = Field(None, description="with dynamodb: the AWS profile that has the key")
    signing_region: str | None = Field(None, description="with dynamodb; none: as in the endpoint's name")
    access_key_id: str | None = Field(None, description="with dynamodb; none: canary.access_key_id")
    secret_access_key_file: str | None = Field(None, description="with dynamodb; none: canary.secret_access_key_file")

    @model_validator(mode="after")
    def _is_asked(self) -> Self:
        if not self.checks and not self.dynamodb and not self.counters:
            raise ValueError("say what to ask: {checks: [URL, …]}, {dynamodb: URL} or {counters: {scrape: URL, …}}")
        if self.replicas and not self.dynamodb:
            raise ValueError("replicas are the regions of a global table: add {dynamodb: URL}")
        return self

    def tables(self, name: str) -> tuple[str, ...]:
        """What its counts stand under, if it is called so."""
        return (name, f"{name}/{self.table}") if self.dynamodb else (name,)

    @property
    def addresses(self) -> list[str]:
        """Those of all zones."""
        return [address for some in self.zones.values() for address in some]

    @property
    def zone_of(self) -> dict[str, str]:
        """In which zone each address is, where they have names."""
        return {address: zone for zone, addresses in self.zones.items() for address in addresses if zone}


_Service = Annotated[Service, BeforeValidator(_service, json_schema_input_type=str | list[_Written] | Service)]
Services = Annotated[dict[Annotated[str, AfterValidator(_service_name)], _Service], BeforeValidator(_by_name)]


def unfolded(services: Mapping[str, Service], taken: set[str]) -> dict[str, Any]:
    """The settings that follow from ``services``; ``taken``: names that checks cannot have any more."""
    if not services:
        return {}
    names, checks, endpoints = dict.fromkeys(taken, 1), [], []
    for service, its in services.items():
        if its.dynamodb:
            name = _take(service, names)
            endpoints.append(_store(its, its.dynamodb) | {"name": name, "service": service})
        for check in its.checks:
            name = _take(_name(service, check), names)
            checks.append(check.model_dump(mode="json") | {"name": name, "service": service} | _inherited(check, its))
    asked = {"checks": checks, "endpoints": endpoints, "path_hops": _hops(services.values())}
    tables = {
        table: its.objective or GLOBAL_OBJECTIVE
        for service, its in services.items()
        if its.objective is not None or its.replicas
        for table in its.tables(service)
    }
    slow = {table: its.slow.settings for name, its in services.items() if its.slow for table in its.tables(name)}
    return {
        "canary": {"zones": ["local"], "hosts_per_zone": 1, **asked},
        "collector": {"history": {"enabled": False}, "service_counters": _counters(services)},
        "cfa": {"objectives": {"tables": tables, "slow": slow}},
    }


def _inherited(check: AnyCheck, service: Service) -> dict[str, Any]:
    """The service's addresses and version header, for a check that can have them and has none of its own."""
    found: dict[str, Any] = {}
    if isinstance(check, AddressedCheck) and not check.addresses:
        found["addresses"] = service.addresses
    if isinstance(check, HttpCheck) and not check.version_header:
        found["version_header"] = service.version_header
    return found


def _store(service: Service, url: str) -> dict[str, Any]:
    parts = urlsplit(url)
    tls = parts.scheme == "https"
    port = parts.port or (443 if tls else 80)
    same = {"table", "replicas", "profile", "signing_region", "access_key_id", "secret_access_key_file"}
    told = service.model_dump(include=same)
    return {"host": parts.hostname, "port": port, "tls": tls, "addresses": service.addresses} | told


def _hops(services: Iterable[Service]) -> list[dict[str, str]]:
    """In which zone each address is; an address is called after itself."""
    zone_of = {address: zone for service in services for address, zone in service.zone_of.items()}
    return [{"address": address, "router": address, "zone": zone} for address, zone in zone_of.items()]


def _counters(services: Mapping[str, Service]) -> list[dict[str, Any]]:
    """What servers count. What a check asks is the canaries' to judge: their own requests would be counted with the others."""
    return [
        collected(
            service,
            its.counters,
            its.zone_of,
            (urlsplit(check.url).path or "/" for check in its.checks if isinstance(check, HttpCheck)),
        )
        for service, its in services.items()
        if its.counters
    ]


def _name(service: str, check: AnyCheck) -> str:
    """The user's, or ``shop-orders`` for ``/orders`` of ``shop``."""
    if check.name != UNNAMED:
        return check.name
    match check:
        case HttpCheck():
            part = re.sub(r"[^A-Za-z0-9._-]+", "-", urlsplit(check.url).path).strip("-._")
        case TcpCheck():
            part = f"tcp-{check.port}"
        case _:
            part = check.kind
    return f"{service}-{part}"[:_NAME_LENGTH] if part else service[:_NAME_LENGTH]


def _take(name: str, taken: dict[str, int]) -> str:
    """``name``, or ``name-2`` and so on; ``taken`` has each name with its last number."""
    found = name
    while found in taken:
        taken[name] += 1
        found = f"{name}-{taken[name]}"
    taken[found] = 1
    return found
