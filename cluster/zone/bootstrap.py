"""The tables that exist from the start are put into the catalogue by whoever leads it (shell)."""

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

LOOK_SECONDS = 0.5
WRITE_SECONDS = 2.0


async def keep_tables(
    config: ClusterConfig,
    node: Callable[[], StorageNode | None],
    *,
    formats: Formats,
    wall_clock: Callable[[], float],
    nonce: Callable[[], str],
) -> None:
    """Whenever the node leads the catalogue, see to it that it holds the configured tables; until cancelled.

    ``nonce`` makes a table's id unlike that of an earlier table of the same name.
    """
    complete: StorageNode | None = None
    while True:
        found = node()
        group = found.groups.get(catalogue.GROUP) if found else None
        if found is not None and group is not None and found is not complete and group.leads():
            tables = _tables(found)
            wanted = catalogue.missing(config, tables, at=wall_clock(), nonce=nonce()) if tables is not None else ()
            for table in wanted:
                try:
                    if table.replication is not None:
                        formats.require("global tables")
                except StoreError as error:
                    logger.info("table %s waits: %s", table.name, error)
                    continue
                request = WriteItem(catalogue.GROUP, catalogue.item_key(table.name), catalogue.creation(table))
                answer = await group.answer(request, asyncio.get_running_loop().time() + WRITE_SECONDS)
                logger.info("table %s: %s", table.name, answer.kind if isinstance(answer, Refused) else "created")
            if tables is not None and not wanted:
                complete = found
        await asyncio.sleep(LOOK_SECONDS)


def _tables(node: StorageNode) -> tuple[Table, ...] | None:
    """The tables in the catalogue; None while it cannot be read, which is then seen to."""
    try:
        return node.tables()
    except CorruptItem as error:
        node.scrub.met(catalogue.GROUP, error)
    except TableDamaged as error:
        node.condemn(str(error))
    return None
