"""Limit the counts and incidents that a report is made from to some services (shell)."""

from collections.abc import Collection, Iterable
from copy import replace

import numpy as np

from cfa.reports.model.incidents import ReportedIncident
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.ledgers import LedgerSource
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.resources import owner_of, service_of_key
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.totals import Totals, merge_totals, sum_rows


class SelectedLedger:
    """A ledger that holds only the counts of ``services``."""

    def __init__(self, ledger: LedgerSource, inventory: Inventory, services: Collection[str]) -> None:
        self._ledger = ledger
        self._services = set(services)
        self._store = ServiceCatalogue(inventory.services).store
        self._checks = {
            check for name in self._services & inventory.services.keys() for check in inventory.services[name].checks
        }

    def select(self, totals: Totals) -> Totals:
        """Return the services' rows, without the keys of any other."""
        owners = (service_of_key(key) or self._store for key in totals.keys)
        is_selected_key = np.array([owner in self._services for owner in owners], dtype=np.bool_)
        own = totals.take(is_selected_key[totals.key])
        # Each row refers to its key by a position in ``keys``. The unused keys are dropped, and the rows renumbered.
        numbers, key = np.unique(own.key, return_inverse=True)
        return replace(own, keys=tuple(totals.keys[number] for number in numbers), key=key)

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the services' sums. Those by cell name no service, so they are made from those by check."""
        if not self._services:
            return sum_rows(kind, ())
        own = self.select(await self._ledger.totals("checks" if kind == "cells" else kind, start, end, parts))
        if kind != "cells":
            return own
        self._checks.update(key.check for key in own.keys if key.check)
        # Without the ``resource``, which names the service, a key is that of a cell. Rows with equal keys are added up.
        cell_keys = tuple(replace(key, resource=None) for key in own.keys)
        return merge_totals([replace(own, kind=kind, keys=cell_keys)])

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the missed probes of the services' checks, and of any other checks that their counts have named."""
        return [row for row in await self._ledger.unobserved(start, end) if row.check in self._checks]

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return all exclusions."""
        return await self._ledger.excluded_times()


def select_incidents(incidents: Iterable[ReportedIncident], services: Collection[str]) -> list[ReportedIncident]:
    """Return the incidents of these services, each with only their outages."""
    return [
        replace(incident, outages=own, tables=tuple(name for name in incident.tables if owner_of(name) in services))
        for incident in incidents
        if (own := tuple(outage for outage in incident.outages if outage.service in services))
    ]
