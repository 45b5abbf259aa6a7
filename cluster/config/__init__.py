"""The store's section of ``fivenines.yaml``."""

from pathlib import Path
from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from fivenines_core.model.settings import Folder, NeededBy, Public, SecretFile, TokenFile, Url


class Frozen(BaseModel):
    """Configuration is read once and never changed."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class TableConfig(Frozen):
    """A table that exists from the start. Partition key ``pk`` (S) and, if wanted, sort key ``sk`` (S)."""

    model_config = ConfigDict(validate_by_name=True, serialize_by_alias=True)

    name: Public
    partitions: int = Field(3, ge=1, le=64)
    sort_key: bool = True
    global_mode: Literal["eventual", "strong"] | None = Field(
        None, alias="global", description="replicate it between cluster.regions; eventual: the last writer wins"
    )
    write_units_per_partition: float = Field(
        1000.0, gt=0, description="a partition's ceiling of write units per second (DynamoDB: 1,000)"
    )
    read_units_per_partition: float = Field(
        3000.0, gt=0, description="a partition's ceiling of read units per second (DynamoDB: 3,000)"
    )


class Credential(Frozen):
    """An access key that may sign requests."""

    access_key_id: str
    secret_access_key_file: TokenFile


class TimingConfig(Frozen):
    """Replication timing; all of it on monotonic clocks."""

    heartbeat_seconds: float = Field(0.5, gt=0)
    missed_heartbeats: int = Field(3, ge=1, description="silence that makes a follower ask its peers")
    lease_seconds: float = Field(3.0, gt=0, description="granted from the send time of the renewal")
    drift_bound_seconds: float = Field(
        0.1, ge=0, description="the leader stops this much early, a successor waits this much longer"
    )
    request_timeout_seconds: float = Field(1.5, gt=0, description="a router's patience with the storage nodes, in all")


class ArchiveConfig(Frozen):
    """Where committed log entries are kept for ever, how soon they get there, and what a node does meanwhile."""

    store: Literal["directory", "s3", "off"] = Field(
        "directory", description="off: nothing is archived, no point-in-time restore"
    )
    directory: Folder | None = Field(None, description="directory: the folder; none: 'archive' beside data_dir")
    bucket: str | None = Field(None, description="s3")
    prefix: str = Field("", description="s3: names begin with it")
    endpoint_url: Url | None = Field(None, description="s3: another store than Amazon's that speaks its protocol")
    region: Public | None = Field(None, description="s3")
    credentials_file: SecretFile | None = Field(
        None, description="s3: in the format of ~/.aws/credentials; none: the usual environment"
    )
    seal_seconds: float = Field(10.0, gt=0, description="an entry waits at most so long for others to be archived with")
    seal_bytes: int = Field(4 * 1024 * 1024, ge=1024, description="a segment is sealed when it is so large")
    seal_entries: int = Field(5000, ge=1, le=10_000, description="a segment is sealed when it has so many entries")
    snapshot_segments: int = Field(100, ge=1, description="a snapshot of the rows after so many segments")
    retention_days: float | None = Field(35.0, gt=0, description="how far back a restore is possible; none: for ever")
    wal_budget_bytes: int = Field(
        256 * 1024 * 1024,
        ge=1024 * 1024,
        description="write-ahead log of a node while the archive does not take it; at 95 % writes are refused",
    )


class HealingConfig(Frozen):
    """How soon a replication group replaces what it has lost."""

    dead_after_seconds: float = Field(
        3.0,
        gt=0,
        description="a member that is silent so long (a lease at least) is replaced by a log replica, within seconds",
    )
    rebuild_after_seconds: float = Field(
        5.0, ge=0, description="a storage replica that is missing so long is built anew on another node (or its own)"
    )
    zone_after_seconds: float = Field(
        600.0,
        gt=0,
        description="a zone without any node is waited for so long, before another zone gets its log replicas",
    )


class ScrubConfig(Frozen):
    """How often the replicas of a group, and its archive, are compared row by row, and a node's pages are looked at."""

    every_seconds: float = Field(60.0, gt=0, description="each group is scrubbed so often")
    reference_every: int = Field(
        10,
        ge=1,
        description="every so many scrubs of a group compare with the archive as well, which reads it from its last snapshot on",
    )
    pages_every_seconds: float = Field(
        300.0, gt=0, description="every page of a node's item table is looked at so often"
    )


class SplitConfig(Frozen):
    """When a partition is split in two."""

    enabled: bool = Field(
        default=True, description="false: no new split begins. The first split rules out a downgrade to format 3"
    )
    hot_seconds: float = Field(20.0, gt=0, description="a partition that throttles for so long is split, if that helps")
    partition_bytes: int = Field(32 * 1024 * 1024, ge=1024, description="a larger partition is split")
    max_partitions: int = Field(64, ge=1, le=256, description="a table with so many partitions is not split further")


class AdmissionConfig(Frozen):
    """The limits of tables and storage nodes."""

    table_limits: bool = Field(True, description="false: only partitions and storage nodes throttle")
    burst_seconds: float = Field(300.0, ge=5, description="a provisioned table saves unused units for so long")
    peak_after_seconds: float = Field(
        1800.0, ge=0, description="so long after a peak, an on-demand table may take twice as much"
    )
    node_read_units: float = Field(
        30_000.0, gt=0, description="a second; beyond it, partitions get only their allocation"
    )
    node_write_units: float = Field(10_000.0, gt=0, description="the same for writes")


class ClusterConfig(Frozen):
    """One region: zones, routers, storage nodes, names, tables."""

    region: Public = "local"
    regions: tuple[Annotated[str, Field(pattern=r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")], ...] = Field(
        (), max_length=5, description="the regions of global tables; `region` is one of them, by default the first"
    )
    witness: str | None = Field(None, description="one of three regions that votes, but serves no global table")
    zones: Annotated[tuple[Public, ...], NeededBy.ALL] = ("az1", "az2", "az3")
    routers_per_zone: int = Field(2, ge=1, le=8)
    nodes_per_zone: int = Field(3, ge=1, le=8)
    loopback: Literal["auto", "many", "single"] = Field(
        "auto", description="many: 127.0.<zone>.<n> as on Linux; single: 127.0.0.1 and ports, as on macOS; auto: look"
    )
    endpoints: tuple[str, ...] = ("standard", "fips", "dualstack", "account")
    account: str = "000000000001"
    domain: str = "fivenines.test"
    http_port: int = Field(8000, description="plain HTTP of the first endpoint; the others take the ports after it")
    https_port: int = Field(8443, description="HTTPS of every endpoint, told apart by SNI")
    transport_port: int = Field(7000, description="zone to zone")
    admin_port: int = Field(7001, description="each zone process: /ready, /state, /faults")
    gateway_port: int = Field(7002, description="region to region")
    metrics_port: int = Field(9100, description="/metrics of every storage node")
    dns_port: int = Field(10053, description="UDP and TCP, on 127.0.0.1")
    dns_admin_port: int = Field(10054)
    data_dir: Folder = Field(Path(".fivenines/cluster"))
    certificates_dir: Folder = Field(Path(".fivenines/certificates"))
    admin_token_file: TokenFile | None = None
    transport_token_file: TokenFile | None = Field(None, description="shared secret of the zones' transport")
    tables: tuple[TableConfig, ...] = (
        TableConfig(name="canary", partitions=9),
        TableConfig(name="orders", partitions=3, write_units_per_partition=100, read_units_per_partition=300),
        TableConfig(name="sessions", partitions=3, write_units_per_partition=100, read_units_per_partition=300),
    )
    default_partitions: int = Field(3, ge=1, le=64, description="partitions of a table made by CreateTable")
    credentials: tuple[Credential, ...] = ()
    signatures: Literal["verify", "parse", "off"] = "verify"
    metadata_cache: Literal["constant", "bimodal"] = Field(
        "constant", description="constant: a hit in a router's cache also asks MemDS; bimodal: only a miss does"
    )
    admission: AdmissionConfig = AdmissionConfig()
    timing: TimingConfig = TimingConfig()
    healing: HealingConfig = HealingConfig()
    archive: ArchiveConfig = ArchiveConfig()
    scrub: ScrubConfig = ScrubConfig()
    splits: SplitConfig = SplitConfig()

    @model_validator(mode="after")
    def _a_leader_that_stood_still_replaces_nobody(self) -> Self:
        # It has heard nobody meanwhile. Once that is long enough to take the others for dead, its own lease must be over.
        if self.healing.dead_after_seconds < self.timing.lease_seconds:
            raise ValueError(
                f"healing.dead_after_seconds ({self.healing.dead_after_seconds:g}) is shorter than"
                f" timing.lease_seconds ({self.timing.lease_seconds:g}): a leader that stood still so long would replace"
                " members that are well; make it at least as long"
            )
        return self

    @model_validator(mode="before")
    @classmethod
    def _the_first_region_is_the_default(cls, given: Any) -> Any:
        regions = given.get("regions") if isinstance(given, dict) else None
        return {"region": regions[0], **given} if regions and isinstance(regions, list | tuple) else given

    @model_validator(mode="after")
    def _regions_suit_the_tables(self) -> Self:
        count = len(self.regions)
        if len(set(self.regions)) < count:
            raise ValueError("regions names a region twice")
        if count and self.region not in self.regions:
            raise ValueError(f"region '{self.region}' is not in regions: add it there, or leave region out")
        if self.witness is not None and (count != 3 or self.witness not in self.regions):
            raise ValueError(f"witness '{self.witness}' must be one of exactly three regions")
        for table in self.tables:
            if table.global_mode == "eventual" and count < 2:
                raise ValueError(f"table '{table.name}' is global: name at least two regions")
            if table.global_mode == "strong" and count != 3:
                raise ValueError(f"table '{table.name}' is strong: name exactly three regions (one may be the witness)")
        return self

    @property
    def region_names(self) -> tuple[str, ...]:
        """All regions, also when there is only one."""
        return self.regions or (self.region,)

    def regions_of(self, table: TableConfig) -> tuple[str, ...]:
        """The regions that store the table's items. The witness stores those of strong tables."""
        if table.global_mode is None:
            return (self.region,)
        return tuple(name for name in self.regions if name != self.witness or table.global_mode == "strong")

    def in_region(self, name: str) -> "ClusterConfig":
        """The configuration of one region. ``region`` keeps its folders; the others get ``regions/NAME/`` beside them."""
        if name not in self.region_names:
            raise ValueError(f"No region '{name}'. Configured: {', '.join(self.region_names)}.")
        if name == self.region:
            return self

        def own(folder: Path) -> Path:
            return folder.parent / "regions" / name / folder.name

        directory, prefix = self.archive.directory, self.archive.prefix.strip("/")
        archive = {"directory": directory and own(directory), "prefix": f"{prefix or 'region'}-{name}"}
        folders = {"data_dir": own(self.data_dir), "certificates_dir": own(self.certificates_dir)}
        return self.model_copy(update={"region": name, "archive": self.archive.model_copy(update=archive), **folders})
