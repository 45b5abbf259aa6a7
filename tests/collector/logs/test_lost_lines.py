"""What the files lack of a time in which fivenines was off is lost, although the rest is read back."""

import pytest

from fivenines_core.wire.progress import LostTime
from tests.collector.logs.stored_log import BEGIN, Followed, append, lines

HOUR = 3_600
DAY = 24 * HOUR


def steady(since, until):
    return "".join(lines("acme", BEGIN + second) for second in range(since, until, 300))


@pytest.fixture
def stopped(tmp_path):
    """Return a log of two servers, which has been off for four days."""
    for name in ("web1.log", "web2.log"):
        (tmp_path / name).touch()
    log = Followed(str(tmp_path / "web*"))
    log.stop()
    append(tmp_path / "web1.log", steady(0, 4 * DAY))
    yield log
    log.stop()


def test_a_servers_missing_day(stopped, tmp_path):
    append(tmp_path / "web2.log", steady(1, DAY) + steady(2 * DAY, 4 * DAY))
    stopped.poll(after=4 * DAY)
    assert stopped.lost == [LostTime(BEGIN + DAY, BEGIN + 2 * DAY, "missing_lines")]


def test_a_damaged_place(stopped, tmp_path):
    append(tmp_path / "web2.log", steady(1, DAY) + "\0" * 2_000 + steady(DAY + HOUR, 4 * DAY))
    stopped.poll(after=4 * DAY)
    assert stopped.lost == [LostTime(BEGIN + DAY - 299, BEGIN + DAY + HOUR, "damaged")]


def test_rotated_files_lack_nothing_although_they_are_read_in_turns(stopped, tmp_path):
    append(tmp_path / "web2.log", steady(1, 2 * DAY))
    (tmp_path / "web2.log").rename(tmp_path / "web2.log.1")
    append(tmp_path / "web2.log", "\0" * 2_000 + steady(2 * DAY, 4 * DAY))
    stopped.poll(after=4 * DAY)
    assert (stopped.lost, stopped.good["acme"]) == ([], 2 * 4 * DAY // 300)
