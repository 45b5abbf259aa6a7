"""The store's section of ``fivenines.yaml``.

Read :class:`ClusterConfig` below first. ``topology.py`` derives the names and addresses of all components from it.
"""

from pathlib import Path
from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from fivenines_core.model.input_kinds import Duration, ListOf, Words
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
        None,
        alias="global",
        description="Replicate the table between cluster.regions. With eventual, the last writer wins.",
    )
    write_units_per_partition: float = Field(
        1000.0, gt=0, description="A partition's limit of write units per second. DynamoDB's is 1,000."
    )
    read_units_per_partition: float = Field(
        3000.0, gt=0, description="A partition's limit of read units per second. DynamoDB's is 3,000."
    )


class Credential(Frozen):
    """An access key that may sign requests."""

    access_key_id: str
    secret_access_key_file: TokenFile


class TimingConfig(Frozen):
    """Replication timing; all of it on monotonic clocks."""

    heartbeat_seconds: float = Field(0.5, gt=0)
    missed_heartbeats: int = Field(
        3, ge=1, description="The number of missed heartbeats after which a follower asks its peers about the leader."
    )
    lease_seconds: float = Field(
        3.0, gt=0, description="The length of a leader's lease, counted from when its renewal was sent."
    )
    drift_bound_seconds: float = Field(
        0.1,
        ge=0,
        description="The safety margin of a lease: the leader stops this much early, and a successor waits this much longer.",
    )
    request_timeout_seconds: float = Field(
        1.5, gt=0, description="The total time that a router waits for the storage nodes."
    )


class ArchiveConfig(Frozen):
    """The archive of committed log entries: its location, its timing, and a node's budget while it is unavailable."""

    store: Literal["directory", "s3", "off"] = Field(
        "directory", description="Where the log is archived. With off, there is no point-in-time restore."
    )
    directory: Folder | None = Field(
        None, description="For the store directory, the folder. Defaults to 'archive' beside data_dir."
    )
    bucket: str | None = Field(None, description="For the store s3, the bucket.")
    prefix: str = Field("", description="For the store s3, the prefix of all object names.")
    endpoint_url: Url | None = Field(
        None, description="For the store s3, the URL of an S3-compatible store other than Amazon's."
    )
    region: Public | None = Field(None, description="For the store s3, the bucket's region.")
    credentials_file: SecretFile | None = Field(
        None, description="For the store s3, a file like ~/.aws/credentials. Defaults to the AWS SDKs' usual lookup."
    )
    seal_seconds: float = Field(
        10.0, gt=0, description="A segment is sealed when its oldest entry has waited this long."
    )
    seal_bytes: int = Field(4 * 1024 * 1024, ge=1024, description="A segment is sealed when it reaches this size.")
    seal_entries: int = Field(5000, ge=1, le=10_000, description="A segment is sealed when it has this many entries.")
    snapshot_segments: int = Field(100, ge=1, description="The number of segments between two snapshots of the rows.")
    retention_days: Annotated[float | None, Duration.RETENTION] = Field(
        35.0, gt=0, description="How far back a restore is possible. With null, there is no limit."
    )
    wal_budget_bytes: int = Field(
        256 * 1024 * 1024,
        ge=1024 * 1024,
        description="The space for a node's write-ahead log while it cannot be archived. At 95 %, writes are rejected.",
    )


class HealingConfig(Frozen):
    """The delays before a replication group replaces a lost member."""

    dead_after_seconds: float = Field(
        3.0,
        gt=0,
        description="A member that is silent for this long is replaced by a log replica. It must be at least one lease.",
    )
    rebuild_after_seconds: float = Field(
        5.0, ge=0, description="A storage replica that is missing for this long is rebuilt, on another node or its own."
    )
    zone_after_seconds: float = Field(
        600.0,
        gt=0,
        description="How long to wait for a zone without any live node before another zone gets its log replicas.",
    )


class ScrubConfig(Frozen):
    """The intervals at which a group's replicas and archive are compared, and a node's pages are checked."""

    every_seconds: float = Field(60.0, gt=0, description="The time between two scrubs of a group.")
    reference_every: int = Field(
        10,
        ge=1,
        description="One scrub in this many also compares with the archive, which it reads from the last snapshot on.",
    )
    pages_every_seconds: float = Field(
        300.0, gt=0, description="The time between two checks of each page of a node's item table."
    )


class SplitConfig(Frozen):
    """The conditions under which a partition is split in two."""

    enabled: bool = Field(default=True, description="If false, no new split begins.")
    hot_seconds: float = Field(
        20.0, gt=0, description="A partition that throttles for this long is split, if that helps."
    )
    partition_bytes: int = Field(
        32 * 1024 * 1024, ge=1024, description="A partition that is larger than this is split."
    )
    max_partitions: int = Field(64, ge=1, le=256, description="A table with this many partitions is not split further.")


class AdmissionConfig(Frozen):
    """The limits of tables and storage nodes."""

    table_limits: bool = Field(True, description="If false, only partitions and storage nodes throttle.")
    burst_seconds: float = Field(300.0, ge=5, description="How long a provisioned table saves unused units.")
    peak_after_seconds: float = Field(
        1800.0, ge=0, description="The time after a peak until an on-demand table may take twice as much."
    )
    node_read_units: float = Field(
        30_000.0,
        gt=0,
        description="A storage node's read units per second. Beyond them, partitions get only their allocation.",
    )
    node_write_units: float = Field(
        10_000.0,
        gt=0,
        description="A storage node's write units per second. Beyond them, partitions get only their allocation.",
    )


class ClusterConfig(Frozen):
    """One region: zones, routers, storage nodes, names, tables."""

    region: Public = "local"
    regions: Annotated[tuple[Annotated[str, Field(pattern=r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")], ...], ListOf.WORDS] = (
        Field(
            (), max_length=5, description="The regions of global tables. `region` is one of them, by default the first."
        )
    )
    witness: str | None = Field(None, description="One of three regions, which votes but serves no global table.")
    zones: Annotated[Words, NeededBy.ALL] = ("az1", "az2", "az3")
    routers_per_zone: int = Field(2, ge=1, le=8)
    nodes_per_zone: int = Field(3, ge=1, le=8)
    loopback: Literal["auto", "many", "single"] = Field(
        "auto",
        description="With many, the addresses are 127.0.<zone>.<n>, as on Linux. With single, only ports of 127.0.0.1 are used, as on macOS. With auto, this is detected.",
    )
    endpoints: Words = ("standard", "fips", "dualstack", "account")
    account: str = "000000000001"
    domain: str = "fivenines.test"
    http_port: int = Field(8000, description="The HTTP port of the first endpoint. The others take the ports after it.")
    https_port: int = Field(8443, description="The HTTPS port of all endpoints, which are distinguished by SNI.")
    transport_port: int = Field(7000, description="The port for traffic between zones.")
    admin_port: int = Field(7001, description="The port on which each zone process serves /ready, /state and /faults.")
    gateway_port: int = Field(7002, description="The port for traffic between regions.")
    metrics_port: int = Field(9100, description="The port on which each storage node serves /metrics.")
    dns_port: int = Field(10053, description="The DNS server's port on 127.0.0.1, for UDP and TCP.")
    dns_admin_port: int = Field(10054)
    data_dir: Folder = Field(Path(".fivenines/cluster"))
    certificates_dir: Folder = Field(Path(".fivenines/certificates"))
    admin_token_file: TokenFile | None = None
    transport_token_file: TokenFile | None = Field(None, description="The file with the secret that the zones share.")
    tables: tuple[TableConfig, ...] = (
        TableConfig(name="canary", partitions=9),
        TableConfig(name="orders", partitions=3, write_units_per_partition=100, read_units_per_partition=300),
        TableConfig(name="sessions", partitions=3, write_units_per_partition=100, read_units_per_partition=300),
    )
    default_partitions: int = Field(
        3, ge=1, le=64, description="The number of partitions of a table that CreateTable makes."
    )
    credentials: tuple[Credential, ...] = ()
    signatures: Literal["verify", "parse", "off"] = "verify"
    metadata_cache: Literal["constant", "bimodal"] = Field(
        "constant",
        description="With constant, a hit in a router's cache also queries MemDS. With bimodal, only a miss does.",
    )
    admission: AdmissionConfig = AdmissionConfig()
    timing: TimingConfig = TimingConfig()
    healing: HealingConfig = HealingConfig()
    archive: ArchiveConfig = ArchiveConfig()
    scrub: ScrubConfig = ScrubConfig()
    splits: SplitConfig = SplitConfig()

    @model_validator(mode="after")
    def _lease_expires_before_members_count_as_dead(self) -> Self:
        # A stalled leader hears from no member. Its lease must expire before it could take them for dead.
        if self.healing.dead_after_seconds < self.timing.lease_seconds:
            raise ValueError(
                f"healing.dead_after_seconds ({self.healing.dead_after_seconds:g}) is shorter than"
                f" timing.lease_seconds ({self.timing.lease_seconds:g}): a leader that stalled for that long would replace"
                " healthy members; make it at least as long"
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
        """Return the regions that store the table's items. The witness stores those of strong tables."""
        if table.global_mode is None:
            return (self.region,)
        return tuple(name for name in self.regions if name != self.witness or table.global_mode == "strong")

    def in_region(self, name: str) -> ClusterConfig:
        """Return one region's configuration. ``region`` keeps its folders; others get ``regions/NAME/`` beside them."""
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
