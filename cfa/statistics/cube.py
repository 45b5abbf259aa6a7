"""Index every scope for which availability is tracked, and map each canary attempt to its scopes (pure).

One attempt counts towards many scopes. A read sent to the endpoint fips through router r1 in zone az1 counts towards
the region, az1, fips, "fips in az1", r1 and more. The index of all scopes is called the *cube*.

In the code a scope is a ``Node``: its kind and its values, such as ``("zone_endpoint", ("az1", "fips"))``. Only the
kind ``"node"`` and the field ``AttemptPath.node`` mean a storage node.

An attempt's *path* is the combination of its host, check, address and so on. The same paths recur, so each gets an
integer index, and its scopes are computed only once. Other modules store this index under the name ``place``.

There are two kinds of zone scope. ``zone`` holds the attempts that went through a router or storage node in that zone.
``observer_zone`` holds the attempts made by canaries in that zone.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import MAX_NODES
from fivenines_core.model.resources import is_check, service_of
from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import Series
from fivenines_core.wire.versions import is_from_header

SIDES = ("read", "write")
"""The names of index 0 and 1 on every array's side axis."""

MAX_NODES_PER_PATH = 18
"""The most scopes that one path belongs to.

A path has at most one scope of most kinds. Its address and its storage node may be in different zones, which adds a
second scope of the kinds ``zone``, ``zone_endpoint`` and ``zone_service``.
"""

EXTRA_NODES_FOR_VIA = 3
"""The extra scopes of a path whose endpoint is reached via another: that endpoint and two zone × endpoint scopes."""

MULTI_PARTITION_OPERATIONS = frozenset({OperationClass.BATCH, OperationClass.TRANSACTION})
"""Operations that touch several partitions at once, and so fail if any of them does."""

NO_NODE = -1

type Node = tuple[str, tuple[str, ...]]


class AttemptPath(NamedTuple):
    """All dimensions of an attempt, with None for those that the canary could not determine."""

    host: str
    observer_zone: str
    check: str | None
    connection: str
    operation: str
    resource: str
    partition: str | None
    address: str | None
    address_zone: str | None
    node: str | None
    node_zone: str | None
    version: str | None = None

    @property
    def side(self) -> int:
        """The operation's side (read or write), as an index into :data:`SIDES`."""
        return SIDES.index(OperationClass(self.operation).side)


def path_of(series: Series, failure: Observation | None = None) -> AttemptPath:
    """Return the path of a series, or of one of its individually reported failures, which may have more detail."""
    detailed = failure if failure is not None else series
    version = detailed.software_version or series.software_version
    return AttemptPath(
        series.host,
        series.zone,
        detailed.check,
        str(detailed.connection or Connection.FRESH),
        str(detailed.operation),
        detailed.resource,
        detailed.partition or series.partition,
        detailed.address or series.address,
        detailed.address_zone or series.address_zone,
        detailed.node or series.node,
        detailed.node_zone or series.node_zone,
        # A version from a check's response header gets no scope, because two services may have the same number.
        None if version and is_from_header(version) else version,
    )


def nodes_of(path: AttemptPath, region: str, via: Mapping[str, str]) -> list[Node]:
    """Return the scopes that an attempt on ``path`` belongs to.

    ``via`` maps an endpoint to another endpoint through which it is reached; the attempt counts towards both.
    """
    zones = sorted({z for z in (path.address_zone, path.node_zone) if z})
    nodes: list[Node] = [("region", (region,)), ("operation", (path.operation,))]
    nodes += [("zone", (zone,)) for zone in zones]
    service = service_of(path.resource, path.operation)
    if service:
        nodes.append(("service", (service,)))
        nodes += [("zone_service", (zone, service)) for zone in zones]
    if path.resource != service:
        nodes.append(("table", (path.resource,)))
    reached_via = via.get(path.check or "")
    for check in dict.fromkeys(filter(None, (path.check, reached_via))):  # those that are known, each once
        nodes.append(("endpoint", (check,)))
        nodes += [("zone_endpoint", (zone, check)) for zone in zones]
    if path.partition:
        nodes.append(("partition", (path.resource, path.partition)))
    if path.address:
        nodes.append(("router", (path.address,)))
    if path.node:
        nodes.append(("node", (path.node,)))
    # The kind "path" is the network between a router's zone and a storage node, and not an ``AttemptPath``.
    if path.address_zone and path.node:
        nodes.append(("path", (path.address_zone, path.node)))
    if path.version:
        nodes.append(("version", (path.version,)))
    return [*nodes, ("observer", (path.host,)), ("observer_zone", (path.observer_zone,))]


def scope_of(node: Node) -> Scope:
    """Return the scope that a node stands for.

    The ``operation`` key is used only in the availability view.
    """
    kind, values = node
    if kind == "zone_endpoint":
        return Scope(zone=values[0], check=values[1])
    if kind == "zone_service":
        return Scope(zone=values[0], service=values[1])
    if kind == "partition":
        return Scope({"table": values[0], "partition": values[1]})
    if kind == "path":
        return Scope({"from": values[0], "node": values[1]})
    return Scope({kind: values[0]})


class Cube:
    """The registry of scopes (``nodes``) and paths.

    Indices are assigned in order of appearance, so a replay reproduces them. The arrays are indexed by path.
    ``membership`` lists each path's scopes, padded with ``NO_NODE``. ``observer`` is its canary host, ``side`` tells
    reads from writes, and ``fresh`` is true if it opens a new connection.
    """

    def __init__(self, region: str, via: Mapping[str, str] | None = None) -> None:
        self.region, self._via = region, via or {}
        self._width = MAX_NODES_PER_PATH + EXTRA_NODES_FOR_VIA * bool(via)
        self.nodes: list[Node] = []
        self.paths: list[AttemptPath] = []
        self._node_index: dict[Node, int] = {}
        self._path_indices: dict[AttemptPath, int] = {}
        self.membership: NDArray[np.int32] = np.full((256, self._width), NO_NODE, np.int32)
        self.observer_indices: dict[tuple[str, str], int] = {}
        """The index of each canary host, keyed by its name and zone."""
        self.observer: NDArray[np.int32] = np.zeros(256, np.int32)
        self.side: NDArray[np.int8] = np.zeros(256, np.int8)
        self.fresh: NDArray[np.bool_] = np.zeros(256, np.bool_)
        self.is_check: NDArray[np.bool_] = np.zeros(256, np.bool_)
        self.has_tables = False
        """True once there is a path that is not a check's."""
        self.multi_partition: NDArray[np.bool_] = np.zeros(256, np.bool_)
        """True for paths whose requests touch several partitions, with no single one known to be at fault."""

    def path_index(self, path: AttemptPath) -> int:
        """Return the index of a path, registering it if it is new."""
        index = self._path_indices.get(path)
        return self._register_path(path) if index is None else index

    def node_index(self, node: Node) -> int:
        """Return the index of a scope, or :data:`NO_NODE` if it is unknown."""
        return self._node_index.get(node, NO_NODE)

    def _register_node(self, node: Node) -> int:
        index = self._node_index.get(node)
        if index is None:
            if len(self.nodes) >= MAX_NODES:
                return NO_NODE
            index = self._node_index[node] = len(self.nodes)
            self.nodes.append(node)
        return index

    def _register_path(self, path: AttemptPath) -> int:
        index = self._path_indices[path] = len(self.paths)
        self.paths.append(path)
        if index >= len(self.side):
            self._grow()
        indices = [self._register_node(node) for node in nodes_of(path, self.region, self._via)]
        self.membership[index, : len(indices)] = indices
        self.observer[index] = self.observer_indices.setdefault(
            (path.host, path.observer_zone), len(self.observer_indices)
        )
        self.side[index] = path.side
        self.fresh[index] = path.connection == Connection.FRESH
        self.is_check[index] = is_check(path.operation)
        self.has_tables |= not self.is_check[index]
        self.multi_partition[index] = path.operation in MULTI_PARTITION_OPERATIONS and path.partition is None
        return index

    def _grow(self) -> None:
        extra = len(self.side)
        self.membership = np.concatenate([self.membership, np.full((extra, self._width), NO_NODE, np.int32)])
        self.observer = np.concatenate([self.observer, np.zeros(extra, np.int32)])
        self.side = np.concatenate([self.side, np.zeros(extra, np.int8)])
        self.fresh = np.concatenate([self.fresh, np.zeros(extra, np.bool_)])
        self.is_check = np.concatenate([self.is_check, np.zeros(extra, np.bool_)])
        self.multi_partition = np.concatenate([self.multi_partition, np.zeros(extra, np.bool_)])

    def node_mask(self, node: int, path_indices: NDArray[np.int32]) -> NDArray[np.bool_]:
        """Return a boolean mask of the given paths that belong to the scope ``node``."""
        repeated = len(path_indices) > len(self.paths)  # then it is cheaper to check each known path once
        members = self.membership[: len(self.paths)] if repeated else self.membership.take(path_indices, axis=0)
        mask = np.zeros(len(members), np.bool_)
        mask[np.flatnonzero(members == node) // self._width] = True  # any(axis=1) is slow on short rows
        return mask.take(path_indices) if repeated else mask

    def state(self) -> dict[str, object]:
        """Return the scopes and paths in index order, to store in a snapshot."""
        return {
            "nodes": [[kind, list(values)] for kind, values in self.nodes],
            "paths": list(self.paths),
        }

    def load(self, nodes: list[tuple[str, list[str]]], paths: list[list[str | None]]) -> None:
        """Register the scopes and paths returned by :meth:`state`, keeping those already known."""
        for kind, values in nodes:
            self._register_node((kind, tuple(values)))
        for path in paths:
            self.path_index(AttemptPath(*path))  # type: ignore[arg-type]  # as written by state()
