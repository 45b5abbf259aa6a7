"""CSV that has passed through a spreadsheet or ``cat`` is understood, or unreadable."""

import gzip

import pytest

from tests.collector.logs.lines.samples import text_of, verdicts
from tests.collector.logs.sample_lines import judged
from tests.collector.logs.stored_log import append, once

AT = "2024-03-04 10:00:02"
FIRST, SECOND = "time,host,status,duration_ms", "time,host,duration_ms,status"
GOOD, FAILED = f"{AT},a,200,120", f"{AT},b,200,503"


def last_verdict(column, usual, duration, status=200, **settings):
    rows = [f"{AT};200;{usual}"] * 4 + [f"{AT};{status};{duration}"]
    return judged(text_of(f"time;status;{column}", *rows), part=None, **settings)[4].verdict.name.lower()


@pytest.mark.parametrize(
    ("column", "usual", "duration", "expected"),
    [
        ("request_time", "0,25", "31,5", "too_slow"),
        ("request_time", "0,250", "31,500", "too_slow"),
        ("request_time", "0,250", "1,500", "good"),
        ("request_time", "0.25", "1,500", "too_slow"),
        ("request_time", "2", "1.5", "good"),
        ("request_time", "0.25", "1h0m0s", "too_slow"),
        *(("duration_ms", "250", f"31{mark}500", "too_slow") for mark in ",. '\u00a0\u202f"),
        ("duration_ms", "250,5", "31.500,5", "too_slow"),
        ("duration_ms", "250.5", "1,231,500.5", "too_slow"),
        ("duration_ms", "250", "3.15E+04", "too_slow"),
        ("duration_ms", "250,5", "31,500", "good"),
        ("duration_ms", "250.125", "31.500", "good"),
        ("duration_ms", "250,125", "31,500", "unreadable"),
        ("request_time", "0.25", "inf", "unreadable"),
        ("duration_ms", "250", "#####", "unreadable"),
        *(("duration_ms", "250", nothing, "good") for nothing in ("", "-", "-1", "null")),
        ("request_time", "0.25", "0.100, 0.200 : 0.300", "good"),
    ],
)
def test_a_duration_is_understood_or_its_line_is_unreadable(column, usual, duration, expected):
    assert last_verdict(column, usual, duration, fails_after_seconds=30) == expected


def test_a_duration_that_decides_nothing_need_not_be_read():
    assert last_verdict("duration_ms", "250", "long") == "good"
    assert last_verdict("duration_ms", "250", "long", 503, fails_after_seconds=30) == "failed"


@pytest.mark.parametrize("between", ["\n", "\n\ufeff", "", "\ufeff", "\nsep=,\n", "\nRequests of March,,,\n\n"])
def test_a_further_header_is_taken_wherever_a_block_ends(between):
    lines = f"{FIRST}\n{GOOD}{between}{SECOND}\n{FAILED}\n".splitlines(keepends=True)
    for cut in (0, 1, len(lines) - 1):
        assert verdicts(judged("".join(lines[:cut]), "".join(lines[cut:]))).replace(" note", "") == "failed good"


def test_a_further_header_without_a_status_ends_the_one_before():
    assert verdicts(judged(text_of(FIRST, "time,host,duration_ms,code", FAILED))) == "note note unreadable"


def test_a_row_above_the_header_is_no_title():
    assert verdicts(judged(text_of(GOOD, "Export of 2024-03-04", FIRST, GOOD))) == "good note note unreadable"


def test_a_heading_may_have_a_slash():
    (request, _) = judged(text_of("Date/Time,URL/Path,Status,Bytes / s", f"{AT},/cart,200,7"), part="path")
    assert request.part == "cart"


@pytest.mark.parametrize("row", ["1709546402,time,status,200", "GET /a,time,status,b", "GET / 200,time,status,b"])
def test_a_request_cannot_pass_for_a_header(row):
    assert "good" in verdicts(judged(text_of(FIRST), text_of(row, GOOD)))


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
@pytest.mark.parametrize("title", [[], ["sep=,", "Requests"]])
def test_a_followed_file_keeps_its_latest_header_after_a_restart(path, follow, title, pack):
    within_a_cell = f'{AT},"x\n{FIRST}\n",200,200'
    path.write_bytes(pack(text_of(*title, FIRST, GOOD, SECOND, within_a_cell).encode()))
    log = follow(path)
    for _ in range(2):
        with path.open("ab") as file:
            file.write(pack(text_of(FAILED).encode()))
        log.poll()
        log.stop()
    assert (log.good, log.failed, log.unreadable) == ({}, once("b b"), 0)


def test_a_header_that_is_added_to_a_followed_file_stays_in_force(path, follow):
    append(path, text_of(FIRST))
    log = follow(path)
    for text in (text_of(GOOD, SECOND), text_of(FAILED)):
        append(path, text)
        log.poll()
    assert (log.good, log.failed) == (once("a"), once("b"))


@pytest.mark.parametrize("host", ["originalHost_s", "host_s"])
@pytest.mark.parametrize(
    ("durations", "expected"),
    [(["20", "0.004"], ["GAVE_UP", "LEFT_AT_ONCE"]), (["20000.0", "4"], ["GAVE_UP", "LEFT_AT_ONCE"])],
    ids=["version 2", "version 1"],
)
def test_without_a_listener_the_gateways_durations_show_their_unit(host, durations, expected):
    rows = [f"{AT},a.test,499,{duration}" for duration in durations]
    requests = judged(text_of(f"TimeGenerated,{host},httpStatus_d,timeTaken_d", *rows))
    assert [each.verdict.name for each in requests[:2]] == expected


def test_one_table_of_azure_may_have_rows_of_the_gateway_and_of_front_door():
    header = "TimeGenerated,listenerName_s,httpStatus_d,trackingReference_s,httpStatusCode_s"
    text = text_of(header, f"{AT},web,502,,", f"{AT},,502,,", f"{AT},,,0a,200")
    assert verdicts(judged(text)) == "failed failed good note"
