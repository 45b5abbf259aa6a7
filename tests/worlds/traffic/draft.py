"""A world with traffic while its plot is being written."""

from dataclasses import replace
from random import Random

from tests.worlds.traffic.model import (
    CLIENTS,
    PARTS,
    RARE_PART,
    SERVERS,
    WHOLE,
    Traffic,
)
from tests.worlds.world import EPOCH, KINDS, Destination, Event, Service, Team, World

MAIN, NEIGHBOUR = "oak", "elm"
BOTH = (SERVERS, CLIENTS)


class Draft:
    """A world in the making. Its plot begins at ``start``, and a failure of ``long`` seconds has time to page."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.random = Random(f"traffic {seed}")
        self.scrape_every = self.pick(2, 2, 5, 5, 10, 15, 30, 60)
        self.locations = 1
        self.services = {MAIN: self.new_service(MAIN, "red", "192.0.2.1")}
        self.events: list[Event] = []
        self.narrow_routes: list[Destination] = []
        self.has_return = False
        traffic = self.main.traffic
        self.delay = self.scrape_every + traffic.prometheus_every + traffic.prometheus_delay
        self.start = 2 * self.delay + self.random.randint(20, 50)
        self.long = self.delay + (self.main.page_after or 0) + self.random.randint(80, 140)

    @property
    def main(self) -> Service:
        """The service that the plot is about."""
        return self.services[MAIN]

    @property
    def end(self) -> int:
        """The end of the last event so far."""
        return int(max((each.end for each in self.events), default=self.start + self.long))

    def pick(self, *choices):
        """Return one of the choices."""
        return self.random.choice(choices)

    def chance(self, probability: float) -> bool:
        """Return True with this probability."""
        return self.random.random() < probability

    def new_service(self, name: str, team: str, address: str) -> Service:
        """Return a service with some kind of traffic."""
        traffic = Traffic(
            rate=self.pick(5, 20, 100, 100, 1000),
            sources=self.pick((SERVERS,), (CLIENTS,), BOTH, BOTH),
            servers=self.pick(1, 1, 3),
            clients=self.pick(1, 1, 1, 3),
            label=self.pick("", "tenant", "route"),
        )
        if name == MAIN and self.scrape_every <= 10 and self.chance(0.3):
            every, delay = self.pick((15, 0), (15, 10), (15, 30), (30, 5), (60, 0))
            traffic = replace(traffic, prometheus_every=every, prometheus_delay=delay)
        page_after = self.pick(3, 3, 3, 60)
        return Service(name, team, address, page_after=page_after, has_checks=self.chance(0.6), traffic=traffic)

    def change(self, name: str = MAIN, **fields) -> None:
        """Change a service."""
        self.services[name] = replace(self.services[name], **fields)

    def change_traffic(self, **fields) -> None:
        """Change the main service's traffic."""
        self.change(traffic=replace(self.main.traffic, **fields))

    def divide(self) -> None:
        """Give the main service parts, each with enough requests to be judged."""
        self.change_traffic(label=self.pick("tenant", "route"), rate=max(100, self.main.traffic.rate))

    def add(self, at: int, kind: str, subject: str = MAIN, seconds: int = 0, **fields) -> None:
        """Add an event."""
        self.events.append(Event(at, kind, subject, seconds, **fields))

    def fail(self, at: int, seconds: int, share: float, name: str = MAIN, **fields) -> None:
        """Let requests fail. Unless ``fields`` say otherwise, all who count them see it."""
        fields.setdefault("sources", self.services[name].traffic.sources)
        self.add(at, "requests_fail", name, seconds, share=share, **fields)

    def go_down(self, at: int, seconds: int, name: str = MAIN, **fields) -> None:
        """Let all requests and probes fail."""
        self.fail(at, seconds, 1.0, name, **fields)
        if self.services[name].has_checks:
            self.add(at, "error", name, seconds)

    def scrape_often(self) -> None:
        """Let counts come soon, which keeps a plot of several steps short."""
        self.scrape_every = self.pick(5, 10, 10)
        self.change(page_after=3)
        self.change_traffic(prometheus_every=0, prometheus_delay=0)
        self.delay = self.scrape_every
        self.start = self.random.randint(40, 60)
        self.long = self.random.randint(90, 110)

    def put_behind_balancer(self) -> None:
        """Let the servers count by tenant, and a balancer in front of them without."""
        self.divide()
        self.change_traffic(sources=BOTH, clients=1, has_balancer=True)

    def add_background(self, seconds: int) -> None:
        """Add what real sites have: scattered errors, small bursts, and a rarely used part that always fails.

        None of it is enough for a page. That takes less in a quiet service, in a long world, and beside a mild fault.
        """
        traffic = self.main.traffic
        share = self.pick(0.00005, 0.0005, 0.001, 0.002)
        has_mild_fault = any(each.kind == "requests_fail" and each.share < 0.005 for each in self.events)
        if traffic.rate < 20 or seconds > 900 or has_mild_fault:
            share = min(share, 0.0005)
        self.add(0, "background", seconds=seconds, share=share, sources=traffic.sources)
        for _ in range(self.pick(0, 1, 2)):
            at, part = self.random.randrange(seconds), self.pick(WHOLE, *PARTS)
            self.add(at, "background", seconds=self.pick(1, 2), share=0.08, part=part, sources=traffic.sources)
        if traffic.rate >= 20 and not traffic.rare_every and self.chance(0.5):
            self.change_traffic(rare_every=seconds // 9)  # with no usual share yet, its tenth failure might page
            self.add(0, "background", seconds=seconds, share=1.0, part=RARE_PART, sources=traffic.sources)

    def world(self, seconds: int) -> World:
        """Return the finished world, in which each team has a chat and another destination."""
        teams = sorted({each.team for each in self.services.values()})
        destinations = [Destination(f"{team}-chat", "webhook", team) for team in teams]
        destinations += [Destination(f"{team}-other", self.pick(*KINDS[1:]), team) for team in teams]
        return World(
            tuple(self.services.values()),
            (*destinations, *self.narrow_routes),
            tuple(sorted(self.events)),
            seconds,
            self.locations,
            seed=self.seed,
            teams=tuple(map(Team, teams)),
            epoch=EPOCH + self.random.randrange(300),
            scrape_every=self.scrape_every,
        )
