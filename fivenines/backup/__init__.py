"""Back up and restore an installation's state and configuration (docs/reference/backup.md)."""
