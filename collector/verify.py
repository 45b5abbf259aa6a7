"""Run all integrity checks on one or more ledgers, with their Parquet histories and bulk counters (shell)."""

from collections.abc import Sequence
from pathlib import Path

from collector.audit.ledger import Senders, audit_file, audit_senders
from collector.audit.report import Audit
from collector.bulk.audit import audit_counters
from collector.history.audit import audit_history, audit_index
from collector.history.store import HistoryStore


def verify(ledgers: Sequence[tuple[Path, HistoryStore | None]], histories: Sequence[HistoryStore] = ()) -> Audit:
    """Check each ledger's folder and its Parquet history, and return the findings.

    ``ledgers`` pairs each collector's data folder with its history, or with None if it has none. ``histories`` are
    further histories to check, for which no data folder is available.

    A sender's batches may be spread over several collectors. Pass all their folders, or the batches that went to the
    others are reported as missing. Raises ``FileNotFoundError`` for a folder without a ledger, and
    ``HistoryUnavailable`` for a history that cannot be read.
    """
    audit = Audit()
    senders: Senders = {}
    recorded: dict[str, tuple[HistoryStore, dict[str, str]]] = {}
    indexed = [(folder, store) for folder, store in ledgers if store is not None]
    for folder, store in ledgers:
        file_digests = audit_file(folder, audit, senders)
        audit_counters(folder / "counters", audit, senders)
        if store is not None:
            _, digests = recorded.setdefault(store.address, (store, {}))
            digests |= file_digests
    for store, digests in recorded.values():
        audit_history(store, audit, digests)
    for folder, store in indexed:
        audit_index(folder, store, audit)
    for store in histories:
        if store.address not in recorded:
            audit_history(store, audit)
    audit_senders(senders, audit)
    return audit
