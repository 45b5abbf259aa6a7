"""Name backups in a folder or bucket, and choose the newest or the expired ones (pure).

A name holds the ledger's name, which is random. So installations can share a folder, and one that has lost its state
does not delete the backups from before the loss.
"""

import re
from collections.abc import Iterable
from datetime import UTC, datetime

_NAME = re.compile(r"fivenines-(?P<ledger>[0-9a-z]+)-(?P<time>\d{8}T\d{6}Z)(?P<manual>-manual)?\.tar\.gz")


def timestamp(at: float) -> str:
    """Format a time for a file name."""
    return datetime.fromtimestamp(at, UTC).strftime("%Y%m%dT%H%M%SZ")


def backup_name(ledger: str | None, at: float, *, scheduled: bool) -> str:
    """Return the file name for a backup."""
    return f"fivenines-{ledger or 'engine'}-{timestamp(at)}{'' if scheduled else '-manual'}.tar.gz"


def expired(names: Iterable[str], newest: str, keep: int) -> list[str]:
    """Return the scheduled backups of the same ledger to delete, so that ``keep`` remain, among them ``newest``."""
    matches = {name: match for name in (newest, *names) if (match := _NAME.fullmatch(name)) and not match["manual"]}
    ledger = matches.pop(newest)["ledger"]
    # Names of one ledger differ only in their times, so this puts the newest first.
    others = sorted((name for name, match in matches.items() if match["ledger"] == ledger), reverse=True)
    return others[keep - 1 :]


def newest_of_each_ledger(names: Iterable[str]) -> list[str]:
    """Return the newest backup of each ledger, oldest first."""
    matches = sorted(filter(None, map(_NAME.fullmatch, names)), key=lambda match: match["time"])
    newest = {match["ledger"]: match for match in matches}  # a later backup replaces an earlier one
    return [match.string for match in sorted(newest.values(), key=lambda match: match["time"])]
