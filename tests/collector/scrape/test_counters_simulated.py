"""Simulated server histories: nothing is counted twice, and only unobservable counts are lost."""

from dataclasses import dataclass, field

import pytest
from hypothesis import given
from hypothesis import strategies as st

from collector.scrape import deltas
from collector.scrape.exposition import ScrapedPage

NAMES = ("a", "b", "c", "d")


@dataclass
class Server:
    """Counts requests of four tables, restarts, and recreates tables. With ``has_start_time``, its page shows the start time."""

    has_start_time: bool
    starts: int = 1
    counts: dict[str, int] = field(default_factory=dict)
    before: ScrapedPage | None = None
    happened: int = 0
    counted: int = 0
    seen: dict[str, int] = field(default_factory=dict)
    expected: int = 0

    def request(self, name: str, times: int) -> None:
        """Requests of a table."""
        self.counts[name] = self.counts.get(name, 0) + times
        self.happened += times

    def restart(self) -> None:
        """Reset the counters to zero."""
        self.starts += 1
        self.counts, self.seen = {}, {}

    def recreate(self, name: str) -> None:
        """Delete and create a table, which resets only its counter."""
        self.counts.pop(name, None)
        self.seen.pop(name, None)

    def scrape(self) -> None:
        """Look, and count what grew."""
        identity = (f"process_start_time_seconds {self.starts}",) if self.has_start_time else ()
        page = ScrapedPage(identity, {name: float(value) for name, value in self.counts.items()})
        first = self.before is None
        self.counted += sum(deltas.increases(self.before, page).values())
        if first:
            self.happened = 0  # what was before we looked is nobody's business
        else:
            self.expected += sum(value - self.seen.get(name, 0) for name, value in self.counts.items())
        self.before, self.seen = page, dict(self.counts)


requests = st.tuples(st.just("request"), st.sampled_from(NAMES), st.integers(1, 50))
scrapes = st.just(("scrape",))
restarts = st.just(("restart",))
recreations = st.tuples(st.just("recreate"), st.sampled_from(NAMES))


def play(server: Server, steps: list[tuple[object, ...]]) -> Server:
    """Let it happen; the last look is at the end."""
    for name, *arguments in steps:
        getattr(server, str(name))(*arguments)
    server.scrape()
    return server


@pytest.mark.slow
@given(st.lists(st.one_of(requests, requests, scrapes, restarts)))
def test_across_restarts_everything_scraped_is_counted_once(steps: list[tuple[object, ...]]) -> None:
    """Only what happened between the last scrape and the restart is lost."""
    server = play(Server(has_start_time=True), steps)
    assert server.counted == server.expected <= server.happened


@pytest.mark.slow
@given(st.lists(st.one_of(requests, requests, scrapes)))
def test_without_restarts_nothing_is_lost(steps: list[tuple[object, ...]]) -> None:
    """Missed scrapes change nothing: the next one that comes brings it all."""
    server = play(Server(has_start_time=False), steps)
    assert server.counted == server.happened


@pytest.mark.slow
@given(st.lists(st.one_of(requests, requests, scrapes, restarts, recreations)))
def test_recreated_tables_never_count_their_history_again(steps: list[tuple[object, ...]]) -> None:
    """This holds if the page has a start time.

    A counter that has passed its old value is undercounted, never overcounted.
    """
    server = play(Server(has_start_time=True), steps)
    assert server.counted <= server.happened


@pytest.mark.slow
@given(st.lists(st.one_of(requests, requests, scrapes, restarts)))
def test_a_page_without_start_time_never_counts_twice_over_restarts(steps: list[tuple[object, ...]]) -> None:
    """A restart that the values do not show costs a part of the growth."""
    server = play(Server(has_start_time=False), steps)
    assert server.counted <= server.happened
