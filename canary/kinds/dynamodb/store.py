"""A table that canaries ask, with what the hosts of a process share of it (shell)."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from canary.client.attempt import Asker
from canary.client.clock import Clock
from canary.client.credentials import FileKey, SdkCredentials, in_environment
from canary.client.signature import Signer
from canary.config import CanaryConfig
from canary.config.tables import Table
from canary.kinds.dynamodb.freshness import Freshness
from canary.kinds.dynamodb.keys import KeyBook
from fivenines_core.io.renewal import Renewed
from fivenines_core.io.secret_file import token_in


@dataclass(frozen=True, slots=True)
class Store:
    """``credentials`` keep the signer's key fresh; None: there is no secret."""

    table: Table
    signer: Signer
    credentials: FileKey | SdkCredentials | None
    keys: KeyBook
    freshness: Freshness


def open_store(table: Table, config: CanaryConfig, askers: Sequence[Asker]) -> Store:
    """``askers``: any of them may look for keys. Raises ValueError or OSError when the key cannot be had."""
    signer, credentials = signer_of(table)
    freshness = Freshness(config.freshness_seconds + config.cadence_seconds)
    return Store(table, signer, credentials, KeyBook(table, config, askers, signer, Clock()), freshness)


def signer_of(table: Table) -> tuple[Signer, FileKey | SdkCredentials | None]:
    """With the configured key, or none yet and where it will come from."""
    key = table.key
    if key.as_sdks_do:
        return Signer("", "", key.region), SdkCredentials(key.profile)
    if not key.is_named and (found := in_environment()):
        signer = Signer(found.access_key_id, found.secret, key.region)
        signer.use(*found)
        return signer, None
    secret = renewed_secret(key.secret_access_key_file, "secret_access_key_file")
    kept = FileKey(key.access_key_id, secret) if key.secret_access_key_file else None
    return Signer(key.access_key_id, secret() or "", key.region), kept


def renewed_secret(path: Path | None, setting: str) -> Renewed[str | None]:
    """What the file holds that ``canary.SETTING`` names, whenever it is asked; None without one."""
    return Renewed(lambda: _read(path, setting), path)


def _read(path: Path | None, setting: str) -> str | None:
    try:
        return token_in(path) if path else None
    except FileNotFoundError as error:
        raise FileNotFoundError(f"canary.{setting}: {path} not found") from error
    except (OSError, ValueError) as error:
        raise OSError(f"canary.{setting}: {error}") from error
