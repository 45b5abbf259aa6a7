"""Let a command read an alarm engine's file that no engine has migrated yet (shell).

The file may be a backup, or belong to a running engine, so it is left alone and a copy is migrated.
"""

import atexit
import contextlib
import shutil
import sqlite3
import tempfile
from pathlib import Path

import msgspec

from cfa.config import CfaConfig
from cfa.migrations.database.steps import migrate
from cfa.state.database import create_schema
from cfa.state.version import VERSION, version_of
from fivenines_core.io.read_only_database import connect_read_only


def migrated_file(path: Path, config: CfaConfig) -> Path:
    """Return ``path`` if it has today's version, or else a migrated copy that lasts until exit. Raises ``OSError``."""
    try:
        with contextlib.closing(connect_read_only(path)) as original:
            if version_of(original) == VERSION:
                return path
            folder = tempfile.mkdtemp(prefix="fivenines-")  # only its owner can read it
            atexit.register(shutil.rmtree, folder, ignore_errors=True)
            copied = Path(folder) / path.name
            with contextlib.closing(sqlite3.connect(copied, isolation_level=None)) as database:
                original.backup(database)
                create_schema(database)
                migrate(database, config)
    except (sqlite3.Error, msgspec.DecodeError) as error:
        raise OSError(f"cannot read {path}: {error}") from error
    return copied
