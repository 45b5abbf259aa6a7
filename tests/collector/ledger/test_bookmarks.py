"""Bookmarks are stored together with their counts, and follow their source through a rename."""

import contextlib

import pytest

from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.ledger.bookmarks import Bookmarks
from collector.ledger.file import database_path
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from fivenines.commands.shared.ledger_offline import repair_offline
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Outcome
from tests.collector.ledger.ledger_samples import START, kill, no_writes, query, stored_counts, success

FIRST = Bookmark("shop/log", "access.log", b"1")
SECOND = Bookmark("shop/log", "other.log", b"2")
PAGE = 4096


def send(ledger, *bookmarks):
    ledger.apply([ScrapeSubmission(zone="", readings=success(1).readings, bookmarks=bookmarks)], at=START, relaxed=True)


def write(folder, *bookmarks):
    with contextlib.closing(Ledger(folder)) as ledger:
        send(ledger, *bookmarks)


def stored(folder):
    with contextlib.closing(Ledger(folder)) as ledger:
        return ledger.read_bookmarks()


def test_the_journal_brings_back_bookmarks_with_their_counts(tmp_path):
    write(tmp_path, FIRST, SECOND)
    ledger = Ledger(tmp_path)
    send(ledger, FIRST._replace(body=b"moved"), SECOND._replace(body=None))
    kill(ledger)
    assert query(tmp_path, "SELECT * FROM bookmarks") == [FIRST, SECOND]
    assert stored(tmp_path) == [FIRST._replace(body=b"moved")]
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 2}


def test_a_bookmark_is_lost_with_its_counts(tmp_path):
    write(tmp_path, FIRST)
    ledger = Ledger(tmp_path)
    with no_writes():
        send(ledger, FIRST._replace(body=b"moved"))
        kill(ledger)
    assert stored(tmp_path) == [FIRST]
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 1}


@pytest.mark.parametrize(("renamed", "kept"), [({"shop": "market"}, [FIRST._replace(owner="market/log")]), ({}, [])])
async def test_a_renamed_source_keeps_its_bookmarks_and_a_removed_one_loses_them(tmp_path, renamed, kept):
    write(tmp_path, FIRST)
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        writer = LedgerWriter(ledger)
        bookmarks = Bookmarks(writer, ledger.read_bookmarks(), {"market/log"}, Renames(renamed))
        await bookmarks.start()
        await writer.close()
    assert bookmarks.of("market/log") == {each.name: each.body for each in kept}
    assert stored(tmp_path) == kept


@pytest.mark.parametrize(("damaged", "kept"), [("bookmarks", 0), ("feed", 100)])
def test_a_repair_keeps_all_bookmarks_or_none(tmp_path, damaged, kept):
    write(tmp_path, *(Bookmark("shop/log", str(number), bytes(200)) for number in range(100)))
    ((page,),) = query(tmp_path, f"SELECT rootpage FROM sqlite_master WHERE name = '{damaged}'")
    with database_path(tmp_path).open("r+b") as file:
        file.seek((page - 1) * PAGE)
        file.write(bytes(PAGE))
    repair_offline(tmp_path)
    assert len(stored(tmp_path)) == kept
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 1}
