"""Logs are found and read as people save them."""

import bz2
import gzip
import io
import lzma

import pytest

from collector.logs.files import BLOCK_BYTES, LogFileError, find_files, read_chunks
from collector.logs.unpacking import zstd
from collector.logs.verdicts import Verdict
from tests.collector.logs.sample_lines import Request, blocks_of, good, judged, line
from tests.collector.logs.stored_log import BEGIN, lines
from tests.collector.memory_cap import error_under_cap

TEXT = line() * 3
DATA = TEXT.encode()
GOOD = good("acme.test")
UNREADABLE = Request(Verdict.UNREADABLE)
SAVED = {
    "gzip": gzip.compress(DATA),
    "joined gzip files": gzip.compress(line().encode()) * 3,
    "bzip2": bz2.compress(DATA),
    "xz": lzma.compress(DATA),
    "zstd": zstd.compress(DATA),
    "zstd in frames": zstd.compress(line().encode()) * 3,
    "pzstd": b"\x50\x2a\x4d\x18\x04\0\0\0size" + zstd.compress(DATA),
    "padded gzip": gzip.compress(DATA) + bytes(5000),
    "byte order mark": TEXT.encode("utf-8-sig"),
    "PowerShell": TEXT.replace("\n", "\r\n").encode("utf-16"),
    "Latin-1": line(agent="café").encode("latin-1") * 3,
    "blank lines": DATA.replace(b"\n", b"\n\n \t\n"),
    "no last line feed": DATA.rstrip(),
    "zeros after copytruncate": bytes(100_000) + DATA,
}


def content_of(path):
    return b"".join(chunk for chunk, _ in read_chunks(path))


def read(folder, data):
    path = folder / "access.log"
    path.write_bytes(data)
    return judged(*blocks_of(content_of(path), BLOCK_BYTES))


@pytest.mark.parametrize("way", SAVED)
def test_the_way_of_saving_changes_no_count(tmp_path, way):
    assert read(tmp_path, SAVED[way]) == [GOOD] * 3


@pytest.mark.parametrize("name", ["nginx", "caddy"])
def test_a_torn_last_line_is_unreadable(tmp_path, name):
    assert read(tmp_path, (line(name) + line(name)[:-15]).encode()) == [GOOD, UNREADABLE]


def test_a_file_of_several_blocks_loses_no_line(tmp_path):
    data = line(agent="a" * 3000).encode()
    count = 2 * BLOCK_BYTES // len(data) + 1
    assert read(tmp_path, data * count) == [GOOD] * count


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_block_may_end_at_any_byte(encoding):
    text = line(host="bücher.test", agent="🛒") * 2
    data = text.replace("\n", "\r\n").encode(encoding)
    for size in range(1, len(data)):
        assert "".join(blocks_of(data, size)) == text


@pytest.mark.parametrize("size", [5000, BLOCK_BYTES])
@pytest.mark.parametrize(("length", "expected"), [(65_536, GOOD), (65_537, UNREADABLE), (200_000, UNREADABLE)])
def test_a_line_over_64_kb_is_unreadable_and_spares_its_neighbours(size, length, expected):
    long_line = line(agent="a" * (length - len(line(agent="").rstrip())))
    assert judged(*blocks_of((line() + long_line + line()).encode(), size)) == [GOOD, GOOD, expected]


def found_among(folder, files):
    for name, data in files.items():
        (folder / name).write_bytes(data)
    paths, copies = find_files([f"{folder}/*", f"{folder}/log"])
    return sorted(path.name for path in paths), {copy.name: original.name for copy, original in copies.items()}


def test_each_log_is_found_once(tmp_path):
    (tmp_path / "log.current").symlink_to("log")
    (tmp_path / "log.d").mkdir()
    assert found_among(tmp_path, {"log": DATA, "empty": b""}) == (["empty", "log"], {})


@pytest.mark.parametrize("length", [300, 4096, 8192, 20_000])
def test_a_file_with_which_another_begins_is_a_copy(tmp_path, length):
    data = DATA * 100
    copies = {
        "earlier": data[:length],
        "log.current": data,
        "a.zst": zstd.compress(data),
        "log.gz": gzip.compress(data)[:-20],
        "log.bz2": bz2.compress(data)[:20],
    }
    assert found_among(tmp_path, {"log": data, **copies}) == (["log"], dict.fromkeys(copies, "log"))


def test_files_that_only_begin_alike_or_are_named_alike_are_no_copies(tmp_path):
    files = {"log": DATA * 100 + b"a\n", "log.gz": gzip.compress(b"b\n"), "other": DATA * 100 + b"c\n"}
    assert found_among(tmp_path, files) == (list(files), {})


@pytest.mark.parametrize("target", ["nowhere", "link"])
def test_a_broken_link_is_named(tmp_path, target):
    (tmp_path / "link").symlink_to(target)
    with pytest.raises(LogFileError, match=f"link is a link to .*{target}, which is not there"):
        found_among(tmp_path, {"log": DATA})


@pytest.mark.parametrize("pack", [bytes, zstd.compress])
def test_a_dash_is_standard_input(monkeypatch, pack):
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(pack(DATA))))
    (path,) = find_files(["-"]).paths
    assert content_of(path) == DATA


@pytest.mark.slow
@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress, zstd.compress])
@pytest.mark.parametrize("junk", [b"\n", b"x", b"# junk\n", DATA], ids=len)
def test_an_archive_of_filler_is_refused_before_any_is_parsed(path, pack, junk):
    path.write_bytes(pack(junk * (BLOCK_BYTES // len(junk))) * 500)
    with pytest.raises(LogFileError, match=r"access\.log (repeats the same text|expands to over|has shorter lines)"):
        next(read_chunks(path))


@pytest.mark.slow
def test_zeros_in_small_frames_are_filler_too(path):
    path.write_bytes(zstd.compress(bytes(100_000)) * 2_000)
    with pytest.raises(LogFileError, match="128 MiB of zeros"):
        content_of(path)


def test_a_burst_of_identical_requests_is_no_filler(path):
    data = line().encode() * 20_000 + line(status=503).encode() * 20_000
    path.write_bytes(gzip.compress(data, 1))
    assert content_of(path) == data


def test_a_zstd_file_with_a_long_window_is_not_called_damaged(tmp_path):
    packer = zstd.ZstdCompressor(options={zstd.CompressionParameter.window_log: 28})
    with pytest.raises(LogFileError, match="zstd -d --long=31"):
        read(tmp_path, packer.compress(DATA) + packer.flush())


@pytest.mark.slow
@pytest.mark.parametrize("pack", [gzip.compress, pytest.param(lzma.compress, marks=pytest.mark.slow), zstd.compress])
@pytest.mark.parametrize("zeros", [0, 20 * BLOCK_BYTES])
def test_an_archive_of_nothing_but_health_checks_is_read(path, pack, zeros):
    data = bytes(zeros) + "".join(lines("health", BEGIN + second) * 1000 for second in range(150)).encode()
    path.write_bytes(pack(data))
    assert len(content_of(path)) == len(data)


@pytest.mark.parametrize("way", ["gzip", "bzip2", "xz", "zstd", "zstd in frames"])
def test_an_archive_that_is_cut_off_is_refused(tmp_path, way):
    with pytest.raises(LogFileError, match=r"access\.log is damaged or cut off"):
        read(tmp_path, SAVED[way][:-12])


@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress, zstd.compress])
def test_damage_in_a_later_frame_does_not_pass_for_the_end(tmp_path, pack):
    with pytest.raises(LogFileError, match="is damaged or cut off"):
        read(tmp_path, pack(DATA) + b"?" + pack(DATA)[1:])


def xz_with_window(mebibytes):
    return lzma.compress(DATA, filters=[{"id": lzma.FILTER_LZMA2, "dict_size": mebibytes * 2**20, "preset": 0}])


@pytest.mark.slow
def test_an_xz_file_may_have_a_window_of_128_mb(tmp_path):
    assert read(tmp_path, xz_with_window(128)) == [GOOD] * 3


HOSTILE = {
    "zeros": (lambda: zstd.compress(bytes(BLOCK_BYTES)) * 10_000, "MiB of zeros"),
    "one line": (lambda: bz2.compress(b"x" * BLOCK_BYTES) * 10_000, "expands to over"),
    "window": (lambda: xz_with_window(192), "needs over 128 MB of memory"),
    "damage": (lambda: gzip.compress(DATA)[:30] + b"\xff" * BLOCK_BYTES, "is damaged"),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", HOSTILE)
def test_a_hostile_archive_is_refused_quickly_and_in_little_memory(path, kind):
    make, cause = HOSTILE[kind]
    path.write_bytes(make())
    setup = "from pathlib import Path; from collector.logs.files import read_chunks"
    assert cause in error_under_cap(setup, f"for _ in read_chunks(Path({str(path)!r})): pass", mebibytes=64)


def test_a_zip_archive_is_refused_with_the_program_that_unpacks_it(tmp_path):
    with pytest.raises(LogFileError, match="unpack it with unzip"):
        read(tmp_path, b"PK\x03\x04" + bytes(20))


def test_blank_lines_are_filler_whatever_lies_between_them(path):
    path.write_bytes(gzip.compress(b"".join(b"\n" * 3000 + b"%06x" % (7919 * number) for number in range(1000))))
    with pytest.raises(LogFileError, match="has shorter lines than a log does"):
        next(read_chunks(path))
