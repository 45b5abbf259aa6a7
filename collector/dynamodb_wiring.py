"""The only place where the collector imports :mod:`collector.dynamodb` (wiring).

The routes and metrics of bulk counters always exist. The rest of that code is imported at its first use.
"""

# ruff: noqa: PLC0414

from pathlib import Path

from collector.dynamodb.bulk.wiring import BulkCounters as BulkCounters
lazy from collector.audit.ledger import Senders
lazy from collector.audit.report import Audit
lazy from collector.clients.batch_submitter import BatchSubmitter
lazy from collector.clients.context import ReceiverContext
lazy from collector.dynamodb.bulk.audit import audit_counters
lazy from collector.dynamodb.sdk.csm_listener import CsmListener
lazy from collector.ingest.downtime import CSM
lazy from collector.ledger.ledger import Ledger
lazy from collector.ledger.writer import LedgerWriter


def build_sdk_listener(context: ReceiverContext, writer: LedgerWriter, ledger: Ledger) -> CsmListener:
    """Return the UDP server for the events of AWS SDKs' client-side monitoring (CSM).

    ``ledger`` says which customers were sending events before the last restart.
    """
    return CsmListener(context, BatchSubmitter(writer, CSM, clock=context.clock), ledger.read_last_activity(CSM))


def audit_bulk_counters(data_dir: Path, audit: Audit, senders: Senders) -> None:
    """Check the bulk counters in a collector's folder, if it has any."""
    audit_counters(data_dir / "counters", audit, senders)
