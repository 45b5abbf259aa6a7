"""The current state of one service's checks, as the API and the metrics show it (pure)."""

from typing import Literal, NamedTuple

from fivenines_core.model.page_after import PageAfterReason


class ServiceStatus(NamedTuple):
    """A service's state by its checks alone.

    ``pending`` means down, but not yet for ``page_after_seconds``; ``firing`` that its alert is open. ``unknown`` means
    that no result is recent enough. ``down_seconds`` is the downtime that counts towards the page, and ``since`` the
    start of the failure. An alert stays ``firing`` when its results stop; ``has_recent_result`` is then false.
    """

    state: Literal["healthy", "pending", "firing", "unknown"]
    since: float | None
    down_seconds: float
    last_result_at: float | None
    page_after_seconds: float
    page_after_reason: PageAfterReason
    has_recent_result: bool = True
