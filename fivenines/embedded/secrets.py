"""Generate and read the secrets of a local deployment: API tokens and the demo store's access key (shell).

Each secret is random, is created once, and is kept in a file that only its owner can read.
"""

import os
import secrets
from pathlib import Path

from fivenines.embedded.wiring import secrets_dir
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.io.secret_file import read_token

NAMES = ("admin_token", "transport_token", "collector_token", "operator_token", "read_token", "store_key")


def ensure(state_dir: Path) -> None:
    """Generate each secret that does not exist yet."""
    folder = secrets_dir(state_dir)
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    for name in NAMES:
        path = folder / name
        if not path.exists():
            replace_durably(path, [secrets.token_hex(20).encode()], 0o600)


def share(state_dir: Path, other: Path) -> None:
    """Link another region's state directory to these secrets, so that one key and token work in all regions."""
    ensure(state_dir)
    other.mkdir(parents=True, exist_ok=True, mode=0o700)
    if not secrets_dir(other).exists():
        secrets_dir(other).symlink_to(os.path.relpath(secrets_dir(state_dir).resolve(), other.resolve()))


def read(path: Path | None) -> str | None:
    """Return the secret in ``path``, or None if no path is configured."""
    return read_token(path) if path else None
