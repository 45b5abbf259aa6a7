"""Each line of real files counts once, whatever is done to them."""

import gzip
import os

import pytest

from collector.logs.files import BLOCK_BYTES, LogFileError
from collector.logs.following import LINGER_SECONDS, MISSING_SECONDS, positions_in
from collector.logs.positions import HEAD_LINES
from tests.collector.logs.stored_log import BEGIN, append, compress, copy, copytruncate, lines, once, rename

running_or_off = pytest.mark.parametrize("is_off", [False, True], ids=["running", "off"])
each_rotation = pytest.mark.parametrize("rotate", [rename, copytruncate])


@pytest.fixture
def log(path, follow):
    """A log that has counted the line ``a``, while ``b`` waits."""
    followed = follow(path)
    append(path, lines("a"))
    followed.poll()
    append(path, lines("b"))
    return followed


def test_a_new_source_starts_after_the_last_whole_line(path, follow):
    append(path, lines("older"))
    compress(rename(path))
    append(path, lines("old a")[:-30])
    log = follow(path)
    append(path, lines("a")[-30:])
    log.poll()
    assert log.good == once("a")


def test_lines_from_the_future_count_at_their_arrival_but_not_in_a_backlog(path, follow):
    log = follow(path)
    append(path, lines("a", log.now + 3_600, status=503))
    (reading,) = log.poll().submission.by_part
    assert reading.at == log.now

    log.stop()
    append(path, lines("b", log.now + 3_600, status=503))
    log.poll(after=1_800)
    append(path, lines("c", log.now + 3_600, status=503))
    log.poll()
    assert (log.failed, log.unreadable) == (once("a c"), 1)


def test_lines_that_were_read_but_not_stored_are_read_again(log):
    log.count()
    log.stop()
    log.poll()
    assert log.good == once("a b")


@running_or_off
@each_rotation
@pytest.mark.parametrize("is_compressed", [False, True])
def test_a_rotated_file_is_finished(path, log, rotate, is_compressed, is_off):
    if is_off:
        log.stop()
    rotated = rotate(path)
    if is_compressed:
        compress(rotated)
    append(path, lines("c d e"))
    for _ in range(3):
        assert log.poll(after=LINGER_SECONDS + 1).problem is None
        assert log.good == once("a b c d e")


@running_or_off
def test_a_server_may_keep_its_position_in_a_truncated_file(path, follow, is_off):
    log = follow(path)
    with path.open("wb", buffering=0) as server:  # without O_APPEND
        server.seek(2 * BLOCK_BYTES + 7)
        for before, after in ("ab", "cd", "ef"):
            server.write(lines(before).encode())
            log.poll()
            server.write(lines(after).encode())
            if is_off:
                log.stop()
            compress(copytruncate(path))
    log.poll()
    assert (log.good, log.unreadable) == (once("a b c d e f"), 0)


def test_a_truncation_while_the_file_is_looked_at_counts_nothing_twice(path, log, monkeypatch):
    def fstat_and_then_rotate(descriptor):
        monkeypatch.undo()
        status = os.fstat(descriptor)
        copytruncate(path)
        append(path, lines("c"))
        return status

    monkeypatch.setattr(os, "fstat", fstat_and_then_rotate)
    log.poll()
    log.poll()
    assert log.good == once("a b c")


@running_or_off
@pytest.mark.parametrize(("suffix", "pack"), [(".1", bytes), (".1.gz", gzip.compress)])
def test_a_half_written_copy_is_neither_counted_nor_reported(path, log, suffix, pack, is_off):
    data = pack(path.read_bytes())
    for length in (0, 1, 2, 9, len(data) // 2, len(data) - 9, len(data) - 1, len(data)):
        path.with_name(path.name + suffix).write_bytes(data[:length])
        if is_off:
            log.stop()
        counted = log.poll()
        assert (counted.problem, counted.warnings, log.good) == (None, (), once("a b"))


@pytest.mark.parametrize("name", ["access.log.{}", "access.log-2024030{}", "access-2024-03-0{}T10-00-00.000.log"])
def test_several_rotations_while_off_lose_nothing(path, log, name):
    log.stop()
    for number, host in enumerate("cde", 1):
        compress(path.rename(path.with_name(name.format(number))))
        append(path, lines(host))
    log.poll(after=3 * 86_400)
    assert log.good == once("a b c d e")


def test_a_file_in_olddir_is_followed_while_its_server_writes_to_it(path, log):
    (path.parent / "old").mkdir()
    moved = path.rename(path.parent / "old/access.log.1")
    for host in "cde":
        log.poll(after=LINGER_SECONDS - 1)
        append(moved, lines(host))
    log.poll()
    assert log.good == once("a b c d e")


def test_a_copy_in_olddir_is_finished_if_the_settings_name_that_folder(path, follow):
    (path.parent / "old").mkdir()
    log = follow(path, path.parent / "old/access.log")
    append(path, lines("a"))
    log.poll()
    append(path, lines("b"))
    copy(path).rename(path.parent / "old/access.log.1")
    log.count()
    log.stop()
    path.write_text(lines("c"))
    log.poll()
    assert log.good == once("a b c")


@running_or_off
@pytest.mark.parametrize("content", ["a b c", "c"])
def test_of_a_replaced_file_only_the_new_lines_count(path, log, content, is_off):
    log.poll()
    if is_off:
        log.stop()
    append(path.with_name("new"), lines(content))
    path.with_name("new").replace(path)
    log.poll()
    assert log.good == once("a b c")


def test_a_backup_that_the_glob_selects_is_not_counted_after_a_rotation(path, follow):
    log = follow(f"{path}*")
    append(path, lines("a"))
    copy(path, ".bak")
    log.poll()
    append(path, lines("b"))
    compress(rename(path))
    log.stop()
    log.poll()
    assert log.good == once("a b")


@each_rotation
@pytest.mark.parametrize("checks", [1, HEAD_LINES])
@pytest.mark.parametrize("is_seen_before", [False, True])
def test_two_servers_may_begin_with_the_same_lines(tmp_path, follow, rotate, checks, is_seen_before):
    log = follow(tmp_path / "*.log")
    for name, hosts in (("two.log", ""), ("one.log", "a b")):
        append(tmp_path / name, lines("health " * checks + hosts))
        if is_seen_before:
            log.poll()
    log.stop()
    for name, hosts in (("two.log", "c"), ("one.log", "d")):
        append(tmp_path / name, lines(hosts))
        compress(rotate(tmp_path / name))
    log.poll()
    assert log.good == once("health " * 2 * checks + "a b c d")


def test_a_torn_line_waits_for_its_end_across_a_restart(path, log):
    append(path, lines("c", status=503)[:-20])
    log.poll()
    assert not log.failed
    log.stop()
    append(path, lines("c", status=503)[-20:])
    log.poll()
    assert (log.failed, log.unreadable) == (once("c"), 0)


@pytest.mark.parametrize("length", [70_000, BLOCK_BYTES, 2 * BLOCK_BYTES + 1])
@pytest.mark.parametrize("is_compressed", [False, True])
def test_an_endless_line_is_skipped_with_its_end(path, follow, length, is_compressed):
    log = follow(path)
    append(path, "x" * length)
    log.poll()
    log.stop()
    append(path, lines("end a"))
    if is_compressed:
        compress(rename(path))
    log.poll()
    assert (log.good, log.unreadable) == (once("a"), 1)


def test_a_file_that_is_added_to_the_settings_starts_at_its_end_and_the_others_go_on(path, log):
    log.stop()
    rename(path)
    append(path, lines("c"))
    added = path.with_name("added.log")
    append(added, lines("old"))
    log.settings["files"] = (path, added)
    log.poll()
    append(added, lines("d"))
    log.poll()
    assert log.good == once("a b c d")


def test_an_archive_from_before_the_source_began_is_left_to_the_past(path, log):
    archive = path.with_name("access.log.9")
    append(archive, lines("old"))
    os.utime(archive, (BEGIN - 3_600, BEGIN - 3_600))
    log.poll()
    assert log.good == once("a b")


def test_a_missing_file_is_a_problem_and_goes_on_when_it_is_back(path, log):
    log.stop()
    away = path.rename(path.with_name("away"))
    for _ in range(2):
        assert log.poll(after=MISSING_SECONDS + 1).problem.code == "no_such_file"
    away.rename(path)
    log.poll()
    assert log.good == once("a b")


def test_the_position_of_a_deleted_file_is_forgotten(path, log):
    rename(path).unlink()
    append(path, lines("c"))
    for _ in range(4):
        log.poll(after=MISSING_SECONDS + 1)
    assert len(positions_in(log.bookmarks)) == 1


def test_the_time_off_is_skipped_for_as_long_as_the_rotated_file_is_away(path, log, tmp_path_factory):
    log.stop()
    away = path.rename(tmp_path_factory.mktemp("old") / "access.log.1")
    append(path, lines("c"))
    time_off = (log.now, log.now + 3600)
    assert log.poll(after=3600).skipped == (time_off,)
    log.stop()
    assert log.poll(after=MISSING_SECONDS + 1).skipped == (time_off,)
    away.rename(path.with_name("access.log.1"))
    assert log.poll().skipped == ()


def test_the_time_off_is_skipped_if_the_archive_is_cut_short(path, log):
    append(path, lines(" ".join(map(str, range(5_000)))))
    log.poll()
    log.stop()
    append(path, lines(" ".join(map(str, range(5_000, 10_000)))))
    packed = gzip.compress(path.read_bytes())
    path.with_name("access.log.1.gz").write_bytes(packed[: len(packed) * 3 // 4])
    os.utime(path.with_name("access.log.1.gz"), (log.now, log.now))  # it is not still being written
    path.write_bytes(b"")
    assert log.poll(after=3600).skipped == ((log.now - 3600, log.now),)
    path.with_name("access.log.1.gz").write_bytes(packed)
    assert log.poll().skipped == ()


def test_the_time_in_which_a_file_was_missing_is_skipped_if_another_replaces_it(path, log):
    log.stop()
    path.unlink()
    since = log.now
    log.poll(after=3600)
    log.stop()
    other = path.with_name("other.log")
    other.touch()
    log.settings["files"] = (other,)
    assert log.poll().skipped == ((since, log.now),)


def test_nothing_is_skipped_by_rotation_or_by_deleting_old_files(path, log):
    for _ in range(2):
        log.stop()
        path.with_name("access.log.1.gz").unlink(missing_ok=True)
        path.with_name("access.log.1.gz").write_bytes(gzip.compress(path.read_bytes()))
        path.unlink()
        append(path, lines(str(log.now)))
        assert log.poll(after=3600).skipped == ()
    path.unlink()
    path.touch()
    log.poll()
    log.poll(after=2 * LINGER_SECONDS)
    assert log.poll(after=3600).skipped == ()


def test_a_damaged_archive_is_reported_and_stops_no_other_file(path, log):
    path.with_name("access.log.2.gz").write_bytes(gzip.compress(lines("x y").encode())[:-4])
    (warning,) = log.poll().warnings
    assert "access.log.2.gz is damaged" in warning
    assert log.good == once("a b")


def test_a_pipe_is_refused_without_waiting_for_a_writer(tmp_path, follow):
    os.mkfifo(tmp_path / "pipe.log")
    with pytest.raises(LogFileError, match="is a pipe"):
        follow(tmp_path / "pipe.log")


@pytest.mark.slow
def test_a_backlog_is_reported_and_can_be_resumed_in_its_archive(path, follow):
    log = follow(path)
    append(path, lines("a") * 220_000)
    log.now += 60
    assert "backlog" in log.store(log.count()).warnings[0]
    compress(rename(path))
    log.stop()
    log.store(log.count())
    log.stop()
    assert log.poll().warnings == ()
    assert log.good == {"a": 220_000}


@pytest.mark.parametrize(("patterns", "has_left"), [(["web*.log"], True), (["web1.log", "web2.log"], False)])
def test_a_removed_file_has_left_unless_the_settings_name_it(tmp_path, follow, patterns, has_left):
    removed, rotated = files = [tmp_path / "web1.log", tmp_path / "web2.log"]
    log = follow(*(tmp_path / pattern for pattern in patterns))
    for file in files:
        append(file, lines(file.stem))
    assert {parts.writer for parts in log.poll().submission.by_part} == set(map(str, files))
    removed.unlink()
    rename(rotated)
    log.poll(after=LINGER_SECONDS + 1)
    assert log.poll().left_writers == ((str(removed),) if has_left else ())
