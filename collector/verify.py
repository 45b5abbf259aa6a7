"""Run all integrity checks on one or more ledgers, with their Parquet histories and bulk counters (shell)."""

from collections.abc import Sequence
from pathlib import Path

from collector.audit.ledger import Senders, audit_file, audit_senders
from collector.audit.report import Audit
from collector.dynamodb_wiring import audit_bulk_counters
from collector.history.audit import audit_history, audit_index
from collector.history.storage import HistoryStorage


def verify(ledgers: Sequence[tuple[Path, HistoryStorage | None]], histories: Sequence[HistoryStorage] = ()) -> Audit:
    """Check each ledger's folder and its Parquet history, and return the findings.

    ``ledgers`` pairs each collector's data folder with its history, or with None if it has none. ``histories`` are
    further histories to check, for which no data folder is available.

    A sender's batches may be spread over several collectors. Pass all their folders, or the batches that went to the
    others are reported as missing. Raises ``FileNotFoundError`` for a folder without a ledger, and
    ``HistoryUnavailable`` for a history that cannot be read.
    """
    audit = Audit()
    senders: Senders = {}
    # Several ledgers may share a history. So it is checked once, by its address, against the digests from all of them.
    recorded: dict[str, tuple[HistoryStorage, dict[str, str]]] = {}
    indexed = [(folder, storage) for folder, storage in ledgers if storage is not None]
    for folder, storage in ledgers:
        file_digests = audit_file(folder, audit, senders)
        audit_bulk_counters(folder, audit, senders)
        if storage is not None:
            _, digests = recorded.setdefault(storage.address, (storage, {}))
            digests |= file_digests
    for storage, digests in recorded.values():
        audit_history(storage, audit, digests)
    for folder, storage in indexed:
        audit_index(folder, storage, audit)
    for storage in histories:
        if storage.address not in recorded:
            audit_history(storage, audit)
    audit_senders(senders, audit)
    return audit
