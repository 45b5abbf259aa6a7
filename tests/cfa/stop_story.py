"""A story of requests that stop, with a ledger, the main status page and a tenant's."""

from cfa.api.public.summary import page_content
from tests.cfa.detectors.traffic.stop_story import API, StopStory
from tests.cfa.status_story import CountedStory


class ShownStop(StopStory, CountedStory):
    """``settings`` are those of its service. The ``silent`` sources can be read, but count nothing."""

    silent = ()

    def __init__(self, *, days=8, **settings):
        super().__init__({"api": API | settings}, days=days, status_pages={"acme": {"services": ["api/acme"]}})

    def _sample(self, stream, source):
        if stream.source in self.silent:
            del self._uncounted[stream]
        return super()._sample(stream, source)

    def contents(self):
        """Return the content of both status pages."""
        situation = self.situation()
        main, tenant = (page_content(page, situation, {}) for page in self.config.cfa.status_pages)
        return main, tenant

    def public_states(self):
        """Return the states that the status pages show."""
        return {content.summary.state for content in self.contents()}
