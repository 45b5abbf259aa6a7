"""Reports name a gap beside the verdict that it could change, and say how its time was counted."""

import json
from dataclasses import replace

import pytest

from cfa.reports.model.public_fields import from_document, to_document
from cfa.reports.rendering.customer_tables import customer_tables
from cfa.reports.rendering.gaps import gap_lines, gap_note
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.rendering.part_lines import parts_line
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.silent_week import BY_MINUTES, DEAD, DEAD_TIMES, WEEK, downtime_of, report_of, texts_of, words_of
from tests.cfa.uptime.quiet_weeks import DAY, HOUR

SILENCE = f"had no requests for 1 h 25 min, from {DEAD_TIMES}, when it usually has some."
IN_BRIEF = "a gap of 1 h 25 min"
MONDAY_MORNING = (WEEK.start + 8 * HOUR, WEEK.start + 9 * HOUR)


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_the_weekly_report_names_it_on_its_first_screen_and_in_its_subject(tmp_path):
    texts = texts_of(await report_of(), tmp_path, "html", "pdf", "csv")
    assert texts["subject"] == (
        f"Orders API met its objective, with 100 % uptime; {IN_BRIEF} without requests could change the result"
    )
    for name in ("html", "pdf", "mail.txt", "mail.html"):
        assert f"Gap: Orders API {SILENCE} That time is not counted as downtime." in texts[name][:600], name
    assert f"met its objective of 99.9 %; {IN_BRIEF} could change that" in texts["html"]
    assert "2026-09-29T10:15:00Z/2026-09-29T11:40:00Z" in texts["uptime.csv"]


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_a_statement_names_it_in_every_format(tmp_path):
    texts = texts_of(await report_of("api/oak", terms=BY_MINUTES), tmp_path, "html", "pdf", "xlsx")
    assert texts["subject"].endswith(f"met its target of 99.9 %; {IN_BRIEF} without requests could change the result")
    for name in ("html", "pdf", "mail.txt", "mail.html", "workbook.xlsx"):
        assert f"The service as a whole {SILENCE} That time is not counted as downtime." in texts[name], name
        assert "record it" not in texts[name]


@pytest.mark.slow
async def test_without_a_gap_nothing_is_said():
    report = await report_of(silences=())
    assert one_line_summary(report) == "Orders API met its objective, with 100 % uptime"
    assert "gap" not in render_mail_body(report, link="")[0].lower()


@pytest.mark.slow
async def test_it_stands_beside_the_count_of_tenants_that_met():
    assert parts_line(await report_of(), "api") == f"3 of 3 tenants met the objective; {IN_BRIEF} could change that"
    with_miss = await report_of(recorded=[downtime_of("api/oak", MONDAY_MORNING)])
    assert parts_line(with_miss, "api").endswith(f"{IN_BRIEF} could make more of them miss")


@pytest.mark.slow
async def test_after_a_miss_it_is_named_for_the_tenants_or_the_credit():
    weekly = await report_of(failing={"oak": MONDAY_MORNING})
    assert weekly.uptime[0].uptime_verdict == "missed"
    assert one_line_summary(weekly).endswith("could change the result for some customers")
    (missed,) = customer_tables(weekly)
    assert missed.rows[0].remark.endswith(f"not counting {IN_BRIEF}")

    statement = await report_of("api/oak", failing={"oak": MONDAY_MORNING})
    assert one_line_summary(statement).endswith(f"is due; {IN_BRIEF} without requests could change the credit")


@pytest.mark.slow
@pytest.mark.parametrize("lines", [(), ("api/oak",)])
async def test_a_long_gap_that_changes_nothing_is_named_without_casting_doubt(lines):
    report = await report_of(*lines, recorded=[downtime_of("api", (WEEK.start, WEEK.start + 3 * HOUR))])
    text = " ".join(render_mail_body(report, link="")[0].split())
    assert SILENCE in text
    assert "would add to the downtime, but not change " in text
    assert "could change" not in f"{one_line_summary(report)} {text}"


async def test_a_gap_that_could_cause_a_miss_only_at_its_longest_says_so():
    report = await report_of("api")
    line = replace(report.uptime[0], gaps=((DEAD[0], DEAD[0] + 420),), possible_gap_seconds=900)
    assert gap_note(line, report).endswith("up to 15 min. If it was an outage, it could change the result.")


async def test_left_out_requests_are_not_called_none():
    report = await report_of("api")
    line = replace(report.uptime[0], left_out_gaps=(DEAD,))
    assert gap_note(line, report).startswith(
        "The service had only left-out requests (such as 4xx or health checks) for"
    )
    assert "without counted requests" in one_line_summary(replace(report, uptime=(line,)))
    line = replace(line, gaps=(MONDAY_MORNING, DEAD))
    assert "had no requests, or only left-out requests" in gap_note(line, report)


@pytest.mark.parametrize(
    ("lines", "terms", "counted"),
    [
        ((), {}, "That time was not watched, and is left out of the uptime."),
        (("api/oak",), {}, "That time was not watched, and is left out of the uptime."),
        (("api/oak",), BY_MINUTES, "That time is not counted as downtime."),
    ],
)
async def test_the_gap_of_a_pushed_log_is_up_only_under_a_contract_by_intervals(lines, terms, counted):
    report = await report_of(*lines, terms=terms, is_pushed=True)
    assert f"{SILENCE} {counted}" in render_mail_body(report, link="")[0]


async def test_gaps_that_were_watched_in_part_say_how_much_was_not():
    report = await report_of("api")
    line = replace(report.uptime[0], unwatched_gap_seconds=600)
    assert "and the 10 min of it that was not watched is left out" in gap_note(line, report)


@pytest.mark.slow
async def test_many_gaps_and_many_services_are_summed_up():
    report = await report_of()
    gaps = tuple((DEAD[0] + day * DAY, DEAD[0] + day * DAY + (day + 1) * HOUR) for day in range(5))
    lines = tuple(replace(report.uptime[0], service=f"api-{number}", gaps=gaps) for number in range(7))
    report = replace(report, uptime=lines)
    first, _, _, rest = gap_lines(report)
    assert "in 5 gaps of 15 h in all, when it usually has some. The longest are 1 Oct 10:15 to 13:15 UTC," in first[1]
    assert rest == ("Other services with gaps", "4")
    assert one_line_summary(report).endswith("5 gaps of 15 h in all without requests could change a result")


async def test_the_page_of_all_tenants_names_a_gap_and_recorded_downtime_once():
    recorded = [downtime_of("api", (WEEK.start, WEEK.start + 60)), downtime_of("api/elm", MONDAY_MORNING)]
    of_tenants = await report_of("api/elm", "api/fir", "api/oak", terms=BY_MINUTES, recorded=recorded)
    page = words_of(render(replace(of_tenants, public=False, from_logs=True)))
    assert page.count(DEAD_TIMES) == 1
    assert f"1 missed, 2 met; 1 credit due; {IN_BRIEF} without requests could change a result." in page
    assert "Recorded downtime: 28 Sep 00:00 to 00:01 UTC and 28 Sep 08:00 to 09:00 UTC (for 1 of 3)." in page


async def test_a_stored_statement_keeps_its_gaps_but_not_the_operators_notes_on_runs():
    report = await report_of("api/oak")
    document = json.loads(json.dumps(to_document(report)))
    assert document["uptime"][0].keys().isdisjoint({"uncounted_run", "has_open_run"})
    assert render(from_document(document)) == render(report)
