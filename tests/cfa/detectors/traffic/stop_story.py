"""A story in which a service has had steady traffic, which can stop."""

from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory
from tests.cfa.world import START

USUAL = {"acme": 4, "birch": 2}
SLOW_CHECK = {"every": "30s"}
API = {"counters": COUNTED, **SLOW_CHECK}


class StopStory(TrafficStory):
    """With ``days``, the ledger knows the usual traffic for so long."""

    def __init__(self, services=None, *, days=8, **settings) -> None:
        super().__init__(services or {"api": API}, **{"every": 10} | settings)
        self.flow(4 * self.every["servers"] + self.delay)
        past = dict.fromkeys(range(int(START) // 300 * 300 - days * 86_400, int(START), 300), 1_800)
        for traffic in self.evaluator.traffic.state().services.values():
            for flow in traffic.stops.flows.values():
                flow.volume.adopt(past, self.evaluator.at)

    def flow(self, seconds, fraction=1.0, **faults):
        """Let time pass with a fraction of the usual requests."""
        self.per_second = {part: fraction * rate for part, rate in USUAL.items()}
        self.play(seconds, **faults)
        return self

    def stop(self, seconds, **faults):
        """Let time pass without requests."""
        return self.flow(seconds, 0.0, **faults)

    def titles(self):
        """Return the first line of each message, apart from updates."""
        lines = [self.text(sent).splitlines()[0] for sent in self.to()]
        return [" ".join(line.split()) for line in lines if not line.startswith(("UPDATE", "ACK"))]

    def headings(self):
        """Return only their first words."""
        return [title.split()[0] for title in self.titles()]
