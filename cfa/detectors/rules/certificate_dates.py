"""Remember when each check's certificate expires, for the service's page (pure).

The dates decide nothing, so snapshots leave them out: the canaries repeat them.
"""

import re
from typing import NamedTuple

from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.attributes import CERTIFICATE_EXPIRES_AT, CERTIFICATE_REPEAT_SECONDS
from fivenines_core.wire.series import Reading

LATEST_DATE = 253_402_128_000
"""30 December 9999, which is a valid date in every time zone. Certificates without an expiry name the day after."""


class _Sighting(NamedTuple):
    expires_at: int
    seen_at: float


class CertificateDates:
    """For each check, the expiry that each location last saw at each address, and when."""

    def __init__(self, inventory: Inventory) -> None:
        self._services = inventory.services
        self._seen: dict[str, dict[tuple[str, str | None], _Sighting]] = {}

    def record(self, reading: Reading, now: float) -> None:
        """Keep a reading's dates, and forget those that are no longer repeated. A spool's old ones replace nothing."""
        service = self._services.get(reading.series.resource)
        if not service or not (check := service.checks.get(reading.series.check or "")):
            return
        for result in reading.failures:
            text = (result.attributes or {}).get(CERTIFICATE_EXPIRES_AT, "")
            if re.fullmatch("[0-9]{1,12}", text):
                seen = self._seen.get(check.id, {})
                key, at = (reading.series.zone, result.peer), min(result.at, now)
                if key not in seen or at >= seen[key].seen_at:
                    seen[key] = _Sighting(min(int(text), LATEST_DATE), at)
                kept_seconds = 2 * (CERTIFICATE_REPEAT_SECONDS + check.interval_seconds)
                oldest = max(each.seen_at for each in seen.values()) - kept_seconds
                self._seen[check.id] = {key: each for key, each in seen.items() if each.seen_at >= oldest}

    def expires_at(self, check: str) -> int | None:
        """Return the earliest expiry among a check's certificates, or None if none was reported."""
        return min((date for date, _ in self._seen.get(check, {}).values()), default=None)
