"""The fixed settings of a storage node (pure)."""

import dataclasses

from cluster.config import AdmissionConfig, SplitConfig
from cluster.contract.store import Table
from cluster.control.healing import HealingTimeouts
from cluster.replication.timing import Timing
from cluster.scrub.schedule import ScrubSettings


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class NodeSettings:
    """The fixed settings of a node."""

    name: str
    zone: str
    memds: str
    """The name of the zone's metadata store (MemDS), from which the node fetches table definitions."""
    timing: Timing
    catalogue: Table
    """The internal table that holds the definitions of the other tables."""
    nodes: tuple[str, ...]
    """All storage nodes of the region."""
    patience: HealingTimeouts
    """How long a leader waits before it replaces a member of its replication group."""
    scrub: ScrubSettings = dataclasses.field(default_factory=ScrubSettings)
    splits: SplitConfig = dataclasses.field(default_factory=SplitConfig)
    admission: AdmissionConfig = dataclasses.field(default_factory=AdmissionConfig)
    configured_tables: tuple[str, ...] = ()
    """The tables named in the configuration. The node reserves their partitions' full throughput."""
