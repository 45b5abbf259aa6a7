"""No report goes by itself before its counts are in and the engine can store that it went."""

import contextlib

import pytest

from cfa.customers.closing import PATIENCE_SECONDS, START_PATIENCE_SECONDS
from cfa.customers.documents import unpack
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.rendering.page import render
from cfa.state import file as state_file
from cfa.state.file import NotStoredError
from cfa.uptime.record import Loss
from fivenines_core.model import unknown_events
from fivenines_core.wire.progress import ReadProgress, UnknownTime, Unstored
from tests.cfa.customers.office import CLOSED_AT, DECEMBER, office_in
from tests.collector.ledger.ledger_samples import no_writes

SETTINGS = """
services:
  shop: {url: "https://shop.example/", clients: {log: shop.log}}
notify: {mail: {to: ops@example.org, server: "mail.example:25"}}
slas:
  standard: {target: 99.9 %, credits: {99.9 %: 10 %}, send: automatically}
  probed: {target: 99.9 %, uptime_from: [checks], send: automatically}
customers:
  acme: {sla: standard, services: [shop], to: it@acme.example}
  birch: {sla: probed, services: [shop], to: it@birch.example}
"""
EVENING = DECEMBER.end - 6 * 3600
OWED_END = UnknownTime("shop", EVENING, DECEMBER.end, "owed")


@pytest.fixture
async def office(tmp_path):
    async with office_in(tmp_path, SETTINGS) as office:
        yield office


def read_until(office, until):
    office.progress = {"shop": {"shop/log": ReadProgress(source="clients", until=until)}}


async def released(office):
    await office.closing.release_automatic()
    return sorted(report.customer for report in office.sent.waiting())


async def announced(office):
    """Return the drafts that one round of the background task announces, or None if it puts that off."""
    told = []
    sleeps = []

    async def announce(waiting, _ready_at):
        told.append(waiting)

    async def sleep(seconds):
        sleeps.append(seconds)
        if len(sleeps) > 1:
            raise TimeoutError

    with contextlib.suppress(TimeoutError):
        await office.closing.run(announce, sleep)
    return told[0] if told else None


async def test_an_unread_end_holds_a_report_until_it_has_been_read(office):
    read_until(office, EVENING)
    assert await released(office) == ["birch"]
    await office.start(SETTINGS)
    assert await released(office) == ["birch"]
    read_until(office, CLOSED_AT)
    assert await released(office) == ["acme", "birch"]


async def test_an_end_that_was_skipped_holds_a_report_although_the_source_is_up_to_date(office):
    read_until(office, CLOSED_AT)
    office.lost = {"shop": [Loss("clients", "unreadable", "", [(EVENING, CLOSED_AT - 60)])]}
    assert await released(office) == ["birch"]


async def test_a_server_that_was_not_scraped_holds_a_report_anywhere_in_the_period(office):
    read_until(office, CLOSED_AT)
    hole = (DECEMBER.start + 86_400, DECEMBER.start + 90_000)
    office.lost = {"shop": [Loss("clients", "unscraped", "", [hole])]}
    assert await released(office) == ["birch"]
    assert (await office.acme()).lines[0].unknown == (UnknownTime("shop", *hole, "unscraped"),)


async def test_one_unread_service_holds_a_combined_report(tmp_path):
    settings = SETTINGS.replace("services:\n", "services:\n  api: https://api.example/\n")
    settings = settings.replace("standard: {", "standard: {combined: true, ")
    async with office_in(tmp_path, settings.replace("[shop], to: it@acme", "[api, shop], to: it@acme")) as office:
        read_until(office, EVENING)
        assert await released(office) == ["birch"]
        (line,) = (await office.acme()).lines
        assert (line.unknown, line.is_unknown_decisive) == ((OWED_END,), True)
        read_until(office, CLOSED_AT)
        assert await released(office) == ["acme", "birch"]


async def test_an_unread_end_that_could_change_nothing_holds_nothing(office):
    read_until(office, DECEMBER.end - 600)
    assert await released(office) == ["acme", "birch"]
    assert not (await office.acme()).lines[0].is_unknown_decisive


async def test_a_long_unread_end_is_named_although_the_highest_credit_is_owed(office):
    office.outages = [office.outage(EVENING - 7_200, EVENING)]
    read_until(office, EVENING)
    assert await released(office) == ["acme", "birch"]
    assert (await office.acme()).lines[0].unknown == (OWED_END,)


async def test_a_report_does_not_go_in_the_middle_of_a_backlog(office):
    office.outages = [office.outage(EVENING - 7_200, EVENING)]
    read_until(office, EVENING)
    office.late_counts_at = office.now
    assert await released(office) == ["birch"]
    office.now += 1
    assert await released(office) == ["acme", "birch"]


@pytest.mark.slow
async def test_operator_and_customer_read_that_the_time_is_unread(office):
    read_until(office, EVENING)
    draft, _ = (await office.desk.drafts(DECEMBER)).drafts
    sentence = (
        "6 h of shop is unknown, because its requests have not been read yet: from 31 Dec 18:00 to 1 Jan 00:00 UTC."
    )
    (warning,) = unknown_events.owed_sentences(unknown_events.of_customers([draft.row], reading_past=()), "UTC")
    assert warning.startswith(sentence)
    letter = " ".join(render(unpack(draft.document)).split())
    assert sentence in letter
    assert "By what we have measured, no credit is due." in letter
    assert "no verdict" in one_line_summary(unpack(draft.document))


async def test_a_running_period_does_not_miss_the_counts_that_are_on_their_way(office):
    office.now = DECEMBER.end - 1
    read_until(office, office.now - 60)
    assert (await office.acme()).lines[0].unknown == ()


@pytest.mark.parametrize(
    ("unstored", "at_first"),
    [
        (Unstored(problem="database or disk is full"), []),
        (Unstored(frozenset({("shop", "clients")})), ["birch"]),
        (Unstored(frozenset({("other", "clients")})), ["acme", "birch"]),
    ],
)
async def test_a_report_waits_until_its_counts_are_stored(office, unstored, at_first):
    office.unstored = unstored
    assert await released(office) == at_first
    office.unstored = Unstored()
    assert await released(office) == ["acme", "birch"]


@pytest.mark.parametrize(("cause", "drafts"), [("unread", 1), ("unstored", 2)])
async def test_the_ticket_comes_if_the_counts_take_an_hour(office, cause, drafts):
    if cause == "unread":
        read_until(office, EVENING)
    else:
        office.unstored = Unstored(problem="database or disk is full")
    assert await announced(office) is None
    office.now += PATIENCE_SECONDS
    assert await announced(office) == {"2026-12": drafts}

    await office.start(SETTINGS)
    assert await announced(office) is None
    office.now += START_PATIENCE_SECONDS
    assert await announced(office) == {"2026-12": drafts}


async def test_nothing_is_released_while_the_engines_disk_is_full(office, monkeypatch):
    monkeypatch.setattr(state_file, "RETRY_SECONDS", 0.0)
    with no_writes():
        assert await released(office) == []  # this very write finds the disk full
        with pytest.raises(NotStoredError, match="cannot write to its disk"):
            await office.send()
        assert office.database.customer_reports() == []
        office.now += PATIENCE_SECONDS
        assert await announced(office) == {"2026-12": 2}
    assert await released(office) == ["acme", "birch"]


async def test_sending_again_is_refused_while_the_engines_disk_is_full(office):
    await office.send()
    await office.deliver(refusal="550 no such user")
    with no_writes(), pytest.raises(NotStoredError):
        await office.send()
    assert office.sent.waiting() == []
