"""A story of scraped servers and balancers without checks, in steps of ten seconds, so that hours are cheap."""

import json
from dataclasses import replace
from typing import NamedTuple

from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import (
    COLLECTOR,
    FeedEntry,
    PartReadings,
    ScrapeState,
    Series,
    ServerState,
    TrafficTimes,
)
from tests.cfa.detectors.checks.story import Story
from tests.cfa.detectors.traffic.story import COUNTED, ROLES
from tests.cfa.world import START

STEP = 10
DOWN, CUT_OFF = "connect_refused", "timeout"


class Serves(NamedTuple):
    """A host's requests a second, which two tenants share, and the shares that get a 500 and a 401."""

    per_second: float
    failed: float = 0.0
    refused: float = 0.0
    parts: tuple[str, ...] = ("acme", "birch")


class ServersStory(Story):
    """Hosts whose name begins with ``lb`` are the clients. Each ``Serves``, or is ``DOWN`` or ``CUT_OFF``."""

    def __init__(self, **sources) -> None:
        super().__init__({"api": sources or {"counters": COUNTED}})

    def _parse(self, services, _sections):
        return parse(json.dumps({"services": services}), "story.yaml")

    def play(self, seconds: int, **hosts: Serves | str) -> ServersStory:
        """Let time pass."""
        for _ in range(0, seconds, STEP):
            self.second += STEP
            self._scrape("servers", {name: host for name, host in hosts.items() if not name.startswith("lb")})
            self._scrape("clients", {name: host for name, host in hosts.items() if name.startswith("lb")})
        return self

    def miss(self, *phases: tuple[int, Serves]) -> ServersStory:
        """Let fivenines be off for some seconds of each phase, and then read them back from Prometheus."""
        missed = []
        for seconds, host in phases:
            for _ in range(0, seconds, STEP):
                self.second += STEP
                missed.append(self._count("", host, Source.SERVER))
        self.restart()
        gap = ((missed[0].at - STEP, START + self.second),)
        times = TrafficTimes(service="api", source="servers", watched=gap, read_back=gap, missed=tuple(missed))
        self._deliver(Source.SERVER, traffic_times=times)
        return self

    def catch_up(self, seconds: int, host: Serves) -> ServersStory:
        """Let the server ``web`` be unreadable, and then give one count for all that time."""
        self.play(seconds - STEP, web=CUT_OFF)
        self.second += STEP
        count = self._count("web", host._replace(per_second=host.per_second * seconds / STEP), Source.SERVER)
        self._deliver(Source.SERVER, by_part=(replace(count, covered_seconds=seconds),))
        return self

    def with_a_week_of(self, per_second: float) -> ServersStory:
        """Let the ledger know a steady week at the servers."""
        past = dict.fromkeys(range(int(START) // 300 * 300 - 8 * 86_400, int(START), 300), 300 * per_second)
        self.traffic.stops.flows["servers"].volume.adopt(past, self.evaluator.at)
        return self

    @property
    def traffic(self):
        """The detector's state."""
        return self.evaluator.traffic.state().services["api"]

    def _scrape(self, source: str, hosts: dict[str, Serves | str]) -> None:
        if not hosts:
            return
        role, counted_by = ROLES[source]
        serving = {name: host for name, host in hosts.items() if isinstance(host, Serves)}
        servers = [
            ServerState(name=name, address=name, problem="" if name in serving else hosts[name]) for name in hosts
        ]
        state = ScrapeState(
            target=f"api/{source}",
            zone="",
            role=role,
            up=bool(serving),
            at=START + self.second,
            servers=tuple(servers),
            refusing_hosts=tuple(name for name in hosts if hosts[name] == DOWN),
        )
        by_part = tuple(self._count(name, host, counted_by) for name, host in serving.items() if host.per_second)
        self._deliver(counted_by, targets=(state,), by_part=by_part)

    def _deliver(self, source: Source, **fields) -> None:
        self._cursor += 1
        sender = {"cursor": self._cursor, "host": COLLECTOR, "zone": "", "source": source}
        self._plan(self.evaluator.step(FeedEntry(received_at=START + self.second, **sender, **fields)))

    def _count(self, name: str, host: Serves, source: Source) -> PartReadings:
        def by_part(share):
            requests = round(share * host.per_second * STEP / len(host.parts))
            return dict.fromkeys(host.parts, requests) if requests else {}

        counts = {Outcome.SUCCESS: by_part(1 - host.failed), Outcome.SERVER_FAULT: by_part(host.failed)}
        refused = by_part(host.refused)
        return PartReadings(
            series=Series(source=source, host=name, zone="", operation=OperationClass.CHECK, resource="api"),
            at=int(START) + self.second,
            counts={outcome: parts for outcome, parts in counts.items() if parts},
            refusals={"HTTP 401": sum(refused.values())} if refused else {},
            refused_successes=refused,
            covered_seconds=STEP,
        )

    def titles(self) -> list[str]:
        """Return the first line of each message, apart from updates and reminders."""
        lines = [" ".join(self.text(sent).splitlines()[0].split()) for sent in self.to()]
        return [line for line in lines if not line.startswith(("UPDATE", "REMINDER"))]

    def headings(self) -> list[str]:
        """Return only their first words."""
        return [title.split()[0] for title in self.titles()]
