"""Commands that set up an installation: its configuration, imports, locations, users and backups."""
