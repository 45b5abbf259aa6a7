"""Remember a host's checks between runs, to tell which of them are new or changed when it starts (shell)."""

import hashlib
import logging
from collections.abc import Sequence
from pathlib import Path

import msgspec

from canary.config.checks import Check
from fivenines_core.io.durable_files import replacing

logger = logging.getLogger("canary")


class _Record(msgspec.Struct, frozen=True):
    fingerprints: dict[str, str] = {}


def record_checks(checks: Sequence[Check], path: Path | None) -> list[str]:
    """Record the checks of this run in a file, and return the names of those that the previous run did not have.

    If nothing can be recorded, a check that may write is never new, so that restarts add no writes.
    """
    previous = _load(path).fingerprints
    current = {check.name: _fingerprint(check) for check in checks}
    is_saved = False
    if path is not None and (checks or path.exists()):  # a host that has never had checks needs no file
        is_saved = _save(_Record(current), path)
    changed = (check for check in checks if previous.get(check.name) != current[check.name])
    return [check.name for check in changed if is_saved or not check.may_write]


def _fingerprint(check: Check) -> str:
    return hashlib.sha256(check.model_dump_json(exclude_defaults=True).encode()).hexdigest()[:16]


def _load(path: Path | None) -> _Record:
    try:
        return msgspec.json.decode(path.read_bytes(), type=_Record) if path else _Record()
    except OSError, ValueError:
        return _Record()


def _save(record: _Record, path: Path) -> bool:
    try:
        with replacing(path, mode=0o600, durable=False) as file:
            file.write(msgspec.json.encode(record))
    except OSError as error:
        logger.warning("cannot record the checks in %s: %s", path, error)
        return False
    return True
