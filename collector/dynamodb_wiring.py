"""The only place where the collector imports :mod:`collector.dynamodb` (wiring).

The routes and metrics of bulk counters always exist. The rest of that code is imported at its first use.
"""

# ruff: noqa: PLC0414, PLC0415

from pathlib import Path
from typing import TYPE_CHECKING

from collector.dynamodb.bulk.wiring import BulkCounters as BulkCounters

if TYPE_CHECKING:
    from collector.audit.ledger import Senders
    from collector.audit.report import Audit
    from collector.clients.context import ReceiverContext
    from collector.dynamodb.sdk.csm_listener import CsmListener as CsmListener
    from collector.ledger.ledger import Ledger
    from collector.ledger.writer import LedgerWriter


def build_sdk_listener(context: ReceiverContext, writer: LedgerWriter, ledger: Ledger) -> CsmListener:
    """Return the UDP server for the events of AWS SDKs' client-side monitoring (CSM).

    ``ledger`` says which customers were sending events before the last restart.
    """
    from collector.clients.batch_submitter import BatchSubmitter
    from collector.dynamodb.sdk.csm_listener import CsmListener
    from collector.ingest.downtime import CSM

    return CsmListener(context, BatchSubmitter(writer, CSM, clock=context.clock), ledger.read_last_activity(CSM))


def audit_bulk_counters(data_dir: Path, audit: Audit, senders: Senders) -> None:
    """Check the bulk counters in a collector's folder, if it has any."""
    from collector.dynamodb.bulk.audit import audit_counters

    audit_counters(data_dir / "counters", audit, senders)
