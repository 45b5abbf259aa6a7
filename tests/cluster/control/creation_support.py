"""A new table, and its catalogue item after a write."""

import msgspec

from cluster.config import ClusterConfig
from cluster.control import catalogue
from cluster.control.healing import FleetNode
from tests.cluster.storage.storage_world import table

NEW = msgspec.structs.replace(table(), partitions=())


def after(request, item, at):
    """A table's item in the catalogue after a write."""
    config = ClusterConfig()
    fleet = {f"{zone}-node-1": FleetNode(zone, alive=True) for zone in config.zones}
    return catalogue.evaluate(request, catalogue.catalogue_table(config), item, fleet=fleet, tables=list, at=at).new
