"""Read the bulk counters' checkpoints of earlier releases (pure). The next checkpoint replaces such a one."""

from cfa.migrations.readers.incidents import Stored, upgrade_incidents_in


def upgrade_manifest(manifest: Stored) -> None:
    """Convert a manifest of version 1 to 3 in place. Their other files have today's format."""
    upgrade_incidents_in(manifest["incidents"], has_entry_ids=False)
