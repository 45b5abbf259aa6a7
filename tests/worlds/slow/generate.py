"""Make a world with slow requests from a seed. Consecutive seeds take the plots in turn."""

from dataclasses import replace

from tests.worlds.traffic.draft import BOTH, MAIN, Draft
from tests.worlds.traffic.model import CLIENTS, SERVERS, Traffic
from tests.worlds.world import Service, World

AFTERMATH_SECONDS = 330
"""The time for the last all-clear, unless it is that of a return."""


class SlowDraft(Draft):
    """One service with a latency objective. Checks make a world take longer, so most have none."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.scrape_every = self.pick(10, 15, 30, 60)
        traffic = Traffic(
            rate=self.pick(1, 5, 100),
            sources=self.pick((SERVERS,), (SERVERS,), (CLIENTS,), BOTH),
            servers=self.pick(1, 1, 3),
            label=self.pick("", "", "tenant", "route"),
            slow_objective=self.pick(0.95, 0.99, 0.999),
        )
        self.services = {MAIN: Service(MAIN, every=15, has_checks=self.chance(0.3), remind=None, traffic=traffic)}
        self.start = 2 * self.scrape_every + self.random.randint(20, 50)

    def crawl(self, at: int, seconds: int, share: float = 1.0) -> int:
        """Let a share of the requests be slow, and return the end of that."""
        self.add(at, "requests_slow", seconds=seconds, share=share)
        return at + seconds

    def hang(self) -> int:
        """Let requests be slow for long enough to page, and return the end of that."""
        share = self.pick(1.0, 1.0, 0.8)
        return self.crawl(self.start, (320 if share == 1 else 500) + 3 * self.scrape_every, share)

    def outage(self, at: int) -> int:
        """Let all requests fail for long enough to page, and return the end of that."""
        seconds = 3 * self.scrape_every + self.random.randint(100, 200)
        self.go_down(at, seconds)
        return at + seconds


def a_slowdown(draft: SlowDraft) -> None:
    draft.hang()


def harmless_slowness(draft: SlowDraft) -> None:
    end = draft.crawl(draft.start, draft.random.randint(5, 150))
    draft.crawl(end, 300, draft.pick(0.02, 0.1))


def a_slowdown_that_eases(draft: SlowDraft) -> None:
    end = draft.hang()
    if draft.main.traffic.servers > 1:  # two of three, with a share that no rule pages for
        draft.add(end, "requests_slow", seconds=500, host="server1", share=1.0)
        draft.add(end, "requests_slow", seconds=500, host="server2", share=0.35)
    else:
        draft.crawl(end, 500, 0.45)


def a_hang_that_fails(draft: SlowDraft) -> None:
    draft.outage(draft.hang())


def a_hang_that_fails_and_crawls_again(draft: SlowDraft) -> None:
    draft.crawl(draft.outage(draft.hang()), 300)


def an_outage_under_a_ticket(draft: SlowDraft) -> None:
    end = draft.outage(draft.start + 300)
    draft.crawl(draft.start, end + 200 - draft.start, 0.2)


def a_slowdown_after_an_outage(draft: SlowDraft) -> None:
    draft.crawl(draft.outage(draft.start), 400 + 3 * draft.scrape_every)


def a_slowdown_that_returns(draft: SlowDraft) -> None:
    draft.crawl(draft.hang() + 450, 500 + 3 * draft.scrape_every)


def a_slowdown_whose_counters_vanish(draft: SlowDraft) -> None:
    end = draft.hang()
    draft.crawl(end, 400)
    draft.add(end, "unreadable", seconds=300, sources=draft.main.traffic.sources)


PLOTS = (
    a_slowdown,
    harmless_slowness,
    a_slowdown_that_eases,
    a_hang_that_fails,
    a_hang_that_fails_and_crawls_again,
    an_outage_under_a_ticket,
    a_slowdown_after_an_outage,
    a_slowdown_that_returns,
    a_slowdown_whose_counters_vanish,
)


def slow_world(seed: int) -> World:
    """Return a seed's world."""
    draft = SlowDraft(seed)
    plot = PLOTS[seed % len(PLOTS)]
    plot(draft)
    end = draft.end
    if draft.chance(0.4):
        draft.add(draft.random.randrange(draft.start, end), draft.pick("kill", "restart"), "", draft.pick(1, 10))
    if draft.chance(0.3):
        draft.add(draft.random.randrange(draft.start, end), "acknowledge")
    return replace(draft.world(end + AFTERMATH_SECONDS + 2 * draft.scrape_every), script=plot.__name__)
