"""A story in which servers and clients count real requests too."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, ScrapeState, Series
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START

COUNTED = {"scrape": "10.0.0.1:9090", "total": "requests_total", "bad": 'code="500"', "part": "tenant"}
ALL_THREE = {"counters": COUNTED, "clients": COUNTED | {"scrape": "10.0.0.2:9090"}}
PER_SECOND = {"acme": 60, "birch": 39, "elm": 1}
ROLES = {"servers": ("server", Source.SERVER), "clients": ("client", Source.CUSTOMER)}


@dataclass(frozen=True)
class Stream:
    """The requests of one part, as one host of one source counts them. The host's name is its zone too."""

    service: str
    source: str
    part: str
    host: str


Fault = Callable[[Stream], float]
"""The share of a stream's requests that fail."""


def failing(share: float, **where: str) -> Fault:
    """Return the fault that a share fails in the streams that have these fields."""
    return lambda stream: share if all(getattr(stream, key) == value for key, value in where.items()) else 0.0


class TrafficStory(Story):
    """Each configured source is sampled ``every`` so many seconds, and its counts arrive ``delay`` seconds later."""

    def __init__(self, services=None, *, every=2, delay=0, **sections) -> None:
        super().__init__(services or {"api": ALL_THREE}, **sections)
        self.every = dict.fromkeys(ROLES, every)
        self.delay = delay
        self.per_second = dict(PER_SECOND)
        self.is_counted: Callable[[Stream], bool] = lambda _: True
        """Says which requests a source counts at all."""
        self.further_delay = dict.fromkeys(ROLES, 0)
        self.hosts = {"az1": 0.5, "az2": 0.5}
        self.unreadable: set[str] = set()
        self.instances = None
        self.refused: Fault = lambda _: 0.0
        """The share of the other requests that get a 404."""
        self._uncounted = defaultdict(lambda: defaultdict(float))
        self._under_way = defaultdict(list)

    def play(self, seconds: int, fault: Fault = lambda _: 0.0, checks=lambda _: False) -> None:
        """Let time pass with a fault of the real requests, and a rule for the probes."""
        for _ in range(seconds):
            for service in self.config.cfa.inventory.services.values():
                for source in service.part_labels:
                    self._count(service.name, source, fault)
            for fields in self._under_way.pop(self.second, []):
                entry = FeedEntry(cursor=0, received_at=START + self.second + 0.4, host="collector", zone="", **fields)
                self._plan(self.evaluator.step(entry))
            self.run(1, checks)

    def _count(self, service: str, source: str, fault: Fault) -> None:
        role, counted_by = ROLES[source]
        is_read = source not in self.unreadable
        if self.second % 10 == 0:
            state = ScrapeState(
                target=f"{service}/{source}",
                zone="",
                role=role,
                up=is_read,
                at=START + self.second,
                instances=self.instances,
            )
            self._under_way[self.second].append({"source": Source.SERVER, "targets": (state,)})
        if not is_read:
            return
        streams = [Stream(service, source, part, host) for part in self.per_second for host in self.hosts]
        streams = list(filter(self.is_counted, streams))
        for stream in streams:
            requests = self.per_second[stream.part] * self.hosts[stream.host]
            self._uncounted[stream][Outcome.SERVER_FAULT] += requests * fault(stream)
            others = requests * (1 - fault(stream))
            self._uncounted[stream][Outcome.SUCCESS] += others * (1 - self.refused(stream))
            self._uncounted[stream][Outcome.CUSTOMER_FAULT] += others * self.refused(stream)
        if (self.second + 1) % self.every[source] == 0:
            readings = tuple(self._sample(stream, counted_by) for stream in streams)
            arrives_at = self.second + self.delay + self.further_delay[source]
            self._under_way[arrives_at].append({"source": counted_by, "readings": readings})

    def _sample(self, stream: Stream, source: Source) -> Reading:
        counts = {outcome: int(count) for outcome, count in self._uncounted[stream].items() if count >= 1}
        for outcome, count in counts.items():
            self._uncounted[stream][outcome] -= count
        label = self.config.cfa.inventory.services[stream.service].part_labels[stream.source]
        table = f"{stream.service}/{stream.part if label else 'requests'}"
        series = Series(
            source=source, host=stream.host, zone=stream.host, operation=OperationClass.CHECK, resource=table
        )
        refused = counts.get(Outcome.CUSTOMER_FAULT)
        return Reading(
            series=series,
            at=int(START) + self.second,
            counts=counts,
            refusals={"HTTP 404": refused} if refused else None,
            covered_seconds=self.every[stream.source],
        )

    def pages(self, destination: str = "log") -> list[int]:
        """Return the second of each page."""
        return [second for kind, second in self.messages(destination) if kind == "trigger"]

    def acknowledge(self) -> None:
        """Acknowledge the latest incident."""
        self.act("acknowledge", self.sent[-1].incident.id)

    def downtime(self, service: str = "api") -> float:
        """Return what the open and recent incidents say that they have cost."""
        affected = [each for incident in self.evaluator.incidents() for each in incident.affected]
        return sum(each.downtime_seconds or 0.0 for each in affected if each.service == service)
