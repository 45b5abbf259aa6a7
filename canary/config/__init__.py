"""Models of the ``canary`` section of ``fivenines.yaml``: endpoints, checks, probe rates and collectors."""

from collections import Counter
from itertools import count
from typing import Annotated, Literal, Self

from pydantic import BeforeValidator, Field, SkipValidation, model_validator
from pydantic.json_schema import SkipJsonSchema

from canary.config.checks import Address, Check
from canary.config.locations import LocationChoice
from canary.config.names import HostAndPort, HostName, NameServer, host_and_port
from canary.config.transport import CollectorTlsConfig, JetStreamConfig, SpoolConfig
from fivenines_core.model.input_kinds import ListOf, Names
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.setting_rules import refuse_written_inventory
from fivenines_core.model.settings import (
    CaFile,
    Frozen,
    Holds,
    Host,
    NeededBy,
    Public,
    Reload,
    SentWith,
    TokenFile,
    Url,
)

OperationName = Literal["write", "strong_read", "eventual_read", "query", "transaction", "batch", "control"]
FIRST_ADMIN_PORT = 8091
RegionName = Annotated[str, Field(pattern=r"^[a-z0-9][a-z0-9-]*$")]
Seconds = Annotated[float, Field(gt=0)]


class EndpointConfig(LocationChoice):
    """A public DynamoDB endpoint that customers use and canaries probe."""

    name: Annotated[Public, NeededBy.INVENTORY] = Field(
        description="A short name for the endpoint, such as standard, fips, dualstack or account."
    )
    host: Annotated[HostName, Holds.PUBLIC] = Field(
        description="The endpoint's DNS name, which is also sent as the TLS server name (SNI) and the Host header."
    )
    port: int = Field(
        443,
        ge=0,
        le=65535,
        description="The TCP port. With 0, the port is looked up in the SRV record _https._tcp.HOST.",
    )
    tls: bool = True
    service: Annotated[Public | None, NeededBy.INVENTORY] = Field(
        None,
        min_length=1,
        max_length=64,
        pattern="^[^/]+$",
        description="The service that this endpoint belongs to. Results are then counted under the name SERVICE/TABLE.",
    )
    table: Public | None = Field(None, min_length=1, description="The table to probe. Defaults to canary.table.")
    access_key_id: str | None = Field(
        None, description="The id of the access key that signs requests. Defaults to canary.access_key_id."
    )
    secret_access_key_file: TokenFile | None = Field(
        None, description="The file with the secret access key. Defaults to canary.secret_access_key_file."
    )
    profile: Public | None = Field(
        None,
        description="The AWS profile in which to look up the access key, as the AWS SDKs do. For an AWS endpoint "
        "without secret_access_key_file, the SDKs' lookup is used even if no profile is set.",
    )
    signing_region: Public | None = Field(
        None,
        description="The region that requests are signed for. Defaults to canary.signing_region, or to the region "
        "in an AWS host name.",
    )
    addresses: Annotated[tuple[Address, ...], ListOf.WORDS, Holds.PUBLIC, NeededBy.INVENTORY] = Field(
        (), description="The addresses (IP or IP:port) to probe in rotation. If empty, the host name is resolved."
    )
    operations: Annotated[tuple[OperationName, ...], ListOf.WORDS, ListOf.WORDS] | None = Field(
        None,
        description="The operations to probe on this endpoint, chosen from canary.operations. Defaults to all of them.",
    )
    replicas: Annotated[tuple[RegionName, ...], Holds.PUBLIC, ListOf.WORDS] = Field(
        (),
        description="For a global table, the regions that run canaries. The replication lag from those regions is "
        "measured.",
    )


class PathHop(Frozen):
    """The router and zone behind one of an endpoint's addresses."""

    address: str = Field(
        description="One of the endpoint's addresses, as IP:port. An IP without a port matches all ports."
    )
    router: str
    zone: Public


class SdkConfig(Frozen):
    """One stream of calls per zone that retries with backoff, as an SDK does by default."""

    cadence_seconds: float = Field(
        5.0,
        ge=0,
        description="The time between calls, which rotate through the endpoints and operations. 0 turns these "
        "calls off.",
    )
    retry_mode: Literal["standard", "legacy"] = "standard"
    max_attempts: int | None = Field(
        None,
        ge=1,
        le=20,
        description="The maximum number of attempts per call. Defaults to 4 in standard mode and 10 in legacy mode.",
    )


class CanaryConfig(Frozen):
    """Settings of the canaries: their zones, their targets, their probe rates and their collectors."""

    region: Annotated[Public, SentWith.DYNAMODB] = "local"
    zones: Annotated[Names, Reload.REFUSED, NeededBy.INVENTORY] = ("az1", "az2", "az3")
    hosts_per_zone: Annotated[int, Reload.REFUSED, NeededBy.INVENTORY] = Field(2, ge=1)
    endpoints: Annotated[tuple[EndpointConfig, ...], NeededBy.PROBES] = ()
    resolver: Annotated[NameServer | None, SentWith.ANY] = Field(
        None, description="The DNS server that canaries use, as IP or IP:port. Defaults to the system's resolver."
    )
    domain_resolvers: Annotated[dict[HostName, NameServer], SentWith.ANY] = Field(
        {},
        description="Maps a domain to the DNS server (IP or IP:port) to use for that domain and its subdomains.",
    )
    ca_file: Annotated[CaFile | None, SentWith.DYNAMODB] = Field(
        None, description="The CA file that verifies the endpoints' certificates. Defaults to the system's CAs."
    )
    table: Annotated[Public, SentWith.DYNAMODB] = "canary"
    partitions: Annotated[int, SentWith.DYNAMODB] = Field(
        9, ge=1, description="The number of table partitions that canaries look for when they choose the keys to probe."
    )
    path_hops: Annotated[tuple[PathHop, ...], SentWith.ANY] = ()
    operations: Annotated[tuple[OperationName, ...], ListOf.WORDS, SentWith.DYNAMODB] = (
        "write",
        "strong_read",
        "eventual_read",
        "query",
        "batch",
        "control",
    )
    connections: Annotated[tuple[Literal["fresh", "pooled"], ...], ListOf.WORDS, SentWith.DYNAMODB] = (
        "fresh",
        "pooled",
    )
    cadence_seconds: Annotated[float, SentWith.ANY, NeededBy.INVENTORY] = Field(
        2.0,
        gt=0,
        description="How often each canary host probes each combination of endpoint, operation and connection "
        "type, as the time between two probes.",
    )
    operation_cadence_seconds: Annotated[dict[OperationName, Seconds], SentWith.DYNAMODB] = Field(
        {"query": 20.0, "transaction": 20.0, "batch": 20.0, "control": 30.0},
        description="Maps an operation to the time between its probes. For the operations listed, this overrides "
        "cadence_seconds.",
    )
    fresh_cadence_seconds: Annotated[Seconds | None, SentWith.DYNAMODB] = Field(
        None,
        le=30,  # the alarm engine reports a frequent operation's cell as missing after a minute without a response
        description="The minimum time between two probes of the same endpoint and operation on fresh (newly "
        "opened) connections. `fivenines up` sets 6 for the bundled demo database.",
    )
    deadline_seconds: Annotated[float, SentWith.ANY, NeededBy.INVENTORY] = Field(
        2.0, gt=0, description="How long an attempt waits for a response before it counts as a timeout."
    )
    eventual_age_seconds: Annotated[float, SentWith.DYNAMODB] = Field(
        60.0,
        gt=0,
        description="How out of date an eventually consistent read may be. A read that returns older data fails "
        "with the reason stale_read.",
    )
    freshness_seconds: Annotated[float, SentWith.DYNAMODB] = Field(
        60.0,
        gt=0,
        description="Canaries in each region write a heartbeat item to a global table. A ticket is opened when "
        "another region's heartbeat is overdue by this long.",
    )
    extra_probes_per_second: Annotated[float, SentWith.ANY] = Field(
        1.0,
        ge=0,
        description="How many extra probes per second each canary host may send to repeat its own probes that "
        "have just failed. 0 turns these probes off.",
    )
    confirm_probes_per_minute: Annotated[int, SentWith.ANY] = Field(
        60,
        ge=0,
        description="How many probes per minute each canary host may send to confirm, at once, failures that "
        "canaries in other zones have seen. 0 turns these probes off.",
    )
    inventory: Annotated[SkipJsonSchema[SkipValidation[Inventory]], BeforeValidator(refuse_written_inventory)] = Field(
        default_factory=Inventory, exclude=True
    )
    """The monitored services. It is derived from the whole configuration when that is loaded, and never written."""
    close_probes_per_second: Annotated[float, SentWith.ANY] = Field(
        4.0,
        ge=0,
        le=9,
        description="How many probes per second each canary host may send to keep rechecking targets that "
        "recently failed in any zone. 0 turns these probes off.",
    )
    sdk: Annotated[SdkConfig, SentWith.DYNAMODB] = SdkConfig()
    checks: tuple[Check, ...] = ()
    """:class:`canary.kinds.registry.CanarySection` reads these from a file, each as its own kind."""
    access_key_id: Annotated[str, SentWith.DYNAMODB] = "fivenines"
    secret_access_key_file: Annotated[TokenFile | None, SentWith.DYNAMODB] = None
    signing_region: Annotated[Public, SentWith.DYNAMODB] = "local"
    collectors: Annotated[tuple[Url, ...], ListOf.WORDS, Reload.RESTARTS_CANARY] = ("http://127.0.0.1:8081",)
    collector_token_file: Annotated[TokenFile | None, Reload.RESTARTS_CANARY] = None
    collector_tls: Annotated[CollectorTlsConfig, Reload.RESTARTS_CANARY] = CollectorTlsConfig()
    jetstream: Annotated[JetStreamConfig | None, Reload.RESTARTS_CANARY] = Field(
        None,
        description="If set, canaries send their results to a NATS stream instead of directly to the collectors. "
        "See docs/reference/collectors.md.",
    )
    spool: Annotated[SpoolConfig, Reload.RESTARTS_CANARY] = SpoolConfig()
    admin_host: Annotated[Host, Reload.RESTARTS_CANARY] = "127.0.0.1"
    admin_ports: Annotated[dict[str, int], Reload.RESTARTS_CANARY] = Field(
        {"az1": 8091, "az2": 8092, "az3": 8093},
        description="Maps a zone to the port on which its canary serves /ready, /metrics, /echo and /faults. A "
        "zone that is not listed gets the next unassigned port from 8091.",
    )
    peers: Annotated[dict[str, HostAndPort], Reload.RESTARTS_CANARY] = Field(
        {},
        description="Maps a zone to the address (HOST or HOST:PORT) at which other zones reach that zone's "
        "canary. A zone that is not listed is reached at admin_host.",
    )
    admin_token_file: Annotated[TokenFile | None, Reload.RESTARTS_CANARY] = None
    read_token_file: Annotated[TokenFile | None, Reload.RESTARTS_CANARY] = Field(
        None, description="The file with the token needed to read /metrics. If unset, everyone may read."
    )
    own_names: Annotated[SkipJsonSchema[tuple[str, ...]], Reload.RESTARTS_CANARY] = ()
    """The configured names under which it may be read without a token. They are derived from URLs and ``allowed_hosts``."""

    def cadence_of(self, operation: str) -> float:
        """Return the seconds between probes of this operation."""
        return self.operation_cadence_seconds.get(operation, self.cadence_seconds)  # type: ignore[call-overload, no-any-return]

    def share_of(self, *locations: str) -> Self:
        """Return a copy with only the checks and endpoints that one of ``locations`` probes."""
        checks = tuple(check for check in self.checks if any(map(check.runs_at, locations)))
        endpoints = tuple(endpoint for endpoint in self.endpoints if any(map(endpoint.runs_at, locations)))
        return self.model_copy(update={"checks": checks, "endpoints": endpoints})

    def admin_port(self, zone: str) -> int:
        """Return the port on which the canary process of ``zone`` listens."""
        taken = {self.admin_ports.get(name) for name in self.zones}
        free = (port for port in count(FIRST_ADMIN_PORT) if port not in taken)
        # The zones without a configured port get the free ones, in the order of ``zones``.
        ports = {name: self.admin_ports[name] if name in self.admin_ports else next(free) for name in self.zones}
        return ports[zone]

    def echoes(self, zone: str) -> dict[str, tuple[str, int]]:
        """Return the addresses, by zone, whose ``/echo`` the canary of ``zone`` requests to test its own network.

        Its own address is included. Another zone with that same address is left out, because the request would only
        reach this canary again.
        """
        own = (self.admin_host, self.admin_port(zone))
        addresses = {other: (self.admin_host, self.admin_port(other)) for other in self.zones}
        addresses |= {other: host_and_port(peer, self.admin_port(other)) for other, peer in self.peers.items()}
        return {other: address for other, address in addresses.items() if address != own} | {zone: own}

    @model_validator(mode="after")
    def _check_peers(self) -> Self:
        if unknown := sorted(self.peers.keys() - set(self.zones)):
            raise ValueError(f"peers names {', '.join(unknown)}; zones are {', '.join(self.zones)}")
        return self

    @model_validator(mode="after")
    def _check_names(self) -> Self:
        names = [endpoint.name for endpoint in self.endpoints] + [check.name for check in self.checks]
        twice = sorted(name for name, times in Counter(names).items() if times > 1)
        if twice:
            raise ValueError(f"names of endpoints and checks must be unique; twice: {', '.join(twice)}")
        return self
