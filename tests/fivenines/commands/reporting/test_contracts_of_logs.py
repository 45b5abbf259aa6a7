"""``fivenines report --log`` under contracts: with ``--sla``, and for configured customers."""

import json
from pathlib import Path
from zipfile import ZipFile

import pytest

from fivenines.log_report.statement_files import safe_name
from tests.cfa.reports.report_files import text_of
from tests.fivenines.commands.reporting.logged_april import DAY, TERMS, judged, minutes, quiet, run, table

CUSTOMERS = """
services:
  api: {title: The API 🚀, clients: {log: /var/log/api.log, part: host}}
customers:
  acme: {title: Acme Inc., sla: gold, services: [api/acme, api/typo]}
  late: {sla: gold, services: [api], since: 2024-04-05}
  absent: {sla: gold, services: [api/absent]}
"""


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


OUTAGE = minutes(3 * DAY, 10, failed=1)
MONTH = quiet(range(-2, 33)) + OUTAGE + minutes(9 * DAY, 10, host="birch", total=25, failed=1)


@pytest.mark.slow
def test_a_quiet_log_gives_each_tenant_the_contracts_figure_for_its_last_whole_month():
    parts, messages = judged(MONTH, "--part host --format csv,html,xlsx")

    assert parts == [("acme", "600.0", "missed", "5.0"), ("birch", "0.0", "met", "0.0")]
    assert "missed 10 min 5 % 10 of 230" in messages
    assert table("proof", "service", "requests", "downtime_seconds")[:10] == [("service/acme", "20.0", "60.0")] * 10
    page = text_of(Path("reports/fivenines-2024-04-log-gold.html"))
    assert "in which at least 5 % of the requests failed counts as downtime" in page
    for text in (page, messages):
        assert "no counted requests for 23 h 55 min" in text
        assert "1 missed, 1 met; 1 credit due" in text
    workbooks = sorted(path.name for path in Path("reports/statements-log-gold").iterdir())
    assert workbooks == ["SLA-report-acme-2024-04.xlsx", "SLA-report-birch-2024-04.xlsx"]


@pytest.mark.parametrize(
    ("terms", "seconds"),
    [
        ("down_at: over 5 %", 0),
        ("down_at: 5 %, uptime_from: [servers]", 600),
        ("down_at: 4 %", 1200),
        ("interval: 5m", 30 + 24),
        ("interval: 1h, uptime_from: [servers]", 180 + 144),
        ("interval: period", 30 * 86400 * 20 / 480),
    ],
)
@pytest.mark.slow
def test_without_a_part_the_whole_log_is_one_line(terms, seconds):
    judged(MONTH, "", terms)
    assert table("parts", "part", "downtime_seconds", "uptime_estimated") == [("all", str(float(seconds)), "False")]


@pytest.mark.slow
def test_an_sla_without_its_own_rule_has_the_usual_figure():
    run(MONTH, "--part host --month 2024-04")
    usual = table("parts", "part", "downtime_seconds", "uptime")
    Path("reports").rename("usual")
    judged(MONTH, terms="every: month")
    assert table("parts", "part", "downtime_seconds", "uptime") == usual


@pytest.mark.slow
def test_outages_across_the_edges_of_the_contracts_local_month_are_long_enough():
    edges = minutes(-120 - 3, 5, failed=20) + minutes(30 * DAY - 120 - 1, 5, failed=20)
    terms = "down_at: 5 %, min_outage: 5m, time_zone: Europe/Berlin"
    parts, _ = judged(edges + minutes(DAY, 4, failed=20) + quiet(range(3, 28, 5)), "--month 2024-04", terms)
    assert parts == [("all", "180.0", "met", "")]


@pytest.mark.parametrize("days", [range(15), range(15, 31)])
def test_half_a_month_is_not_met(days):
    parts, messages = judged(quiet(days))
    assert parts == [("acme", "0.0", "not_enough_watched", "0.0")]
    assert "The rest of the period was not watched" in messages
    assert "no verdict 0 s not known" in messages


@pytest.mark.parametrize(
    ("period", "credit"),
    [("--from 2024-04-03 --to 2024-05-02", "5.0"), ("--from 2024-04-03 --to 2024-04-20", ""), ("--week 2024-W14", "")],
)
@pytest.mark.slow
def test_only_a_period_as_long_as_the_contracts_earns_a_credit(period, credit):
    parts, messages = judged(MONTH, period)
    assert parts == [("all", "600.0", "missed", credit)]
    assert ("is settled by the month" in messages) == (not credit)


@pytest.mark.slow
def test_a_credit_may_be_days_and_requests_without_a_tenant_earn_none():
    _, messages = judged(MONTH, "--part host --part-pattern (acme)", "down_at: 1 %, credits: {99.99 %: 3 days}")
    assert table("parts", "part", "credit_percent", "credit_days") == [("acme", "", "3.0"), ("other", "", "")]
    assert "missed 10 min 3 days" in messages


@pytest.mark.parametrize(
    ("options", "terms", "message"),
    [
        ("--sla silver", TERMS, "the configuration has gold"),
        ("--sla gold", "uptime_from: [checks]", "counts only checks"),
        ("--sla gold --objective 99", TERMS, "leave out --objective"),
        ("--sla gold --month 2024-06", TERMS, "no request in 2024-06"),
        ("--sla gold", "every: never", "fivenines.yaml:2"),
        ("--config fivenines.yaml", "every: never", "fivenines.yaml:2"),
    ],
)
def test_a_refusal_names_its_cause(options, terms, message):
    status, messages = run(OUTAGE, options, terms)
    assert status == 2
    assert message in messages


@pytest.mark.parametrize("more", ["", "{{", "nonsense: ${UNSET}", "customers: gone.csv", CUSTOMERS])
def test_a_broken_or_unrelated_configuration_leaves_the_usual_report(more):
    status, _ = run(minutes(0, host="stranger"), "--part host --format json", more=more)
    assert status == 0
    assert [path.name for path in Path("reports").iterdir()] == ["fivenines-2024-04-01-log.json"]


@pytest.mark.slow
def test_each_configured_customer_gets_a_statement_with_only_their_own_lines():
    _, messages = run(MONTH, "--part host --format json", more=CUSTOMERS)

    folder = Path("reports/statements-log")
    documents = [json.loads(path.read_text()) for path in sorted(folder.glob("*.json"))]
    lines = [each for document in documents for each in document["uptime"]]
    figures = [(each["service"], each["downtime_seconds"], each["credit_percent"]) for each in lines]
    assert figures == [("api/acme", 600, 5), ("api", 0, 0)]
    assert "birch" not in json.dumps(documents)
    assert "The API 🚀" in (folder / "SLA-report-acme-2024-04.html").read_text()
    assert (folder / "SLA-report-acme-2024-04.xlsx").exists()
    assert "No statement covers api/typo of acme and absent" in messages
    assert Path("reports/fivenines-2024-03-30-to-2024-05-03-log.json").exists()


@pytest.mark.slow
def test_a_rule_that_names_a_customer_by_their_title_is_not_quoted():
    customers = "customers: {c7: {title: Northwind Traders, sla: gold, services: [api/birch]}, acme: {sla: gold, services: [api/acme]}}"
    more = f"services: {{api: {{clients: {{log: access.log, part: host}}}}}}\n{customers}\n"
    run(MONTH, """--part host --format html --excluded 'user_agent="Northwind"' --excluded 'path="/up"'""", more=more)
    page = text_of(Path("reports/statements-log/SLA-report-acme-2024-04.html"))
    assert "its path is “/up”" in page
    assert "Northwind" not in page


def test_every_tenant_has_a_file_name_of_its_own_also_where_case_is_ignored():
    tenants = ["acme", "Acme", "a/b", "a-b", "a\\b", "../..", "東京", "大阪", "x" * 300, "x" * 301]
    names = {safe_name(tenant).lower() for tenant in tenants}
    assert len(names) == len(tenants)
    assert all(name.isascii() and len(name) < 100 and not set(name) & set("/\\.") for name in names)


@pytest.mark.slow
def test_a_4xx_can_count_as_a_request_and_the_report_says_so_without_naming_another_tenant():
    not_found = [each.replace(" 503 ", " 404 ") for each in minutes(3 * DAY, 4, total=1, failed=1)]
    assert judged(MONTH + not_found)[0][0][:2] == ("acme", "600.0")

    parts, _ = judged(MONTH + not_found, """--part host --good 'status=~"4.."' --excluded 'host="birch"'""")

    assert parts == [("acme", "360.0", "missed", "5.0")]
    page = Path("reports/fivenines-2024-04-log-gold.html").read_text()
    assert "is a success if its status is 4xx" in page
    assert "birch" not in page


@pytest.mark.slow
def test_a_statement_counts_the_unreadable_lines_and_names_no_file_or_other_tenant():
    lines = [*MONTH, "noise\n", "noise\n"]
    Path("twin.log").write_text("".join(lines))
    status, messages = run(lines, "twin.log --part host --format json", more=CUSTOMERS)
    assert status == 0, messages
    stem = "reports/statements-log/SLA-report-acme-2024-04"
    with ZipFile(f"{stem}.xlsx") as workbook:
        summary = workbook.read("xl/sharedStrings.xml").decode()
    for text in (summary, Path(f"{stem}.html").read_text(), Path(f"{stem}.json").read_text()):
        assert "Unreadable lines in the logs: 2." in text
        assert "its sender gave up" in text
        assert not [private for private in ("access.log", "twin.log", "birch", "noise") if private in text]


@pytest.mark.slow
def test_the_page_of_an_unnamed_log_without_silence_reads_plainly():
    run(minutes(0, 30 * DAY, total=1)[::5] + OUTAGE, "--sla gold --part host --format html")
    page = "".join(map(text_of, Path().rglob("*.html")))
    assert "Availability under the SLA “gold”" in page
    assert "Successes in all lines" in page
    assert "<li>The logs have requests in every five-minute interval that counts.</li>" in page
    assert "Longest silence" not in page
