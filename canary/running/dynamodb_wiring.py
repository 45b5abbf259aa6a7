"""The only place where the canary imports :mod:`canary.dynamodb` (wiring).

The imports are local, so that a canary without DynamoDB tables loads none of that code.
"""

# ruff: noqa: PLC0415

from typing import TYPE_CHECKING

from canary.config.tables import Table

if TYPE_CHECKING:
    from canary.dynamodb.zone_tables import ZoneTables as ZoneTables  # noqa: PLC0414 -- for others' annotations


def zone_tables_class() -> type[ZoneTables]:
    """Return the class that probes the tables from one zone."""
    from canary.dynamodb.zone_tables import ZoneTables

    return ZoneTables


def load_access_key(table: Table) -> None:
    """Load the key that signs a table's probes. Raises ``OSError`` or ``ValueError`` if it cannot be used."""
    from canary.dynamodb.store import signer_of

    signer_of(table)
