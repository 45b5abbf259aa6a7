"""Discover a partition key in every partition of a table, so that probes cover all partitions (shell).

Candidate keys are read one by one, and the ``x-partition`` response header shows where each lies. Discovery is repeated
periodically, and when a response contradicts the known mapping.
"""

import asyncio
import logging
import re
from collections.abc import Sequence
from time import monotonic

from canary.client.attempt import AttemptRequest, HttpClient, new_call_id
from canary.client.classify import SUCCESS, classify_response
from canary.client.clock import Clock
from canary.config import CanaryConfig
from canary.config.tables import Table
from canary.dynamodb import requests
from canary.dynamodb.rotation import candidate_key, should_keep_searching
from canary.dynamodb.signature import Signer
from canary.reporting.probe_errors import log_probe_error
from canary.schedule.plan import PartitionKey
from fivenines_core.wire.categories import Connection
from fivenines_core.wire.own_faults import CANARY_FAULT, OWN_FAULTS

logger = logging.getLogger("canary")

RETRY_SECONDS = 0.5
COMPLAIN_SECONDS = 5.0
"""How long discovery may fail before it warns and uses arbitrary keys. The target may be starting with its canaries."""
RELEARN_GAP_SECONDS = 10.0
"""The minimum time between two discoveries."""
INCOMPLETE_GAP_SECONDS = 60.0
SEARCH_GAP_SECONDS = 600.0
"""The wait for the next periodic discovery. ``INCOMPLETE_GAP_SECONDS`` replaces it while a partition has no key."""
_SPLIT_PARTITION = re.compile(r"[0-9]+[ab]+")
"""The name of a partition created by a split (docs/dynamodb/partitions.md), so there are more than configured."""


class KeyDiscovery:
    """Finds and holds the partition keys to probe in one table, for all hosts of the process.

    While the target does not respond, arbitrary keys are used, so that its failures are still probed and reported.
    """

    def __init__(
        self, table: Table, config: CanaryConfig, clients: Sequence[HttpClient], signer: Signer, clock: Clock
    ) -> None:
        self._table = table
        self._config = config
        self._clients = clients
        self._signer = signer
        self._clock = clock
        self._turn = 0
        """It advances after each failed read, so that the next one tries another endpoint, host or address."""
        self._partition_changed = asyncio.Event()
        self._may_have_split = False
        """True once the configured number of partitions may be too low, so that discovery must not stop at it."""
        self._partition_by_key: dict[str, str | None] = {}
        self.problem = "not probed yet"
        """The reason that no keys have been found yet."""
        self.keys: tuple[PartitionKey, ...] = ()
        self.planned = asyncio.Event()
        """Set once there are keys to probe, even arbitrary ones."""
        self.found = asyncio.Event()
        """Set once the target has responded and each discovered partition has a key."""

    def observe_partition(self, pk: str, partition: str | None) -> None:
        """Trigger rediscovery if a response places ``pk`` in a different partition than expected."""
        if partition is not None and self._partition_by_key.get(pk, partition) != partition:
            self._may_have_split = True
            self._partition_changed.set()

    async def run(self) -> None:
        """Discover the keys, and repeat that periodically or when a key turns up in another partition.

        The period is shorter while some partitions have no key.
        """
        while True:
            self._partition_changed.clear()
            self._adopt(await self._discover())
            await asyncio.sleep(RELEARN_GAP_SECONDS)
            has_too_few_keys = self._reports_partitions and len(self.keys) < self._config.partitions
            # With ``_may_have_split``, the search did not rely on the configured number, so it counts as complete.
            is_incomplete = has_too_few_keys and not self._may_have_split
            try:
                async with asyncio.timeout(INCOMPLETE_GAP_SECONDS if is_incomplete else SEARCH_GAP_SECONDS):
                    await self._partition_changed.wait()
            except TimeoutError:
                # After a split, our key may stay in the half that keeps the old name. No response would then reveal the
                # new partition, so search for it.
                self._may_have_split = self._reports_partitions
                logger.debug("%d partitions have a key; looking again", len(self.keys))

    @property
    def _reports_partitions(self) -> bool:
        """True if the target reports the partition of a key."""
        return self.keys[0].partition is not None

    def _adopt(self, keys: tuple[PartitionKey, ...]) -> None:
        if keys != self.keys:
            logger.info("keys for %d partitions of table %s", len(keys), self._table.label)
        self.keys = keys
        self._partition_by_key = {key.pk: key.partition for key in keys}
        self.planned.set()
        self.found.set()

    async def _discover(self) -> tuple[PartitionKey, ...]:
        key_by_partition: dict[str, PartitionKey] = {}
        # ``fruitless`` counts the keys that were tried since the last new partition.
        number = fruitless = 0
        while should_keep_searching(
            len(key_by_partition), fruitless=fruitless, wanted=None if self._may_have_split else self._config.partitions
        ):
            pk = candidate_key(number)
            partition = await self._partition_of(pk)
            if partition is None:
                return self._arbitrary_keys()
            self._may_have_split = self._may_have_split or _SPLIT_PARTITION.fullmatch(partition) is not None
            fruitless = fruitless + 1 if partition in key_by_partition else 0
            key_by_partition.setdefault(partition, PartitionKey(pk, partition))
            number += 1
        return tuple(key_by_partition[partition] for partition in sorted(key_by_partition))

    def _arbitrary_keys(self) -> tuple[PartitionKey, ...]:
        return tuple(PartitionKey(candidate_key(n), None) for n in range(self._config.partitions))

    async def _partition_of(self, pk: str) -> str | None:
        """Return the partition of ``pk``, or None if the target reports none. Retry until an endpoint responds."""
        complained = monotonic()
        while True:
            try:
                problem, headers = await self._read_key(pk)
            except Exception as error:  # noqa: BLE001 -- the probes then start with arbitrary keys
                log_probe_error(self._table.label, error)
                problem, headers = OWN_FAULTS[CANARY_FAULT], {}
            if problem is None:
                return headers.get("x-partition")
            self._turn, self.problem = self._turn + 1, problem
            if monotonic() - complained >= COMPLAIN_SECONDS:
                complained = monotonic()
                logger.warning("no keys found for %s yet: %s", self._table.label, problem)
                if not self.keys:
                    self.keys = self._arbitrary_keys()
                    self.planned.set()
            await asyncio.sleep(RETRY_SECONDS)

    async def _read_key(self, pk: str) -> tuple[str | None, dict[str, str]]:
        """Read an item under ``pk``, which need not exist. Return the problem, if any, and the response's headers."""
        if not self._signer.has_key:
            return OWN_FAULTS["key_missing"], {}
        endpoints = self._table.endpoints
        endpoint = endpoints[self._turn % len(endpoints)]
        client = self._clients[self._turn // len(endpoints) % len(self._clients)]
        get_item = requests.get(self._table.name, (pk, "learn"), strong=False)
        trace = await client.attempt(
            AttemptRequest(
                endpoint=endpoint,
                connection=Connection.POOLED,
                turn=self._turn,
                build=lambda host: requests.request(
                    get_item, host, self._signer, self._clock.wall(), call_id=new_call_id()
                ),
                deadline=monotonic() + self._config.deadline_seconds,
            )
        )
        verdict = trace.verdict or classify_response(trace.status or 0, trace.headers, trace.body)
        if verdict is SUCCESS:
            return None, trace.headers
        return f"{endpoint.name}: {verdict.reason} {verdict.detail or ''}".strip(), trace.headers
