"""The setting ``report`` as people write it, and when reports are due."""

import datetime as dt
from pathlib import Path

import pytest

from cfa.config.report import Schedule
from cfa.reports.receivers import list_receivers
from cfa.reports.schedule import due_weeks, next_due_at
from fivenines.config import ConfigError, parse


@pytest.mark.parametrize(
    ("every", "zone", "due", "week", "hours"),
    [
        ("monday 08:00", "Europe/Berlin", "2026-03-30T06:00Z", "2026-W13", 167),
        ("Mondays at 8", "europe/berlin", "2026-10-26T07:00Z", "2026-W43", 169),
        ("mon 8:00", "Pacific/Auckland", "2026-12-13T19:00Z", "2026-W50", 168),
        ("monday", "Asia/Kathmandu", "2027-01-04T02:15Z", "2026-W53", 168),
        ("Friday, 5 pm", "America/Los Angeles", "2026-12-19T01:00Z", "2026-W50", 168),
        ("monday 12 am", "UTC", "2026-12-14T00:15Z", "2026-W50", 168),
        ("sunday 02:30", "Europe/Berlin", "2026-03-29T01:30Z", "2026-W12", 168),
        ("sunday 02:30", "Europe/Berlin", "2026-10-25T00:30Z", "2026-W42", 168),
    ],
)
def test_a_whole_local_week_is_due_at_the_local_time(every: str, zone: str, due: str, week: str, hours: int) -> None:
    """Also east of UTC+8, at the turn of the year, and at a time that the clocks skip or repeat."""
    schedule, at = Schedule(every=every, time_zone=zone), dt.datetime.fromisoformat(due).timestamp()
    last = due_weeks(schedule, at)[-1]
    assert next_due_at(schedule, at - 1) == at < next_due_at(schedule, at) - 6 * 86400
    assert (last.name, (last.end - last.start) / 3600) == (week, hours)


def test_receivers_are_written_in_a_few_words() -> None:
    """Bare addresses share one mail through the pages' server, and the pages' recipients get no report."""
    text = """
        notify: {mail: {to: ops@example.org, server: pages.example.org}}
        cfa: {report: null}
        report:
          formats: XLSX, csv
          to: ["a@example.org; b@example.org", ~/reports, s3://b/p, "mailto:a@example.org", {mail: c@example.org},
               {mail: {to: d@example.org, server: own.example.org}}]
    """
    assert [(one.smtp and one.smtp.host, names) for one, names in list_receivers(parse(text, "f").cfa)] == [
        (None, [f"{Path.home()}/reports/"]),
        (None, ["s3://b/p"]),
        ("own.example.org", ["d@example.org"]),
        ("pages.example.org", ["a@example.org", "b@example.org", "c@example.org"]),
    ]


@pytest.mark.parametrize(
    ("setting", "remedy"),
    [
        ("every: month", "monday 08:00"),
        ("every: monday 25:00", "monday 08:00"),
        ("time_zone: Tokyo", "Asia/Tokyo"),
        ("to: boss.example.org", "boss@example.org"),
        ("to: boss@", "boss@example.org"),
        ("to: [gs://bucket]", "s3://BUCKET"),
        ("formats: [docx]", "xlsx"),
    ],
)
def test_a_mistake_names_its_line_and_the_remedy(setting: str, remedy: str) -> None:
    with pytest.raises(ConfigError, match=rf"^f:2: report\..*{remedy}"):
        parse(f"report:\n  {setting}\n", "f")
