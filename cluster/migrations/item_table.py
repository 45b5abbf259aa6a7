"""Add the indexes that 0.1.0 did not have at first to a node's item table (shell).

The table's schema version stays as it is. A zone may be rolled back, and its release would take an unknown version for
damage, and set the table aside. So a step is due as long as its index is missing.
"""

import logging

import apsw

logger = logging.getLogger("cluster")

STEPS = {
    "negative_numbers": (
        "CREATE INDEX negative_numbers ON items (grp, hash, pk, hex(sk) || 'G') WHERE sk BETWEEN x'00fb' AND x'00fd'"
    ),
    "system_rows": "CREATE INDEX system_rows ON items (grp, sk) WHERE length(pk) = 0",
}
"""The statement of each step, by the name of the index that it builds. Each is a transaction of its own."""


def migrate(db: apsw.Connection) -> None:
    """Build the missing indexes."""
    present = {name for (name,) in db.execute("SELECT name FROM sqlite_master WHERE type = 'index'")}
    for index, statement in STEPS.items():
        if index not in present:
            logger.info("migrating the item table: building the index %s", index)
            db.execute(statement).fetchall()
