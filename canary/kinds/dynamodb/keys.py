"""Finds a partition key in every partition by asking, and looks again when an answer contradicts (shell)."""

import asyncio
import logging
import re
from collections.abc import Sequence
from time import monotonic

from canary.client.attempt import Asker, Request, new_call_id
from canary.client.classify import SUCCESS, answered
from canary.client.clock import Clock
from canary.client.signature import Signer
from canary.config import CanaryConfig
from canary.config.tables import Table
from canary.kinds.dynamodb import requests
from canary.schedule.plan import Key, candidate_key, goes_on
from fivenines_core.wire.observation import Connection
from fivenines_core.wire.own_faults import OWN_FAULTS

logger = logging.getLogger("canary")

RETRY_SECONDS = 0.5
COMPLAIN_SECONDS = 5.0
"""A target that is started together with its canaries has so long before it is called down."""
RELEARN_GAP_SECONDS = 10.0
INCOMPLETE_GAP_SECONDS = 60.0
SEARCH_GAP_SECONDS = 600.0
_CHILD = re.compile(r"[0-9]+[ab]+")
"""The name of a partition that came from a split (docs/dynamodb/partitions.md): the table has more than the configuration says."""


class KeyBook:
    """The keys of a table, for all hosts of the process. While nobody answers, any will do: what fails is to be asked, and told, all the same."""

    def __init__(
        self, table: Table, config: CanaryConfig, askers: Sequence[Asker], signer: Signer, clock: Clock
    ) -> None:
        self._table = table
        self._config = config
        self._askers = askers
        self._signer = signer
        self._clock = clock
        self._turn = 0
        self._contradicted = asyncio.Event()
        self._split = False
        self._known: dict[str, str | None] = {}
        self.problem = "not asked yet"
        """Why there are no keys yet."""
        self.keys: tuple[Key, ...] = ()
        self.planned = asyncio.Event()
        """Set when there are keys to ask for."""
        self.found = asyncio.Event()
        """Set when the target has answered, and each of its partitions that was found has a key."""

    def heard(self, pk: str, partition: str | None) -> None:
        """An answer said where ``pk`` lies."""
        if partition is not None and self._known.get(pk, partition) != partition:
            self._split = True
            self._contradicted.set()

    async def run(self) -> None:
        """Learn, then learn again when contradicted or when partitions are still missing."""
        while True:
            self._contradicted.clear()
            self._adopt(await self._learn())
            await asyncio.sleep(RELEARN_GAP_SECONDS)
            missing = self._named and len(self.keys) < self._config.partitions and not self._split
            try:
                async with asyncio.timeout(INCOMPLETE_GAP_SECONDS if missing else SEARCH_GAP_SECONDS):
                    await self._contradicted.wait()
            except TimeoutError:
                # A split whose halves leave our key under the old name contradicts nothing: it must be looked for.
                self._split = self._named
                logger.debug("%d partitions have a key; looking again", len(self.keys))

    @property
    def _named(self) -> bool:
        """The target says in which partition a key lies."""
        return self.keys[0].partition is not None

    def _adopt(self, keys: tuple[Key, ...]) -> None:
        if keys != self.keys:
            logger.info("keys for %d partitions of table %s", len(keys), self._table.label)
        self.keys = keys
        self._known = {key.pk: key.partition for key in keys}
        self.planned.set()
        self.found.set()

    async def _learn(self) -> tuple[Key, ...]:
        found: dict[str, Key] = {}
        number = fruitless = 0
        while goes_on(len(found), fruitless=fruitless, wanted=None if self._split else self._config.partitions):
            pk = candidate_key(number)
            partition = await self._partition_of(pk)
            if partition is None:
                return self._any_keys()
            self._split = self._split or _CHILD.fullmatch(partition) is not None
            fruitless = fruitless + 1 if partition in found else 0
            found.setdefault(partition, Key(pk, partition))
            number += 1
        return tuple(found[partition] for partition in sorted(found))

    def _any_keys(self) -> tuple[Key, ...]:
        return tuple(Key(candidate_key(n), None) for n in range(self._config.partitions))

    async def _partition_of(self, pk: str) -> str | None:
        """Ask until someone answers, through whatever endpoint works."""
        began = complained = monotonic()
        while True:
            said, headers = await self._ask(pk)
            if said is None:
                return headers.get("x-partition")
            self._turn, self.problem = self._turn + 1, said
            if monotonic() - complained >= COMPLAIN_SECONDS:
                complained = monotonic()
                logger.warning("no keys of %s yet after %.0f s: %s", self._table.label, complained - began, said)
                if not self.keys:
                    self.keys = self._any_keys()
                    self.planned.set()
            await asyncio.sleep(RETRY_SECONDS)

    async def _ask(self, pk: str) -> tuple[str | None, dict[str, str]]:
        if not self._signer.has_key:
            return OWN_FAULTS["key_missing"], {}
        endpoints = self._table.endpoints
        endpoint = endpoints[self._turn % len(endpoints)]
        asker = self._askers[self._turn // len(endpoints) % len(self._askers)]
        asked = requests.get(self._table.name, (pk, "learn"), strong=False)
        trace = await asker.attempt(
            Request(
                endpoint,
                Connection.POOLED,
                self._turn,
                lambda host: requests.request(asked, host, self._signer, self._clock.wall(), call_id=new_call_id()),
                monotonic() + self._config.deadline_seconds,
            )
        )
        verdict = trace.verdict or answered(trace.status or 0, trace.headers, trace.body)
        if verdict is SUCCESS:
            return None, trace.headers
        return f"{endpoint.name}: {verdict.reason} {verdict.detail or ''}".strip(), trace.headers
