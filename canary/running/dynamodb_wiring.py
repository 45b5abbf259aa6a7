"""The only place where the canary imports :mod:`canary.dynamodb` (wiring).

The imports are lazy, so that a canary without DynamoDB tables loads none of that code.
"""

from canary.config.tables import Table
lazy from canary.dynamodb.store import signer_of
lazy from canary.dynamodb.zone_tables import ZoneTables as ZoneTables  # noqa: PLC0414 -- for others' annotations


def zone_tables_class() -> type[ZoneTables]:
    """Return the class that probes the tables from one zone."""
    return ZoneTables


def load_access_key(table: Table) -> None:
    """Load the key that signs a table's probes. Raises ``OSError`` or ``ValueError`` if it cannot be used."""
    signer_of(table)
