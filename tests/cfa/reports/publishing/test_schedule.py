"""The setting ``report`` as people write it, and when reports are due."""

import datetime as dt
from pathlib import Path

import pytest
from typer.testing import CliRunner

from cfa.config.report import ReportConfig, Schedule
from cfa.reports.publishing.edition import delete_old_editions
from cfa.reports.publishing.mark_keys import mark_key, mark_owner
from cfa.reports.publishing.marks import ReportIdentity, ReportReceiver, updated_marks
from cfa.reports.publishing.receivers import list_receivers
from cfa.reports.publishing.schedule import due_periods, next_due_at
from fivenines.cli import app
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
    last = due_periods(schedule, at)[-1]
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
    cfa = parse(text, "f").cfa
    assert [(one.smtp and one.smtp.host, names) for one, names in list_receivers(cfa, cfa.report)] == [
        (None, [f"{Path.home()}/reports/"]),
        (None, ["s3://b/p"]),
        ("own.example.org", ["d@example.org"]),
        ("pages.example.org", ["a@example.org", "b@example.org", "c@example.org"]),
    ]


@pytest.mark.parametrize(
    ("setting", "remedy"),
    [
        ("every: decade", "monday 08:00"),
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


@pytest.mark.parametrize(
    ("every", "zone", "due", "month", "hours"),
    [
        ("month", "Europe/Berlin", "2026-04-01T06:00Z", "2026-03", 31 * 24 - 1),
        ("month", "Europe/Berlin", "2026-11-01T07:00Z", "2026-10", 31 * 24 + 1),
        ("Month at 9:30", "UTC", "2027-03-01T09:30Z", "2027-02", 28 * 24),
        ("month", "Pacific/Auckland", "2028-02-29T19:00Z", "2028-02", 29 * 24),
        ("month 00:00", "UTC", "2027-01-01T00:15Z", "2026-12", 31 * 24),
        ("month 01:30", "America/New_York", "2026-11-01T05:30Z", "2026-10", 31 * 24),
        ("month 02:30", "Australia/Sydney", "2028-09-30T16:30Z", "2028-09", 30 * 24),
    ],
)
def test_a_calendar_month_is_due_on_the_first(every: str, zone: str, due: str, month: str, hours: int) -> None:
    """The last two times are repeated and skipped by the clocks."""
    schedule, at = Schedule(every=every, time_zone=zone), dt.datetime.fromisoformat(due).timestamp()
    *_, before, last = due_periods(schedule, at)
    assert next_due_at(schedule, at - 1) == at < next_due_at(schedule, at) - 27 * 86400
    assert (last.name, (last.end - last.start) / 3600, last.start) == (month, hours, before.end)


SERVICES = "services: {shop: 'http://127.0.0.1:1/'}\n"
WEDNESDAY_W43 = dt.datetime(2026, 10, 21, tzinfo=dt.UTC).timestamp()


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("{services: [shopp]}", ".services.0: there is no service 'shopp'; did you mean 'shop'?"),
        ("{services: []}", ".services: name at least 1"),
        ("{public: true}", ".public: a public report must name"),
        ("{pubic: true}", ".pubic: no such key; did you mean 'public'?"),
        ("{every: friday}", ": another weekly report has the same"),
    ],
)
def test_a_mistake_in_the_list_names_its_entry(entry: str, message: str) -> None:
    with pytest.raises(ConfigError) as error:
        parse(f"{SERVICES}report:\n- to: a@example.org\n- {entry}\n", "f")
    assert str(error.value).startswith(f"f:4: report.1{message}")


def test_entries_inherit_the_time_zone_and_survive_being_saved() -> None:
    config = parse(SERVICES + "time_zone: Asia/Tokyo\nreport: [{services: [shop], public: true, title: 2026}]", "f")
    (report,) = parse(config.model_dump_json(include={"cfa", "canary"}), "resolved.json").cfa.all_reports
    assert (report.time_zone, report.id) == ("Asia/Tokyo", config.cfa.reports[0].id)
    assert config.cfa.default_report.id == "week"


@pytest.mark.parametrize(
    ("key", "owner"),
    [
        ("before_first", ReportIdentity()),
        ("boss@example.org", ReportReceiver(ReportIdentity(), "boss@example.org")),
        ('["before_first", "month", "", ""]', ReportIdentity("month")),
        ('["s3://b/p", "week", "Caf\\u00e9", "1f"]', ReportReceiver(ReportIdentity("week", "Café", "1f"), "s3://b/p")),
    ],
)
def test_stored_keys_keep_their_released_spelling(key: str, owner: ReportIdentity | ReportReceiver) -> None:
    assert (mark_key(owner), mark_owner(key)) == (key, owner)


def test_the_single_reports_marks_stay_when_it_joins_a_list() -> None:
    stored, month = (
        {ReportIdentity(): 202630, ReportReceiver(ReportIdentity(), "boss"): 202640},
        ReportConfig(every="month"),
    )
    marks = updated_marks(stored, [(month, ["boss"]), (ReportConfig(), ["boss", "new"])], WEDNESDAY_W43)
    of_month = {ReportIdentity.of(month): 202609, ReportReceiver(ReportIdentity.of(month), "boss"): 202609}
    assert marks == stored | of_month | {ReportReceiver(ReportIdentity(), "new"): 202642}


@pytest.mark.parametrize("edit", [{}, {"title": "New"}, {"only": ("db",)}, {"public": True}, {"every": "friday"}])
def test_edited_and_reordered_reports_keep_their_own_marks(edit: dict[str, object]) -> None:
    """One receiver is owed two editions of the first report, and none of the second."""
    old = [ReportConfig(title=name, only=(name,)) for name in ("shop", "wiki")]
    stored = {
        ReportReceiver(ReportIdentity.of(old[0]), "boss"): 202640,
        ReportReceiver(ReportIdentity.of(old[1]), "boss"): 202642,
    }
    new = [report.model_copy(update=edit) for report in old]
    marks = updated_marks(stored, [(report, ["boss"]) for report in reversed(new)], WEDNESDAY_W43)
    assert [marks[ReportReceiver(ReportIdentity.of(report), "boss")] for report in new] == [202640, 202642]
    assert marks[ReportIdentity.of(new[0])] == 202640


def test_every_report_keeps_thirteen_months(tmp_path: Path) -> None:
    keys = ("", f"-{ReportConfig(title='注文/..').key}", f"-{ReportConfig(title='Acme').key}")
    names = [f"{year}-{month:02}{key}" for year in (2025, 2026) for month in range(1, 13) for key in keys]
    for name in names:
        (tmp_path / name).mkdir()
    delete_old_editions(tmp_path)
    assert {folder.name for folder in tmp_path.iterdir()} == set(names[-39:])


@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        ("--send", "--report 1  Acme, every month"),
        ("--report Globex", "--report 1  Acme"),
        ("--month 2026-W47", "not a month"),
        ("--month 2026-11 --week 2026-W47", "either"),
    ],
)
def test_the_command_does_not_guess(words: str, remedy: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yaml").write_text(SERVICES + "report: {title: Acme, every: month, services: [shop], to: ./acme}")
    result = CliRunner().invoke(app, ["report", "--history", "none", *words.split()])
    assert result.exit_code
    assert remedy in result.output
