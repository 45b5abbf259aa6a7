"""A story in which several servers deliver the lines of one log, each by its own clock and rhythm."""

import random
from collections.abc import Callable
from dataclasses import dataclass, field

from collector.ingest.submission import ScrapeSubmission, build_feed_entry
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Reading, ScrapeState, Series
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START
from tests.collector.logs.stored_log import Pushed, lines

BACKGROUND_SHARE = 0.0005
LOGGED = {"api": {"objective": 99.99, "counters": {"log": "pushed", "part": "host"}}}


@dataclass
class Server:
    """It delivers its lines ``every`` so many seconds, once they are ``lag`` seconds old, in so many ``batches``.

    Its clock is so many seconds ``behind``. It dates a failed request a ``timeout`` earlier, as Apache does.
    """

    every: int = 5
    behind: int = 0
    lag: int = 0
    timeout: int = 0
    batches: int = 1
    per_second: float = 4
    stall: range = range(0)
    most_seconds: int = 10**6
    """The lines of at most so many seconds are in one delivery."""
    waiting: list[tuple[int, str]] = field(default_factory=list, repr=False)

    @property
    def delay(self) -> int:
        """The longest time from a request's end to the arrival of its line, outside a stall."""
        return self.every + self.lag

    def delivery(self, second: int) -> list[str]:
        """Return the batches of this second."""
        if second % self.every or second in self.stall:
            return []
        ready = [text for at, text in self.waiting if at <= second - self.lag][: self.most_seconds]
        del self.waiting[: len(ready)]
        size = len(ready) // self.batches + 1
        return ["".join(ready[first : first + size]) for first in range(0, len(ready), size)]


class WritersStory(Story):
    """The collector's counting of lines, and the alarm engine."""

    def __init__(self, *servers: Server, seed: int = 0, cut: float | None = None) -> None:
        super().__init__(LOGGED)
        self.servers = servers
        self.left_writers: tuple[str, ...] = ()
        self._log = Pushed(cut, service="api", counted_by="servers")
        self._random = random.Random(seed)
        self._problem = None

    def play(self, seconds: int, share_at: Callable[[int], float] = lambda _: 0.0) -> WritersStory:
        """Let time pass. ``share_at`` gives the failed share of the server with each number."""
        for _ in range(seconds):
            now = START + self.second + 0.9
            for number, server in enumerate(self.servers):
                self._serve(server, max(BACKGROUND_SHARE, share_at(number)))
                for batch in filter(None, server.delivery(self.second)):
                    counted = self._log.push(batch, now, f"web{number}")
                    self._problem = counted.problem
                    self._submit(counted.submission, now)
            if self.second % 10 == 0:
                fields = {"zone": "", "role": "server", "is_log": True, "left_writers": self.left_writers}
                fields["may_lack_failures"] = self._problem is not None and self._problem.may_hide_failures
                state = ScrapeState(target=self._log.config.name, up=self._problem is None, at=now, **fields)
                self._submit(ScrapeSubmission(zone="", targets=(state,)), now)
            self.second += 1
        return self

    def push(self, client: str, outcome: Outcome, count: int, behind: int = 0, replica: int | None = None) -> None:
        """Let a client push its metrics of the last ten seconds."""
        now = START + self.second
        sender = {"host": client, "zone": ""}
        series = Series(source=Source.CUSTOMER, operation=OperationClass.CHECK, resource="api/requests", **sender)
        reading = Reading(
            series=series, at=int(now) - behind, counts={outcome: count}, covered_seconds=10, replica=replica
        )
        self._submit(Batch(boot="", sequence=1, sent_at=now, readings=(reading,), **sender), now)

    def _serve(self, server: Server, share: float) -> None:
        requests = int(server.per_second + self._random.random())
        failed = sum(self._random.random() < share for _ in range(requests))
        at = START + self.second - server.behind
        text = lines("acme", at) * (requests - failed) + lines("acme", at - server.timeout, status=504) * failed
        server.waiting.append((self.second, text))

    def _submit(self, submission: Batch | ScrapeSubmission, now: float) -> None:
        self._cursor += 1
        self._plan(self.evaluator.step(build_feed_entry(submission, cursor=self._cursor, received_at=now)))

    def told(self) -> list[tuple[str, int]]:
        """Return the heading and the second of each message, apart from updates."""
        told = [(self.text(sent).split()[0], int(sent.at - START)) for sent in self.to()]
        return [(heading, second) for heading, second in told if heading != "UPDATE"]

    def headings(self) -> list[str]:
        """Return only the headings."""
        return [heading for heading, _ in self.told()]
