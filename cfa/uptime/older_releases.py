"""Convert what older releases have recorded into today's shapes (pure)."""

from cfa.uptime.record import WatchedTime
from fivenines_core.model.inventory import Inventory

LAST_VERSION_WITHOUT_LOG_FILES = 16
"""The snapshots up to this version need :func:`note_log_files`."""


def note_log_files(watched: WatchedTime, inventory: Inventory) -> None:
    """Complete a record of releases up to 0.5.0, which does not say whether a log was read from files or pushed."""
    for name, at in watched.logged_until.items():
        service = inventory.services.get(inventory.renames.name(name))
        if service and service.has_log_files:
            watched.followed_until[name] = at
