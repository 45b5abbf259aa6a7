"""Lines that depend on earlier ones count alike wherever a block or a batch ends."""

import pytest

from tests.collector.logs.lines.samples import KNOWN, TABLES, WRAPPERS, Sample, cri, docker, journald, text_of, verdicts
from tests.collector.logs.sample_lines import blocks_of, judged
from tests.collector.logs.stored_log import Pushed, append, once, rename

NGINX, IIS, CSV = KNOWN["nginx"], TABLES["iis"], TABLES["csv"]
SHORT = Sample("$status $host 2024-03-04 10:00:02", "#Fields: sc-status cs-host date time")
GOOD = NGINX.line(host="a")
LONG = NGINX.line(host="b", status=503, path="/" + "x" * 20_000)
FIRST, SECOND, LAST = LONG[:16_384], LONG[16_384:32_768], LONG[32_768:]
IN_PIECES = [cri(FIRST, "P"), cri(SECOND, "P"), cri(LAST), cri(GOOD)]
STREAMS = {
    "cri": IN_PIECES,
    "cri with an empty last piece": [cri(GOOD), cri(LONG, "P"), cri("")],
    "cri with two streams": [cri(FIRST, "P"), cri(GOOD, stream="stderr"), cri(SECOND, "P"), cri(LAST)],
    "cri from a shipper": list(map(WRAPPERS["vector"], IN_PIECES)),
    "docker": [docker(GOOD), docker(FIRST, end=""), docker(SECOND, end=""), docker(LAST)],
    "journald": [journald(FIRST, CONTAINER_PARTIAL_MESSAGE="true"), journald(SECOND + LAST), journald(GOOD)],
    "csv": [CSV.header, CSV.line(host="b", status=503, agent='1\n""2"",\n\n3\n'), CSV.line(host="a", agent="4\n5")],
    "csv with a header in a cell": [
        CSV.header,
        CSV.line(host="b", status=503, agent="\ntime,status\n"),
        CSV.line(host="a"),
    ],
    "w3c": ["#Version: 1.0", IIS.header, IIS.line(host="a"), SHORT.header, SHORT.line(host="b", status=503)],
}


@pytest.mark.slow
@pytest.mark.parametrize("name", STREAMS)
def test_a_stream_may_be_cut_after_any_line(name):
    lines = text_of(*STREAMS[name]).splitlines(keepends=True)
    in_two = [["".join(lines[:cut]), "".join(lines[cut:])] for cut in range(len(lines))]
    for blocks in [*in_two, lines]:
        assert verdicts(judged(*blocks)).replace(" note", "") == "failed good"
        log = Pushed()
        for block in blocks:
            log.push(block)
        assert (log.good, log.failed, log.unreadable) == (once("a"), once("b"), 0)


def test_pieces_that_add_up_to_too_much_are_one_unreadable_line():
    assert verdicts(NGINX.read(*[cri(FIRST, "P")] * 5, cri(LAST), cri(GOOD))) == "good unreadable"


def test_a_piece_whose_end_never_comes_holds_no_other_line_back():
    log = Pushed()
    log.push(text_of(cri("what?", "P", "stderr"), cri(LONG)))
    assert log.failed == once("b")


def test_a_stray_quote_holds_no_other_row_back():
    log = Pushed()
    log.push(text_of(CSV.header, 'torn,"row', "2024-03-04T10:00:02Z,-,PUT,b,/,-,503"))
    assert (log.failed, log.unreadable) == (once("b"), 1)


def test_two_stray_quotes_do_not_make_one_cell_of_the_rows_between_them():
    rows = [f"2024-03-04T10:00:02Z,-,PUT,a,/,{end}" for end in ('"x,200', "-,503", 'x",200')]
    assert "failed" in verdicts(CSV.read(*rows))


@pytest.mark.parametrize(("before", "table"), [([IIS.header, IIS.line()], SHORT), ([], CSV)], ids=["w3c", "csv"])
def test_a_file_is_followed_by_its_latest_header_from_the_middle_and_after_a_restart(path, follow, before, table):
    append(path, text_of(*before, table.header, *[table.line()] * 5_000))
    log = follow(path)
    for host in "ab":
        append(path, text_of(table.line(host=host, status=503)))
        log.poll()
        log.stop()
    assert (log.good, log.failed, log.unreadable) == ({}, once("a b"), 0)


def test_a_header_may_change_while_a_file_is_followed_or_rotated(path, follow):
    append(path, text_of(IIS.header))
    log = follow(path)
    for line in (IIS.line(host="a"), SHORT.header, SHORT.line(host="b")):
        append(path, text_of(line))
        log.poll()
    rotated = rename(path)
    append(path, text_of(IIS.header))
    for _ in range(2):
        append(rotated, text_of(SHORT.line(host="c")))
        append(path, text_of(IIS.line(host="d")))
        log.poll()
    assert (log.good, log.unreadable) == (once("a b c c d d"), 0)


def test_each_shipper_has_its_own_header():
    log = Pushed()
    log.push(IIS.header)
    log.push(SHORT.header, shipper="second")
    log.push(IIS.line(host="a"))
    log.push(SHORT.line(host="b"), shipper="second")
    assert log.good == once("a b")


@pytest.mark.parametrize(("setting", "failed", "unreadable"), [(None, "", 1), (IIS.header, "a", 0)])
def test_after_a_restart_pushed_rows_are_unreadable_unless_their_header_is_given(setting, failed, unreadable):
    log = Pushed(format=setting)
    log.push(IIS.header)
    log.restart()
    log.push(IIS.line(host="a", status=503))
    assert (log.failed, log.unreadable) == (once(failed), unreadable)


def test_a_header_without_a_status_ends_the_one_before():
    lines = [SHORT.header.replace("sc-status", "sc-bytes"), SHORT.line()]
    assert verdicts(SHORT.read(*lines)) == "note unreadable"


@pytest.mark.parametrize("wrapper", ["fluent bit", "vector", "docker", "cri"])
@pytest.mark.parametrize("name", ["iis", "cloudfront"])
def test_a_w3c_header_is_read_inside_a_wrapper(name, wrapper):
    table = TABLES[name]
    lines = map(WRAPPERS[wrapper], [table.header, table.line(), table.line(status=503)])
    assert verdicts(judged(text_of(*lines))) == "failed good note"


@pytest.mark.parametrize("size", [1, 50, 1_000])
@pytest.mark.parametrize("end", ["\r", "\r\n", "\r\r\n"])
def test_lines_may_end_with_carriage_returns(end, size):
    data = (GOOD + end + NGINX.line(status=503) + end).encode()
    assert verdicts(judged(*blocks_of(data, size))) == "failed good"


def test_a_followed_file_with_only_carriage_returns_is_not_one_good_request(path, follow):
    log = follow(path)
    append(path, f"{GOOD}\r" + f"{NGINX.line(status=503)}\r" * 9)
    log.poll()
    assert log.failed or not log.good
