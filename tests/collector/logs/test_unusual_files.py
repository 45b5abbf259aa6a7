"""Copies, links, growing archives and files with a header are followed, or the reason why not is given."""

import gzip
import os
import shutil
from contextlib import closing

import pytest
from msgspec import msgpack

from collector.logs.files import BLOCK_BYTES
from collector.logs.following import BROKEN_LINK_SECONDS, Follower, positions_in
from collector.logs.listing import Listing
from collector.logs.unpacking import zstd
from tests.collector.logs.stored_log import BEGIN, append, compress, copy, lines, once

running_or_off = pytest.mark.parametrize("is_off", [False, True], ids=["running", "off"])
MANY = "".join(f"n{number} " for number in range(150))


def poll(log, is_off):
    if is_off:
        log.stop()
    return log.poll()


def append_bytes(path, data):
    with path.open("ab") as file:
        file.write(data)


def bytes_of_the_past(log):
    return sum(position.past_end for position in positions_in(log.bookmarks).values())


@pytest.mark.slow
@running_or_off
@pytest.mark.parametrize("backup", ["", "n0 n1", MANY], ids=["none", "stale", "whole"])
@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_a_log_that_is_slowly_copied_over_itself_counts_once(path, follow, pack, backup, is_off):
    log = follow(f"{path}*")
    path.write_bytes(pack(lines(MANY).encode()))
    path.with_name("access.log.bak").write_bytes(pack(lines(backup).encode()))
    log.poll()
    data = pack(lines(MANY + "new").encode())
    for length in (0, 30, 300, len(data) // 2, len(data)):
        path.write_bytes(data[:length])
        poll(log, is_off)
    assert log.good == once(MANY + "new")


@running_or_off
def test_a_truncated_log_that_begins_with_the_same_banner_loses_nothing(path, follow, is_off):
    log = follow(path)
    banner = "banner " * 20
    for hosts in (MANY, "", "new " * 20):
        path.write_text(lines(banner + hosts))
        poll(log, is_off)
    assert log.good == once(banner * 2 + MANY + "new " * 20)


@running_or_off
@pytest.mark.parametrize(
    ("names", "first"),
    [
        (("access.log", "access.log.current"), ""),
        (("access.log.48.4", "access.log.current"), ""),
        (("access.log", "access (1).log"), MANY),
    ],
)
def test_twins_count_once_whichever_is_ahead(tmp_path, follow, names, first, is_off):
    log = follow(tmp_path / "*")
    for hosts, order in ((first + "a", names), ("b", names[::-1]), ("c", names)):
        for name in order:
            append(tmp_path / name, lines(hosts))
            poll(log, is_off)
    (tmp_path / names[0]).unlink()
    poll(log, is_off)
    assert log.good == once(first + "a b c")


def test_twins_have_one_past_and_are_separate_once_they_differ(path, follow):
    other = path.with_name("other.log")
    for file in (path, other):
        append(file, lines(MANY))
    copy(path, ".current")
    log = follow(path.parent / "*")
    assert bytes_of_the_past(log) == len(lines(MANY))
    append(path, lines("a b"))
    append(other, lines("c", status=503))
    log.poll()
    assert (log.good, log.failed) == (once("a b"), once("c"))


def test_a_file_with_only_its_header_hides_no_past(path, follow):
    path.write_text("time,status\n")
    append(copy(path), "1,200\n")
    assert bytes_of_the_past(follow(path)) == 30


@pytest.mark.slow
@running_or_off
@pytest.mark.parametrize("was_quiet", [False, True])
@pytest.mark.parametrize(("name", "pack"), [("a.log.gz", gzip.compress), ("a.log", zstd.compress)])
def test_a_compressed_file_that_grows_is_followed(tmp_path, follow, *, name, pack, was_quiet, is_off):
    path = tmp_path / name
    path.write_bytes(pack(lines("old").encode()))
    if was_quiet:
        os.utime(path, (BEGIN, BEGIN))
    log = follow(path)
    data = pack(lines("a b").encode()[:-9]) + pack(lines("b").encode()[-9:])
    for start in range(0, len(data), 7):
        append_bytes(path, data[start : start + 7])
        assert poll(log, is_off).problem is None
    assert log.good == once("a b")
    append_bytes(path.rename(f"{path}.1"), pack(lines("c").encode()))
    path.write_bytes(pack(lines("d").encode()))
    poll(log, is_off)
    assert (log.good, bytes_of_the_past(log)) == (once("a b c d"), len(lines("old")))


def test_positions_without_marks_go_on(path, follow):
    append(path, lines(MANY))
    log = follow(path)
    for name in positions_in(log.bookmarks):
        log.bookmarks[name] = msgpack.encode(msgpack.decode(log.bookmarks[name])[:7])
    append(path, lines("a"))
    poll(log, is_off=True)
    assert log.good == once("a")


@pytest.fixture
def pod(path):
    """A pod's log, with a link to it beside ``path``."""
    target = path.parent / "pod/0.log"
    target.parent.mkdir()
    target.touch()
    path.with_name("pod.log").symlink_to(target)
    return target


@running_or_off
def test_kubernetes_rotates_behind_a_link(path, pod, follow, is_off):
    log = follow(path.with_name("*.log"))
    append(pod, lines("a"))
    log.poll()
    append(pod, lines("b"))
    compress(pod.rename(f"{pod}.20260131-120000"))
    append(pod, lines("c"))
    copy(pod.rename(f"{pod}.20260131-130000"), ".tmp")
    append(pod, lines("d"))
    counted = poll(log, is_off)
    assert log.good == once("a b c d")
    assert {parts.writer for parts in counted.submission.by_part} == {str(path.with_name("pod.log"))}


def test_a_broken_link_is_named_at_once_and_is_a_problem_if_it_stays(path, pod, follow):
    shutil.rmtree(pod.parent)
    log = follow(path.with_name("*.log"))
    counted = log.poll(after=BROKEN_LINK_SECONDS - 1)
    assert counted.problem is None
    assert "pod.log is a link to" in counted.warnings[0]
    append(path, lines("a"))
    assert "pod.log is a link to" in log.poll().problem.detail
    assert log.good == once("a")


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        (lines("a b").replace("\n", "\r").encode(), "carriage returns only"),
        (gzip.compress(b"\n" * BLOCK_BYTES) * 256, "has shorter lines than a log does"),
    ],
    ids=["carriage returns", "filler"],
)
def test_a_file_that_cannot_be_followed_is_a_problem_until_it_can(path, follow, data, cause):
    log = follow(path)
    path.write_bytes(data)
    for _ in range(2):
        assert cause in log.poll().problem.detail
    path.write_text(lines("c"))
    assert (log.poll().problem, log.good) == (None, once("c"))


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_utf_16_is_followed(path, follow, encoding):
    path.write_text("\ufeff" + lines("old"), encoding)
    log = follow(path)
    append_bytes(path, lines("a b").replace("\n", "\r\n").encode(encoding))
    log.poll()
    assert log.good == once("a b")


@pytest.mark.slow
@pytest.mark.parametrize("pack", [bytes, gzip.compress])
@pytest.mark.parametrize("mark", [b"", b"\xef\xbb\xbf"])
@pytest.mark.parametrize("length", [40, BLOCK_BYTES - 4, BLOCK_BYTES])
def test_the_heading_is_the_latest_fields_line(path, pack, mark, length):
    first, second = b"#Fields: a\r\n", b"#Fields: b\n"
    rows = mark + first + b"x #Fields: no" + b"".join(b"\n%d" % number for number in range(length // 4))
    path.write_bytes(pack(rows[: length - 1] + b"\n" + second + b"1\n"))
    with closing(Listing([path])) as listing:
        (file,) = listing.look().values()
        offsets = [0, length + 13, 5, length, length + 1]
        assert list(map(file.heading_before, offsets)) == [b"", second, first, first, second]


@pytest.mark.parametrize("heading", [b"time,status\n", b"#Fields: time status\n"])
def test_new_lines_come_with_their_heading_which_is_not_stored(path, follow, heading):
    path.write_bytes(heading + b"old\n")
    log = follow(path)
    append(path, "new\nunfinished")
    follower = Follower(log.config, log.bookmarks)
    with closing(follower.listing):
        follower.look(BEGIN)
        assert follower.next_block(BEGIN) == (b"new\n", str(path), heading, str(path))
        assert [b"status" in body for _, _, body in follower.finish(BEGIN)] == [False]
