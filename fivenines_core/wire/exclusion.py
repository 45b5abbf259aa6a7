"""The times that an operator has taken out of the ledger's figures, as other components read them (pure)."""

import msgspec


class LedgerExclusion(msgspec.Struct, frozen=True):
    """One entry of the collector's ``GET /v1/exclusions``."""

    id: int
    start: float
    end: float
    where: dict[str, str]
    in_force: bool
