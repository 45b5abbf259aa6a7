"""Follow whether the collector's feed can be read, and log when that changes (shell)."""

import logging

from cfa.feeds.port import FeedUnavailable
from fivenines_core.wire.api_monitoring import FeedState

logger = logging.getLogger("cfa.engine")


class FeedStatus:
    """The result of the latest read of the feed, the collector's ordered stream of results."""

    def __init__(self) -> None:
        self.error: str | None = None
        self.failures = 0
        """The number of reads in a row that have failed."""
        self._since: float | None = None
        """When the current run of successful reads, or of failed reads, began."""

    @property
    def is_known(self) -> bool:
        """True once a read has ended, whether or not it succeeded."""
        return self._since is not None

    def record_failure(self, error: FeedUnavailable, at: float) -> None:
        """Record a read that has failed."""
        if self.failures == 0:
            logger.warning("cannot read results from the collector: %s", error)
            self._since = at
        self.failures += 1
        self.error = str(error)

    def record_success(self, at: float) -> None:
        """Record a read that has succeeded."""
        if self.failures:
            logger.info("reading results from the collector again")
        if self.failures or not self.is_known:
            self._since = at
        self.failures = 0
        self.error = None

    def state(self, url: str) -> FeedState:
        """Return the status of the collector at ``url``, as the API shows it."""
        error = self.error if self.is_known else "not contacted yet"
        return FeedState(url=url, ok=error is None, since=self._since, error=error)
