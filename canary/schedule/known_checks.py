"""Remember a host's checks between runs, to decide which of them to probe at once when it starts (shell).

A check that only reads is probed at every start, unless it is unchanged and was healthy a moment ago, as at a reload. A
check that may write is probed only if it is known to be new or changed, so that restarts add no writes.
"""

import hashlib
import logging
from collections.abc import Collection, Sequence
from pathlib import Path

import msgspec

from canary.config.checks import Check

logger = logging.getLogger("canary")

RELOAD_SECONDS = 10.0
"""If a host restarts within this time, it does not probe its unchanged, healthy checks again at the start."""


class _Record(msgspec.Struct, frozen=True):
    """The file's contents. ``healthy`` and the UTC time ``stopped_at`` are set only by an orderly stop."""

    fingerprints: dict[str, str] = {}
    healthy: frozenset[str] = frozenset()
    stopped_at: float = 0.0


def _fingerprint(check: Check) -> str:
    return hashlib.sha256(check.model_dump_json(exclude_defaults=True).encode()).hexdigest()[:16]


class KnownChecks:
    """The checks of one host's previous run, kept in the file ``path``. With None, nothing is remembered."""

    def __init__(self, checks: Sequence[Check], path: Path | None) -> None:
        self._checks = checks
        self._path = path
        self._fingerprints = {check.name: _fingerprint(check) for check in checks}

    def record_start(self, now: float) -> list[str]:
        """Record the checks of this run, and return the names of those to probe at once, new and changed ones first."""
        previous = self._load()
        is_saved = self._save(_Record(self._fingerprints))
        healthy = previous.healthy if 0 <= now - previous.stopped_at <= RELOAD_SECONDS else frozenset()
        changed, unchanged = list[str](), list[str]()
        for check in self._checks:
            if previous.fingerprints.get(check.name) != self._fingerprints[check.name]:
                if is_saved or not check.may_write:
                    changed.append(check.name)
            elif not check.may_write and check.name not in healthy:
                unchanged.append(check.name)
        return changed + unchanged

    def record_stop(self, healthy: Collection[str], now: float) -> None:
        """Record which checks were healthy when the host stopped, at UTC time ``now``."""
        self._save(_Record(self._fingerprints, frozenset(healthy), now))

    def _load(self) -> _Record:
        try:
            return msgspec.json.decode(self._path.read_bytes(), type=_Record) if self._path else _Record()
        except (OSError, ValueError):
            return _Record()

    def _save(self, record: _Record) -> bool:
        if self._path is None or not (self._checks or self._path.exists()):
            return False
        temporary = self._path.with_suffix(".tmp")
        try:
            temporary.write_bytes(msgspec.json.encode(record))
            temporary.replace(self._path)
        except OSError as error:
            logger.warning("cannot record the checks in %s: %s", self._path, error)
            return False
        return True
