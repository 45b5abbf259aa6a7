"""The lines that were there before counting began."""

import os

import pytest

from collector.ledger.columns import COUNTS
from collector.logs import past_lines
from collector.logs.files import LogFileError
from collector.logs.past_lines import PastLines
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import OUTCOMES
from tests.collector.logs.stored_log import BEGIN, append, compress, copy, copytruncate, lines, once, rename

SINCE = BEGIN - 3_600
REFUSALS = OUTCOMES.index(Outcome.CUSTOMER_FAULT)


def past_of(log, **settings):
    past = PastLines(log.config, log.bookmarks, log.published, **settings)
    while past.read_some(SINCE, log.now) < 1:
        pass
    return past.counts(SINCE, BEGIN)


def rows_of(past):
    """Return the seconds after ``SINCE``, the table, and the good and failed requests."""
    rows = past.rows.tolist()
    return sorted((start - SINCE, past.series[index].resource, good, failed) for start, index, good, failed, _ in rows)


def test_the_past_has_the_refusals_of_a_tenant_but_not_those_of_a_scanner(path, follow):
    append(path, lines("a", SINCE) + lines("a a scan", SINCE + 600, status=403) + lines("a", SINCE + 900))
    refused = {start - SINCE: table[COUNTS][REFUSALS].sum() for start, table in past_of(follow(path)).tables()}
    assert refused == {0: 0, 600: 2, 900: 0}


def test_the_past_is_summed_by_interval_and_only_intervals_with_requests_are_watched(path, follow):
    append(path, lines("a", SINCE - 1) + lines("a b", SINCE) + lines("a", SINCE + 299, status=503))
    compress(rename(path))
    append(path, lines("a", SINCE + 910) + lines("scan", SINCE + 910, status=404))
    past = past_of(follow(path))
    assert rows_of(past) == [(0, "shop/a", 1, 1), (0, "shop/b", 1, 0), (900, "shop/a", 1, 0)]
    assert past.watched == [(SINCE, SINCE + 300), (SINCE + 910, SINCE + 911)]


@pytest.mark.parametrize(("share", "tables"), [(0.05, set()), (0.01, {"shop/", "shop/a"})])
def test_the_past_has_the_slots_that_a_contract_needs(path, follow, share, tables):
    append(path, lines("a b", SINCE) * 99 + lines("a", SINCE + 59, status=503))
    slots = past_of(follow(path), kept_share=share).slots
    assert {slots.keys[key].resource for key in slots.key} == tables


@pytest.mark.parametrize("rotate", [copy, rename, copytruncate, lambda path: compress(rename(path))])
def test_a_line_belongs_either_to_the_past_or_to_the_present(path, follow, rotate):
    append(path, lines("before", SINCE))
    log = follow(path)
    append(path, lines("after", SINCE))
    rotate(path)
    log.poll()
    assert rows_of(past_of(log)) == [(0, "shop/before", 1, 0)]
    assert log.good == once("after")


def test_a_backup_adds_nothing(path, follow):
    append(path, lines("a", SINCE))
    copy(path, ".bak")
    rename(path)
    assert rows_of(past_of(follow(f"{path}*"))) == [(0, "shop/a", 1, 0)]


def test_the_busiest_and_the_published_parts_are_named(path, follow):
    append(path, lines("a b b shown", SINCE))
    past = past_of(follow(path, parts_max=1, published=["shown"]))
    assert rows_of(past) == [(0, "shop/b", 2, 0), (0, "shop/other", 1, 0), (0, "shop/shown", 1, 0)]


def test_the_time_before_the_log_had_hosts_is_unwatched(path, follow):
    append(path, lines("a", SINCE, name="combined") + lines("a", SINCE + 600))
    assert past_of(follow(path)).watched == [(SINCE + 600, SINCE + 601)]


def test_a_line_from_1970_does_not_make_the_time_without_hosts_watched(path, follow):
    append(path, lines("a", 41) + lines("a", SINCE, name="combined") + lines("a b", SINCE + 600))
    assert past_of(follow(path)).watched == [(SINCE + 600, SINCE + 601)]


def test_a_file_from_before_the_wanted_time_is_not_read(path, follow):
    append(path, "what?\n" * 10)
    os.utime(rename(path), (SINCE - 1, SINCE - 1))
    past = past_of(follow(path))
    assert (rows_of(past), past.watched) == ([], [])


@pytest.mark.parametrize(
    ("text", "cause"),
    [(lines("a") + "what?\n" * 10, "not understood"), (lines("a", name="combined"), "has a host")],
    ids=["unreadable", "no host"],
)
def test_a_past_that_would_look_too_good_is_refused(path, follow, text, cause):
    append(path, text)
    with pytest.raises(LogFileError, match=cause):
        past_of(follow(path))


def test_a_truncation_in_the_middle_has_the_past_read_again(path, follow, monkeypatch):
    monkeypatch.setattr(past_lines, "STEP_SECONDS", -1)
    append(path, lines("a", SINCE, agent="x" * 10_000) * 150)
    log = follow(path)
    past = PastLines(log.config, log.bookmarks, ())
    assert 0 < past.read_some(SINCE, BEGIN) < 1
    copytruncate(path)
    with pytest.raises(LogFileError, match="was rotated"):
        past.read_some(SINCE, BEGIN)
    assert rows_of(past_of(log)) == [(0, "shop/a", 150, 0)]
