"""Requests as a server counts them."""

from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Series


def reading(name: str, start: int, seconds: int = 1, *, good: int = 0, failed: int = 0) -> Reading:
    """Return the requests of a part, such as ``api/acme``, in the seconds from ``start``."""
    series = Series(source=Source.SERVER, host="a", zone="marker-zone", operation=OperationClass.CHECK, resource=name)
    counts = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: failed}
    return Reading(series=series, at=start + seconds - 1, counts=counts, covered_seconds=seconds)
