"""Create the tables that the configuration lists, by adding them to the catalogue of tables (shell)."""

import asyncio
import logging
from collections.abc import Callable

from cluster.config import ClusterConfig
from cluster.contract.formats import Formats
from cluster.contract.messages import Refused, WriteItem
from cluster.contract.store import StoreError, Table
from cluster.control import catalogue
from cluster.node.node import StorageNode
from cluster.storage.table import CorruptItem, TableDamaged

logger = logging.getLogger("cluster")

POLL_SECONDS = 0.5
WRITE_SECONDS = 2.0


async def keep_tables(
    config: ClusterConfig,
    node: Callable[[], StorageNode | None],
    *,
    formats: Formats,
    wall_clock: Callable[[], float],
    nonce: Callable[[], str],
) -> None:
    """Create the missing tables once the node leads the catalogue, and again after it restarts, until cancelled.

    ``node`` returns this zone's host of the catalogue, or None while that is down. ``nonce`` makes a table's id differ
    from that of an earlier table with the same name.
    """
    # The node on which no table was missing any more. A restart makes a new node object, which is checked again.
    finished_on: StorageNode | None = None
    while True:
        host = node()
        group = host.groups.get(catalogue.GROUP) if host else None
        if host is not None and group is not None and host is not finished_on and group.leads():
            tables = _tables(host)
            wanted = catalogue.missing(config, tables, at=wall_clock(), nonce=nonce()) if tables is not None else ()
            for table in wanted:
                try:
                    if table.replication is not None:
                        # This raises if the disk fails. The next poll tries again.
                        formats.require_newest()
                except StoreError as error:
                    logger.info("table %s waits: %s", table.name, error)
                    continue
                request = WriteItem(catalogue.GROUP, catalogue.item_key(table.name), catalogue.creation(table))
                answer = await group.answer(request, asyncio.get_running_loop().time() + WRITE_SECONDS)
                logger.info("table %s: %s", table.name, answer.kind if isinstance(answer, Refused) else "created")
            if tables is not None and not wanted:
                finished_on = host
        await asyncio.sleep(POLL_SECONDS)


def _tables(node: StorageNode) -> tuple[Table, ...] | None:
    """Return the tables in the catalogue. If it is damaged, start a repair and return None."""
    try:
        return node.tables()
    except CorruptItem as error:
        node.scrub.met(catalogue.GROUP, error)
    except TableDamaged as error:
        node.condemn(str(error))
    return None
