"""Take one scheduled backup and delete the expired ones, as a low-priority child process (shell)."""

import signal
import sys

from fivenines.backup.create import create_backup
from fivenines.backup.layout import ConfigFiles, Layout
from fivenines.backup.manifest import BackupError
from fivenines.backup.naming import expired
from fivenines.backup.schedule import Outcome
from fivenines.backup.storage import UnconfirmedBackup, open_storage
from fivenines.config.backup import BackupConfig


def take_scheduled_backup(settings: BackupConfig, layout: Layout, config_files: ConfigFiles) -> Outcome:
    """Store a backup, and only then delete old ones."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))  # so that the scratch folder is deleted
    try:
        storage = open_storage(settings.to, settings.endpoint_url, settings.region)
        created = create_backup(layout, config_files, storage, scheduled=True)
    except UnconfirmedBackup as error:
        return Outcome(problem=str(error))
    except (BackupError, OSError, ValueError) as error:
        return Outcome(problem=f"no backup to {settings.to}: {error}")
    address = storage.address(created.name)
    try:
        for name in expired(storage.names(), created.name, settings.keep):
            storage.delete(name)
    except OSError as error:
        return Outcome(address, f"{address} was written, but old backups cannot be deleted: {error}")
    if findings := created.verified.findings:
        return Outcome(address, f"{address} was written, but run `fivenines ledger verify`: {findings[0]}")
    return Outcome(address, left_out=tuple(created.verified.manifest.left_out))
