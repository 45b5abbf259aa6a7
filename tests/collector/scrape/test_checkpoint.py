"""A restarted collector counts what its servers have counted meanwhile, and nothing twice."""

import msgspec
import pytest

from collector.ledger.pending import Pending, Record
from collector.scrape.checkpoint_files import CheckpointFiles
from collector.scrape.parts import ServiceParts
from collector.scrape.service_reader import ServiceReader
from fivenines.config import parse
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry

START = 1_800_000_000


class _Collector:
    """Scrapes processes that fail one request a second."""

    def __init__(self, folder):
        self.folder = folder
        self.feed = []
        self.expired = 0

    async def start(self, second, bad="500", ledger="first"):
        counters = f"{{scrape: 'api.test:9090', total: requests_total, bad: 'code=~\"{bad}\"'}}"
        (settings,) = parse(f"services: {{api: {{counters: {counters}}}}}", "test.yaml").collector.service_counters
        self.reader = ServiceReader(settings, settings.targets[0], ServiceParts(settings))
        self.files = CheckpointFiles(self.folder, ledger, lambda: len(self.feed), self._read_feed, NO_RENAMES)
        await self.files.resume([self.reader], START + second)

    async def _read_feed(self, after, limit):
        return self.expired + 1, [msgspec.json.encode(entry) for entry in self.feed[max(after, self.expired) :][:limit]]

    async def scrape(self, *seconds, started_at=100):
        for second in seconds:
            page = f'process_start_time_seconds {started_at}\nrequests_total{{code="500"}} {5000 + second}\n'
            result = self.reader.read(page, START + second)
            result = result.confirm([page]) if result.confirm else result
            fields = {"host": "", "zone": "", "source": Source.SERVER, "by_part": result.by_part}
            self.feed.append(FeedEntry(cursor=len(self.feed) + 1, received_at=START + second, **fields))
            result.commit()
            await self.files.save_if_due(self.reader, second)

    def failures_by_interval(self):
        pending = Pending(0, [(Record(entry.cursor, 0, b""), entry) for entry in self.feed])
        (rows,) = pending.counts().values()
        return [sum(counts) for _, counts in sorted(rows.items())]


@pytest.fixture
async def killed(tmp_path):
    """A collector that was killed after 90 s, half a minute after its last checkpoint."""
    collector = _Collector(tmp_path / "scraped")
    await collector.start(0)
    await collector.scrape(0, 30, 60, 80, 90)
    return collector


async def test_the_time_off_is_counted_once_and_in_its_own_intervals(killed):
    await killed.start(810)
    await killed.scrape(810, 820)
    await killed.start(830)
    await killed.scrape(830)
    assert killed.failures_by_interval() == [299, 300, 231]


async def test_a_run_that_reads_no_page_loses_no_count(killed):
    await killed.start(400)
    await killed.files.save_if_due(killed.reader, 400)
    await killed.start(830)
    await killed.scrape(830)
    assert sum(killed.failures_by_interval()) == 830


async def test_a_first_page_covers_the_time_off_only_if_its_process_is_still_the_same(killed):
    def covered_since(started_at):
        page = f'process_start_time_seconds {started_at}\nrequests_total{{code="500"}} 6000\n'
        since, _ = killed.reader.read(page, START + 830).confirm([page]).counted
        return since - START

    await killed.start(830)
    assert covered_since(100) == 60
    await killed.start(830)
    assert covered_since(START + 500) == 830


async def test_replicas_behind_one_address_are_counted_once(killed):
    await killed.scrape(100, 120, 140, started_at=200)
    await killed.scrape(150)
    await killed.start(200)
    await killed.scrape(200, started_at=200)
    await killed.scrape(210)
    assert killed.failures_by_interval() == [210 + 100]


@pytest.mark.parametrize("change", [{"bad": "5.."}, {"ledger": "second"}, {"second": 100_000}, {"second": 10}])
async def test_a_checkpoint_of_other_settings_or_times_is_ignored(killed, change):
    await killed.start(**{"second": 200} | change)
    await killed.scrape(200)
    assert killed.failures_by_interval() == [90]


async def test_a_checkpoint_is_ignored_if_the_feed_no_longer_says_what_followed_it(killed):
    killed.expired = 4
    await killed.start(200)
    await killed.scrape(200)
    assert killed.failures_by_interval() == [90]


async def test_a_damaged_checkpoint_is_ignored(killed):
    (path,) = killed.folder.iterdir()
    path.write_bytes(path.read_bytes()[:-5])
    await killed.start(200)
    await killed.scrape(200, 210)
    assert killed.failures_by_interval() == [100]
