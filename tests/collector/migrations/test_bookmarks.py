"""A log goes on from the bookmarks of 0.4.0, and counts no line twice."""

import contextlib
import gzip
import os
from compression import zstd

import pytest
from msgspec import msgpack

from collector.ledger.bookmarks import Bookmarks
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from collector.logs.condition import Condition
from collector.migrations.bookmarks import converted_bookmarks
from fivenines_core.model.renames import NO_RENAMES
from tests.collector.ledger.ledger_samples import no_writes
from tests.collector.logs.stored_log import Followed, append, compress, lines, once, rename
from tests.promises.services_stack import unpack


@pytest.fixture
def path(tmp_path):
    file = tmp_path / "access.log"
    file.touch()
    return file


@pytest.fixture
def log(path):
    """A log that has counted the line ``a``."""
    followed = Followed(path)
    append(path, lines("a"))
    followed.poll()
    yield followed
    followed.stop()


def upgrade(log):
    """Stop the log, give its bookmarks the shapes of 0.4.0, and convert them."""
    log.stop()
    for name, body in log.bookmarks.items():
        value = msgpack.decode(body)
        if name.startswith("file "):
            value = value[:7]
        elif name == "condition":
            del value["requested_at"]
        log.bookmarks[name] = msgpack.encode(value)
    log.keep(list(converted_bookmarks("shop/log", log.bookmarks)))


def test_a_rotated_file_that_was_not_seen_is_not_counted_again(path, log):
    unseen = path.with_name("access.log.2.zst")
    unseen.write_bytes(zstd.compress(lines("earlier").encode()))
    os.utime(unseen, (log.now - 1, log.now - 1))
    upgrade(log)
    append(path, lines("b"))
    log.poll()
    assert log.good == once("a b")


def test_a_finished_archive_is_read_on_from_where_it_has_grown(path, log):
    archive = compress(rename(path))
    for _ in range(2):
        log.poll(after=100)
    upgrade(log)
    archive.write_bytes(archive.read_bytes() + gzip.compress(lines("b").encode()))
    log.poll()
    assert log.good == once("a b")


def test_todays_bookmarks_stay_as_they_are(path, log):
    compress(rename(path))
    for _ in range(2):
        log.poll(after=100)
    assert list(converted_bookmarks("shop/log", log.bookmarks)) == []


@pytest.mark.slow
@pytest.mark.parametrize("disk", [contextlib.nullcontext, no_writes], ids=["room", "full"])
async def test_a_start_converts_and_stores_the_bookmarks(tmp_path, disk):
    async def start():
        with contextlib.closing(Ledger(tmp_path / "centre/state/collector")) as ledger:
            writer = LedgerWriter(ledger)
            bookmarks = Bookmarks(writer, ledger.read_bookmarks(), {"api", "api/log"}, NO_RENAMES)
            await bookmarks.start()
            await writer.close()
            stored = {name: body for owner, name, body in ledger.read_bookmarks() if owner == "api/log"}
        assert stored == bookmarks.of("api/log")
        return stored

    unpack(tmp_path, "2a55aea3-contracts")
    with disk():
        converted = await start()
    condition = msgpack.decode(converted["condition"], type=Condition)
    assert condition.requested_at == condition.arrived_at > 0
    assert list(converted_bookmarks("api/log", converted)) == []
    assert await start() == converted
