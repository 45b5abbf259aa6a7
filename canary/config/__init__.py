"""Models of the ``canary`` section of ``fivenines.yaml``: endpoints, checks, probe rates and collectors."""

from collections import Counter
from itertools import count
from pathlib import Path
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, SkipValidation, field_validator, model_validator
from pydantic.json_schema import SkipJsonSchema

from canary.config.checks import Address, AnyCheck
from canary.config.names import HostAndPort, HostName, NameServer, host_and_port
from canary.config.transport import CollectorTlsConfig, JetStreamConfig, SpoolConfig
from fivenines_core.model.inventory import Inventory

OperationName = Literal["write", "strong_read", "eventual_read", "query", "transaction", "batch", "control"]
FIRST_ADMIN_PORT = 8091
RegionName = Annotated[str, Field(pattern=r"^[a-z0-9][a-z0-9-]*$")]
Seconds = Annotated[float, Field(gt=0)]


class Frozen(BaseModel):
    """Base of the configuration models, which are read once and never changed."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class EndpointConfig(Frozen):
    """A public DynamoDB endpoint that customers use and canaries probe."""

    name: str = Field(description="short name: standard, fips, dualstack, account")
    host: HostName = Field(description="DNS name, also sent as SNI and Host")
    port: int = Field(443, ge=0, le=65535, description="TCP port; 0: look up the SRV record _https._tcp.HOST")
    tls: bool = True
    service: str | None = Field(
        None,
        min_length=1,
        max_length=64,
        pattern="^[^/]+$",
        description="service it belongs to; counted as SERVICE/TABLE",
    )
    table: str | None = Field(None, min_length=1, description="table to probe; none: canary.table")
    access_key_id: str | None = Field(None, description="access key id; none: canary.access_key_id")
    secret_access_key_file: Path | None = Field(
        None, description="file with the secret key; none: canary.secret_access_key_file"
    )
    profile: str | None = Field(
        None,
        description="AWS profile for finding the key as SDKs do; AWS endpoints without secret_access_key_file use that lookup even without a profile",
    )
    signing_region: str | None = Field(
        None, description="region to sign for; none: canary.signing_region, or the region in an AWS host name"
    )
    addresses: tuple[Address, ...] = Field(
        (), description="IP addresses to probe in rotation; none: resolve the host name"
    )
    operations: tuple[OperationName, ...] | None = Field(
        None, description="subset of canary.operations to probe; none: all"
    )
    replicas: tuple[RegionName, ...] = Field(
        (), description="regions of a global table that run canaries; their replication lag is measured"
    )


class PathHop(Frozen):
    """The router and zone behind one of an endpoint's addresses."""

    address: str = Field(description="IP:port, or IP for all its ports")
    router: str
    zone: str


class SdkConfig(Frozen):
    """One stream of calls per zone that retries with backoff, as an SDK does by default."""

    cadence_seconds: float = Field(
        5.0, ge=0, description="time between calls, which rotate through endpoints and operations; 0: off"
    )
    retry_mode: Literal["standard", "legacy"] = "standard"
    max_attempts: int | None = Field(
        None, ge=1, le=20, description="attempts per call; none: 4 in standard mode, 10 in legacy mode"
    )


class CanaryConfig(Frozen):
    """Settings of the canaries: their zones, their targets, their probe rates and their collectors."""

    region: str = "local"
    zones: tuple[str, ...] = ("az1", "az2", "az3")
    hosts_per_zone: int = Field(2, ge=1)
    endpoints: tuple[EndpointConfig, ...] = ()
    resolver: NameServer | None = Field(None, description="IP or IP:port of the DNS server; none: the system resolver")
    domain_resolvers: dict[HostName, NameServer] = Field(
        {},
        description="domain → IP or IP:port of the DNS server to use for that domain and its subdomains",
    )
    ca_file: Path | None = Field(None, description="CA file that verifies the endpoints; none: the system's CAs")
    table: str = "canary"
    partitions: int = Field(9, ge=1, description="how many partitions to look for when choosing keys")
    path_hops: tuple[PathHop, ...] = ()
    operations: tuple[OperationName, ...] = ("write", "strong_read", "eventual_read", "query", "batch", "control")
    connections: tuple[Literal["fresh", "pooled"], ...] = ("fresh", "pooled")
    cadence_seconds: float = Field(
        2.0, gt=0, description="time between a host's probes of each cell (endpoint × operation × connection)"
    )
    operation_cadence_seconds: dict[OperationName, Seconds] = Field(
        {"query": 20.0, "transaction": 20.0, "batch": 20.0, "control": 30.0},
        description="operation → time between its probes, overriding cadence_seconds",
    )
    fresh_cadence_seconds: Seconds | None = Field(
        None,
        le=30,  # the alarm engine reports a frequent operation's cell as missing after a minute without a response
        description="minimum time between a cell's probes on fresh connections; fivenines up sets 6 for its store",
    )
    deadline_seconds: float = Field(2.0, gt=0, description="an attempt without a response by then is a timeout")
    eventual_age_seconds: float = Field(
        60.0, gt=0, description="an eventually consistent read that is further behind is a stale_read"
    )
    freshness_seconds: float = Field(
        60.0, gt=0, description="open a ticket when another region's heartbeat in a global table is this overdue"
    )
    extra_probes_per_second: float = Field(
        1.0, ge=0, description="each host's budget for repeating probes that have just failed; 0: off"
    )
    confirm_probes_per_minute: int = Field(
        60, ge=0, description="each host's budget for immediately confirming failures seen in other zones; 0: off"
    )
    inventory: SkipJsonSchema[SkipValidation[Inventory]] = Field(default_factory=Inventory, exclude=True)
    """The monitored services. It is derived from the whole configuration when that is loaded, and never written."""
    close_probes_per_second: float = Field(
        4.0,
        ge=0,
        le=9,
        description="each host's budget for frequently rechecking targets that recently failed in any zone; 0: off",
    )
    sdk: SdkConfig = SdkConfig()
    checks: tuple[AnyCheck, ...] = Field(
        (), description="HTTP, TCP, TLS, DNS and Python checks: docs/reference/canary.md"
    )
    access_key_id: str = "fivenines"
    secret_access_key_file: Path | None = None
    signing_region: str = "local"
    collectors: tuple[str, ...] = ("http://127.0.0.1:8081",)
    collector_token_file: Path | None = None
    collector_tls: CollectorTlsConfig = CollectorTlsConfig()
    jetstream: JetStreamConfig | None = Field(
        None,
        description="send results to a NATS stream instead of directly to collectors: docs/reference/collectors.md",
    )
    spool: SpoolConfig = SpoolConfig()
    admin_host: str = "127.0.0.1"
    admin_ports: dict[str, int] = Field(
        {"az1": 8091, "az2": 8092, "az3": 8093},
        description="zone → port of /ready, /metrics, /echo and /faults; an unlisted zone gets the next unassigned port from 8091",
    )
    peers: dict[str, HostAndPort] = Field(
        {},
        description="zone → HOST or HOST:PORT where the other zones reach its canary; an unlisted zone uses admin_host",
    )
    admin_token_file: Path | None = None
    read_token_file: Path | None = Field(None, description="token for /metrics; none: everyone may read")

    def cadence_of(self, operation: str) -> float:
        """Return the seconds between probes of this operation."""
        return self.operation_cadence_seconds.get(operation, self.cadence_seconds)  # type: ignore[call-overload, no-any-return]

    def admin_port(self, zone: str) -> int:
        """Return the port on which the canary process of ``zone`` listens."""
        taken = {self.admin_ports.get(name) for name in self.zones}
        free = (port for port in count(FIRST_ADMIN_PORT) if port not in taken)
        return {name: self.admin_ports[name] if name in self.admin_ports else next(free) for name in self.zones}[zone]

    def echoes(self, zone: str) -> dict[str, tuple[str, int]]:
        """Return the ``/echo`` address of each zone's canary, omitting other zones at the same address as ``zone``."""
        own = (self.admin_host, self.admin_port(zone))
        addresses = {other: (self.admin_host, self.admin_port(other)) for other in self.zones}
        addresses |= {other: host_and_port(peer, self.admin_port(other)) for other, peer in self.peers.items()}
        return {other: address for other, address in addresses.items() if address != own} | {zone: own}

    @field_validator("inventory", mode="before")
    @classmethod
    def _refuse_written_inventory(cls, value: object) -> object:
        if not isinstance(value, Inventory):
            raise ValueError("fivenines derives this from services; remove it")  # noqa: TRY004 -- pydantic needs a ValueError
        return value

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
