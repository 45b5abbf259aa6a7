"""A scripted world while it is being written."""

from dataclasses import replace

from tests.worlds.traffic.draft import BOTH, MAIN, Draft
from tests.worlds.traffic.model import CLIENTS, SERVERS, Traffic
from tests.worlds.traffic.truth import MIN_WAIT, TICK
from tests.worlds.world import UNOWNED, Destination, Expected, Service, World

CHAT = "red-chat"
HOUR, DAY = 3600, 86_400
HEALTHY_SECONDS = 20


class Script(Draft):
    """At first, one service without checks has 200 requests a second, which are counted by tenant."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.scrape_every = self.pick(5, 10)
        traffic = Traffic(rate=200, sources=self.pick((SERVERS,), (CLIENTS,), BOTH), label="tenant")
        self.services = {MAIN: Service(MAIN, has_checks=False, remind=None, traffic=traffic)}
        self.expected: list[Expected] = []

    @property
    def lag(self) -> float:
        """The time that a request may take to be counted and judged, and a message to be sent."""
        return self.scrape_every + 2 * TICK + 2

    def use_balancer(self) -> None:
        """Count at the servers, and at a balancer that knows no tenants."""
        self.change_traffic(sources=BOTH, has_balancer=True)

    def route(self, part: str) -> None:
        """Give a tenant a chat of its own, such as ``for-acme``."""
        self.narrow_routes.append(Destination(f"for-{part}", team=None, service=MAIN, part=part))

    def expect(self, heading: str, since: float, until: float, to: str = CHAT, **fields) -> None:
        """Demand a message that falls due between two times. Counts blur these by a sample."""
        self.expected.append(Expected(to, heading, since - self.scrape_every, until + self.lag, **fields))

    def pages(self, failing_since: float, wait: float = MIN_WAIT, **fields) -> None:
        """Demand a page once a failure has lasted."""
        self.expect("PAGE", failing_since + wait, failing_since + wait, **fields)

    def clears(self, recovered_at: float, **fields) -> None:
        """Demand the all-clear for a recovery."""
        due = recovered_at + max(HEALTHY_SECONDS, 2 * self.scrape_every)
        self.expect("RESOLVED .*back after", due, due + self.scrape_every, **fields)

    def may_open_ticket(self) -> None:
        """Accept one ticket for standing errors, in a script that is about something else."""
        self.expect("TICKET", 120, self.end + 60, says="standing errors", is_optional=True)

    def finish(self, name: str) -> World:
        """Return the world, which lasts until everything has happened and is due."""
        seconds = max([self.end + self.lag + TICK, *(each.until for each in self.expected)])
        world = replace(self.world(int(seconds) + 1), script=name, expected=tuple(self.expected))
        if self.main.team == UNOWNED:  # the chat gets what matches no route
            chat = Destination(CHAT, team=None, takes_unrouted=True)
            return replace(world, teams=(), destinations=(chat, *self.narrow_routes))
        return world
