"""Write clients' request counts to the ledger as numbered batches (shell).

A batch is identified by the customer, a random id of this process run (``boot``) and a sequence number.
"""

import asyncio
import secrets
import time
from collections.abc import Callable
from functools import partial

from collector.ingest.batch import RejectedError
from collector.ingest.submission import ClientSubmission, LastPoint, ScrapeSubmission
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Reading, ScrapeState, Unobserved


class BatchSubmitter:
    """Numbers each customer's batches, so that the ledger recognises a batch that is submitted again.

    This prevents only the duplicates that a retried write would cause. Data that a customer sends twice must be
    detected earlier. That is possible for metric points, which have timestamps, but not for the SDKs' UDP events.
    """

    def __init__(self, writer: LedgerWriter, name: str, *, clock: Callable[[], float] = time.time) -> None:
        self._writer = writer
        self._clock = clock
        self._boot_id = f"{name}-{secrets.token_hex(6)}"
        self._last_sequence: dict[str, int] = {}
        self._reusable_sequences: dict[str, list[int]] = {}

    async def deliver(
        self,
        customer: str,
        zone: str,
        readings: tuple[Reading, ...],
        unobserved: tuple[Unobserved, ...] = (),
        points: tuple[LastPoint, ...] = (),
    ) -> None:
        """Write one batch durably. The write completes even if the caller is cancelled meanwhile.

        ``readings`` are the counts per second. ``points`` holds the latest value of each cumulative metric from which
        they were computed. Both are committed in one transaction.

        Raises :class:`collector.ledger.writer.BusyError` or :class:`collector.ledger.writer.StorageUnavailableError` if
        nothing was stored.
        """
        await asyncio.shield(self._deliver(customer, zone, readings, unobserved, points))

    async def save_points(self, points: tuple[LastPoint, ...]) -> None:
        """Store metrics' latest values that produced no counts. Raises the same errors as :meth:`deliver`."""
        await self._writer.work(partial(Ledger.store_points, points=points))

    async def report(self, states: tuple[ScrapeState, ...]) -> None:
        """Pass the states of sources on to the alarm engine. Raises the same errors as :meth:`deliver`."""
        await self._writer.submit(ScrapeSubmission(zone="", targets=states))

    async def _deliver(
        self,
        customer: str,
        zone: str,
        readings: tuple[Reading, ...],
        unobserved: tuple[Unobserved, ...],
        points: tuple[LastPoint, ...],
    ) -> None:
        number = self._next_sequence(customer)
        batch = Batch(
            host=customer,
            zone=zone,
            boot=self._boot_id,
            sequence=number,
            sent_at=self._clock(),
            readings=readings,
            unobserved=unobserved,
        )
        try:
            result = await self._writer.submit(ClientSubmission(batch, points) if points else batch)
        except BaseException:
            self._reusable_sequences.setdefault(customer, []).append(number)
            raise
        if isinstance(result, RejectedError):
            raise result

    def _next_sequence(self, customer: str) -> int:
        """Return the sequence number of a batch that failed to be written, or else the next new one."""
        if self._reusable_sequences.get(customer):
            return self._reusable_sequences[customer].pop()
        self._last_sequence[customer] = self._last_sequence.get(customer, 0) + 1
        return self._last_sequence[customer]
