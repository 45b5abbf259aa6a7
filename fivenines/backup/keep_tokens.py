"""Let no token that has been revoked or replaced since a backup work again after its restore (shell)."""

from pathlib import Path

from cfa.state.former_database import NO_STATE, UNRELATED, NotKnown
from collector.gateway.folder import GatewayFolder
from collector.gateway.registry import Registry
from fivenines.backup.kept import Kept, Subject
from fivenines_core.io.secret_file import load_secret


def keep_revoked_locations(former: GatewayFolder, unpacked: GatewayFolder, kept: Kept) -> None:
    """Give the backup the newer entry of each location that was removed or got another token. Raises ``NotKnown``."""
    if not unpacked.registry_file.exists():
        return
    try:
        in_backup = unpacked.read_registry().locations
        present = former.read_registry().locations
    except FileNotFoundError as error:
        raise NotKnown(NO_STATE) from error
    except OSError as error:
        raise NotKnown("the list of locations cannot be read") from error
    revoked = Registry({name: entry for name, entry in present.items() if entry.revoked})
    merged = unpacked.update_registry(lambda registry: registry.merged(revoked)).locations
    kept.revoked_locations = sorted(name for name, entry in in_backup.items() if merged[name] != entry)
    if not in_backup.keys() <= present.keys():  # a registry forgets no name, not even that of a removed location
        raise NotKnown(UNRELATED)


def keep_replaced_secrets(former: Path, unpacked: Path, kept: Kept) -> None:
    """Give the backup each secret that has been replaced in the folder ``former``."""
    for file in sorted(filter(_secret_in, unpacked.glob("*"))):
        present = _secret_in(former / file.name)
        if present is None:
            kept.unknown[Subject.REPLACED_SECRETS] = f"{former / file.name} held no secret"
        elif present != _secret_in(file):
            file.write_text(present)
            kept.replaced_secrets.append(file.name)


def _secret_in(file: Path) -> str | None:
    """Return a file's secret, or None if the file is missing, empty or damaged."""
    try:
        secret = load_secret(file)
    except OSError, ValueError:
        return None
    return secret if secret.isprintable() else None
