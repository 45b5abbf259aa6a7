"""The small regions in which workloads and scenarios run, and their test table."""

from dataclasses import dataclass
from pathlib import Path

from cluster.config import ArchiveConfig, ClusterConfig, ScrubConfig, TableConfig, TimingConfig

TABLE = "t"
FAST_TIMING = TimingConfig(
    heartbeat_seconds=0.25, lease_seconds=1.5, drift_bound_seconds=0.05, request_timeout_seconds=1.0
)
DEFAULT_TIMING = TimingConfig()


@dataclass(frozen=True, slots=True)
class RegionOptions:
    """The size and settings of a simulated region.

    ``partitions`` is the number of partitions of the test table. ``quick`` selects short heartbeats and leases.
    ``archived`` adds an in-memory object store to which the logs are archived. ``scrub_seconds`` is the interval
    between scrubs, the background checks that compare the replicas of each partition.
    """

    partitions: int = 1
    nodes_per_zone: int = 2
    quick: bool = False
    archived: bool = False
    scrub_seconds: float = 8.0


def build_config(size: RegionOptions) -> ClusterConfig:
    """Return the cluster configuration of a small region."""
    return ClusterConfig(
        routers_per_zone=1,
        nodes_per_zone=size.nodes_per_zone,
        endpoints=("standard",),
        data_dir=Path("simulated"),
        tables=(TableConfig(name=TABLE, partitions=size.partitions),),
        default_partitions=1,
        archive=ArchiveConfig(seal_seconds=4.0, seal_entries=40, snapshot_segments=3),
        timing=FAST_TIMING if size.quick else DEFAULT_TIMING,
        # Every second scrub also compares with the archive (the "reference"). The pages are those of SQLite's files.
        scrub=ScrubConfig(
            every_seconds=size.scrub_seconds, reference_every=2, pages_every_seconds=2 * size.scrub_seconds
        ),
    )
