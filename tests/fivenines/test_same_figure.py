"""The same lines give the same downtime and watched time, however they come in. The ledger and the evaluator are real, and time is virtual."""

import contextlib
import json
import random
import shutil
from datetime import UTC
from math import inf

import msgspec
import pytest

from cfa.engine.evaluator import Evaluator
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from cfa.services.ledgers import CombinedLedgers
from collector.ingest.submission import ScrapeSubmission
from collector.ledger.ledger import Ledger
from collector.logs.files import find_files
from collector.logs.past_lines import PastLines
from collector.queries.ledger import LedgerReader
from fivenines.config import parse
from fivenines.log_report.building import build_report
from fivenines.log_report.reading import LogReading
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.series import FeedEntry, ScrapeState, TrafficTimes
from tests.collector.logs.stored_log import BEGIN, Followed, Pushed, append, lines

pytestmark = pytest.mark.slow

SECONDS = 3_600
END = BEGIN + SECONDS
NOW = END + 7_200
DAY = Period.covering(BEGIN, END, "UTC")
PAUSES = {"busy": 2, "steady": 9, "calm": 30, "quiet": 70, "rare": 200, "idle": 900}
"""The mean seconds between each tenant's requests."""
CONFIG = parse(
    json.dumps({"time_zone": "UTC", "services": {"shop": {"counters": {"log": "pushed", "part": "host"}}}}), ""
)
FOLLOWED = parse(json.dumps({"services": {"shop": {"counters": {"log": "/var/log/access.log", "part": "host"}}}}), "")
SEAL_SECONDS = CONFIG.collector.seal_after_seconds


class Story:
    """An hour with background errors, two dead tenants, a burst and a total outage."""

    end = END
    batch_seconds = 80

    def __init__(self, seed):
        self.dice = dice = random.Random(seed)
        self.outage = self._some_time(420)
        dead = {"quiet": self._some_time(1_500), "steady": self._some_time(200), "busy": self._some_time(4)}
        self._lines = [(at, lines(" ".join(PAUSES), at)) for at in (BEGIN, END - 1)]
        for tenant, pause in PAUSES.items():
            for at in dice.choices(range(BEGIN, END), k=SECONDS // pause):
                fails = at in self.outage or at in dead.get(tenant, ()) or dice.random() < 0.005
                self._lines.append((at, lines(tenant, at, status=503 if fails else 200)))
        self._lines.sort()

    def _some_time(self, seconds):
        start = self.dice.randrange(BEGIN + 300, END - 300 - seconds)
        return range(start, start + seconds)

    def text(self, since=BEGIN, until=inf):
        """Return the lines of a time."""
        return "".join(line for at, line in self._lines if since <= at < until)

    def batches(self, since=BEGIN):
        """Yield the lines in batches of any size, each with the time of its end."""
        while since < self.end:
            until = min(self.end, since + self.dice.randint(1, self.batch_seconds))
            yield self.text(since, until), until
            since = until

    @property
    def now(self):
        """The time at which everything is sealed."""
        return self.end + NOW - END


class QuietStory(Story):
    """Weeks with few requests, outages of days, nine days with only a scanner's lines, and eight without any."""

    end = BEGIN + 30 * 86_400
    batch_seconds = 86_400

    def __init__(self, seed):
        self.dice = random.Random(seed)
        scanned = range(BEGIN + 4 * 86_400, BEGIN + 13 * 86_400)
        missing = range(self.end - 10 * 86_400 + self.dice.randrange(300), self.end - 2 * 86_400)
        self._lines = [(at, lines("elm", at, status=404)) for at in scanned[::200_000]]
        self._lines += [(at, lines("elm", at)) for at in (BEGIN + 7, self.end - 9)]
        for tenant, pause in {"elm": 9_000, "fir": 20_000, "oak": 60_000}.items():
            start = scanned.stop + self.dice.randrange(86_400)
            dead = range(start, start + 7 * pause)
            for at in self.dice.choices(range(BEGIN + 7, self.end - 9), k=(self.end - BEGIN) // pause):
                if at not in scanned and at not in missing:
                    self._lines.append((at, lines(tenant, at, status=503 if at in dead else 200)))
        self._lines.sort()


class Collector:
    """A ledger that is killed now and then."""

    def __init__(self, folder, dice):
        self._folder = folder
        self._dice = dice
        self._now = BEGIN
        self._ledger = Ledger(folder, clock=lambda: self._now)

    def store(self, counted, now):
        """Store counts, and return whether it was killed afterwards."""
        self._now = now
        self._ledger.apply([counted.submission], at=now)
        self._ledger.seal(at=now, after_seconds=SEAL_SECONDS, reopened=True)
        if self._dice.random() > 0.06:
            return False
        # A copy has only what had reached the files.
        self._folder = shutil.copytree(self._folder, self._folder.with_name(f"{self._folder.name}+"))
        self._ledger.close()
        self._ledger = Ledger(self._folder, clock=lambda: self._now)
        return True

    def read_past(self, log, until, now):
        """Store the lines that were in the log before it was followed."""
        past = PastLines(log.config, log.bookmarks, ())
        while past.read_some(BEGIN, now) < 1:
            pass
        for piece in past.counts(BEGIN, until).pieces(rows_max=20):
            watched = tuple(piece.watched)
            times = TrafficTimes(service="shop", source="servers", watched=watched, read_back=watched)
            self._ledger.add_past(
                piece, ScrapeSubmission(zone="", traffic_times=times), at=now, after_seconds=SEAL_SECONDS
            )

    def finish(self, now):
        """Seal everything, and return a reader."""
        state = ScrapeState(target="shop/log", zone="", role="server", up=True, at=now, is_log=True)
        self._ledger.apply([ScrapeSubmission(zone="", targets=(state,))], at=now)
        self._ledger.commit_pending()
        self._ledger.seal(at=now, after_seconds=SEAL_SECONDS, reopened=True, limit=1_000)
        self._ledger.close()
        return LedgerReader(self._folder)


def followed(story, folder, since=BEGIN):
    """Follow a file from ``since`` on, and read what was before as the past."""
    path = folder / "access.log"
    path.write_text(story.text(until=since))
    log = Followed(path)
    collector = Collector(folder / "followed", story.dice)
    is_past_owed = since > BEGIN
    for text, now in story.batches(since):
        append(path, text)
        if collector.store(log.poll(after=now - log.now), now):
            log.stop()
        if is_past_owed and story.dice.random() < 0.3:
            collector.read_past(log, since, now)
            is_past_owed = False
    if is_past_owed:
        collector.read_past(log, since, story.now)
    log.stop()
    return [collector]


def as_the_past(story, folder):
    return followed(story, folder, since=story.end)


def followed_from_near_the_outage(story, folder):
    return followed(story, folder, since=story.outage.start + story.dice.randrange(-100, 520))


def pushed(story, folder, collectors=1):
    """Push each line to one of the collectors."""
    logs = {Collector(folder / f"pushed{number}", story.dice): Pushed() for number in range(collectors)}
    for text, now in story.batches():
        bodies = dict.fromkeys(logs, "")
        for line in text.splitlines(keepends=True):
            bodies[story.dice.choice(list(logs))] += line
        for collector, log in logs.items():
            if collector.store(log.push(bodies[collector], now), now):
                log.restart()
    return list(logs)


def as_a_backlog(story, folder):
    collector = Collector(folder / "backlog", story.dice)
    collector.store(Pushed().push(story.text(), NOW), NOW)
    return [collector]


def downtimes(report):
    (service,) = report.uptime
    return {"shop": service.downtime_seconds} | {part.part: part.downtime_seconds for part in report.parts}


async def report_of(collectors, evaluator=None, *, excludes_incidents=False, period=DAY, now=NOW):
    """Give the collectors' feeds to an evaluator, and compute the report."""
    evaluator = evaluator or Evaluator(CONFIG.cfa)
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(contextlib.closing(each.finish(now))) for each in collectors]
        bodies = [body for reader in readers for body in (await reader.feed.read(0, 10_000))[1]]
        entries = [msgspec.json.decode(body, type=FeedEntry) for body in bodies]
        for entry in sorted(entries, key=lambda entry: entry.received_at):
            evaluator.step(entry)
        record = evaluator.uptime_record(0)
        if excludes_incidents:
            incidents = {time.incident for time in record.failing_times["shop"].values() if time.incident}
            excluded = [
                IncidentExclusion(incident=each, service=None, at=NOW, by="ada", reason="") for each in incidents
            ]
            record = msgspec.structs.replace(record, excluded=excluded)
        order = Order(CONFIG.cfa, CONFIG.cfa.default_report, period, now, record=record)
        return await order.compute(CombinedLedgers(readers))


async def report_of_the_log(story, folder, period):
    path = folder / "shuffled.log"
    shuffled = story.text().splitlines(keepends=True)
    story.dice.shuffle(shuffled)
    path.write_text("".join(shuffled))
    settings = {"time_zone": "UTC", "services": {"shop": {"clients": {"log": "pushed", "part": "host"}}}}
    config = parse(json.dumps(settings), "")
    reading = LogReading(config.collector.logs[0], UTC, find_files([str(path)]))
    reading.read(story.now, lambda _: None)
    return await build_report(config.cfa, reading.judge.parts, reading.sums, period, story.now)


async def from_the_log_alone(story, folder):
    expected = downtimes(await report_of_the_log(story, folder, DAY))
    assert min(expected.values()) >= len(story.outage) - 30, "a total outage counts for everybody"
    return expected


@pytest.fixture(params=range(2))
def story(request):
    return Story(request.param)


@pytest.mark.parametrize("way", [followed, pushed, as_a_backlog, as_the_past, followed_from_near_the_outage])
async def test_every_way_in_gives_the_figures_of_a_report_from_the_log(story, way, tmp_path):
    expected = await from_the_log_alone(story, tmp_path)
    assert downtimes(await report_of(way(story, tmp_path))) == pytest.approx(expected, abs=0.002)


@pytest.mark.parametrize("way", [followed, as_the_past])
@pytest.mark.parametrize("seed", range(2))
async def test_quiet_weeks_give_the_same_downtime_and_watched_time_on_every_way(seed, way, tmp_path):
    def figures(report):
        lines = {"shop": report.uptime[0]} | {part.part: part for part in report.parts}
        return {name: (round(line.downtime_seconds), line.watched_seconds) for name, line in lines.items()}

    story = QuietStory(seed)
    period = Period.covering(BEGIN, story.end - 86_400, "UTC")
    expected = figures(await report_of_the_log(story, tmp_path, period))
    assert max(downtime for downtime, _ in expected.values()) > 43_200
    assert 20 * 86_400 < expected["shop"][1] < 22 * 86_400, "only the days without any line are not watched"
    report = await report_of(way(story, tmp_path), Evaluator(FOLLOWED.cfa), period=period, now=story.now)
    assert figures(report) == expected


async def test_two_collectors_agree_with_one_within_a_tenth(story, tmp_path):
    expected = await from_the_log_alone(story, tmp_path)
    assert downtimes(await report_of(pushed(story, tmp_path, collectors=2))) == pytest.approx(expected, rel=0.1)


@pytest.mark.parametrize("story", [0], indirect=True)
async def test_a_lost_ledger_that_is_read_again_as_the_past_changes_no_figure(story, tmp_path):
    evaluator = Evaluator(CONFIG.cfa)
    before = await report_of(pushed(story, tmp_path), evaluator, excludes_incidents=True)
    after = await report_of(as_the_past(story, tmp_path), evaluator, excludes_incidents=True)
    assert after.uptime[0].excluded_downtime_seconds == before.uptime[0].excluded_downtime_seconds > 0
    assert downtimes(after) == pytest.approx(downtimes(before), abs=0.002)
