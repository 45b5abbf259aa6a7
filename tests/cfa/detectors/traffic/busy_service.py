"""A service without checks whose requests come and fail at random. Hours of it take a second."""

from collections.abc import Mapping

import numpy as np

from cfa.engine import handover
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, ScrapeState, Series
from tests.cfa.detectors.traffic.story import COUNTED, ROLES, TrafficStory
from tests.cfa.world import START

HOUR = 3_600
PER_SECOND = {"acme": 50, "birch": 30, "cedar": 12, "dogwood": 6, "elm": 2}
BALANCER = {"clients": {key: value for key, value in COUNTED.items() if key != "part"}}


class BusyService(TrafficStory):
    """The service ``api``. Two in a thousand of its requests always fail, and the parts in ``always`` fail more."""

    def __init__(self, per_second=PER_SECOND, settings=None, *, seed=0, sample_seconds=10, **sections) -> None:
        self.settings = {"url": None, "counters": COUNTED} | (settings or {})
        super().__init__({"api": self.settings}, **sections)
        self.per_second = dict(per_second)
        self.background = 0.002
        self.always: dict[str, float] = {}
        self.unreadable: set[str] = set()
        self.sample_seconds = sample_seconds
        self._random = np.random.default_rng(seed)

    def serve(self, seconds: int, everybody: float = 0.0, *, balancer: float = 0.0, **by_part: float) -> None:
        """Let time pass in which a share of everybody's requests fails, or of some parts', or at the balancer."""
        own = self.always | by_part
        shares = [max(self.background, own.get(part, everybody)) for part in self.per_second]
        for _ in range(seconds // self.sample_seconds):
            self.second += self.sample_seconds
            sent = self._random.poisson(np.array(list(self.per_second.values())) * self.sample_seconds)
            arrived = self._random.binomial(sent, 1 - balancer)
            good = arrived - self._random.binomial(arrived, shares)
            (service,) = self.config.cfa.inventory.services.values()
            by_source = {"servers": arrived, "clients": sent}
            sources = [source for source in service.part_labels if source not in self.unreadable]
            self.tick([self._sample_of(service, source, good, by_source[source] - good) for source in sources])

    def _sample_of(self, service, source, good, bad) -> PartReadings:
        def by_part(counts) -> Mapping[str, int]:
            named = zip(self.per_second, counts.tolist(), strict=True)
            if not service.part_labels[source]:
                named = [("requests", int(counts.sum()))]
            return {part: count for part, count in named if count}

        _, counted_by = ROLES[source]
        return PartReadings(
            series=Series(
                source=counted_by, host="web", zone="", operation=OperationClass.CHECK, resource=service.name
            ),
            at=int(START) + self.second - 1,
            counts={Outcome.SUCCESS: by_part(good), Outcome.SERVER_FAULT: by_part(bad)},
            statuses={"HTTP 503" if source == "servers" else "HTTP 5xx": by_part(bad)},
            covered_seconds=self.sample_seconds,
        )

    def tick(self, samples) -> None:
        """Pass samples through those of the engine's stages that concern traffic."""
        at = START + self.second
        evaluator = self.evaluator
        evaluator.at = evaluator.feed_at = at
        roles = [ROLES[source][0] for source in self.unreadable]
        targets = tuple(ScrapeState(target="api/web", zone="", role=role, up=False, at=at) for role in roles)
        entry = FeedEntry(
            cursor=0,
            received_at=at,
            host="collector",
            zone="",
            source=Source.SERVER,
            by_part=tuple(samples),
            targets=targets,
        )
        handover.ingest_traffic(evaluator, entry, at)
        self._plan(evaluator.triage.process_events(handover.tick_traffic(evaluator, at)) + evaluator.tick(at))

    def about_pages(self, destination="log"):
        """Return the pages and their ends."""
        return [sent for sent in self.to(destination) if sent.notify in ("trigger", "resolve")]

    def headlines(self) -> list[str]:
        """Return the first line of each page, and the first word of each end."""
        lines = [self.text(sent).splitlines()[0] for sent in self.about_pages()]
        return [line if line.startswith("PAGE") else line.split()[0] for line in lines]

    def tickets(self):
        """Return the messages about standing errors."""
        return [sent for sent in self.to() if sent.incident.is_about_standing_errors]

    def acknowledge(self) -> None:
        """Acknowledge the latest page."""
        self.act("acknowledge", self.about_pages()[-1].incident.id)

    def silence(self, part: str, seconds: int = HOUR) -> None:
        """Mute one part."""
        self.maintain(f"api/{part}", seconds, key="table")
