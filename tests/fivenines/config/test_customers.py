"""``slas``, ``customers``, ``supplier`` and ``customer_mail``, from YAML or a CSV file to each component."""

import datetime as dt
from pathlib import Path

import pytest

from cfa.config.mail_rate import MailRate
from fivenines.backup.layout import find_layout
from fivenines.backup.manifest import ENGINE
from fivenines.config import parse
from fivenines.config.customers import MAX_CUSTOMERS
from fivenines.config.origin import Purpose
from fivenines.embedded.config_files import find_problems
from fivenines.embedded.resolved import read_resolved, save
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.model.contracts import CreditTier
from tests.fivenines.config.errors import problem

BASE = """\
services:
  api: {was: old, counters: {total: requests_total, bad: 'code="500"', part: tenant, scrape: ["127.0.0.1:9"]}}
  shop: http://127.0.0.1:9/
  job: {heartbeat: {every: 1h, token_file: token}}
  table: {dynamodb: "http://127.0.0.1:9"}
status_pages: {own: {services: [api/acme]}}
slas: {gold: {target: 99.9 %, credits: {99: 25, 99.9 %: 10 %}}}
"""
FROM_FILE = BASE + "customers: c.csv\n"
HEADER = "name,sla,services,to,since,page\n"
ACME = "acme,gold,api/acme\n"
WITH_ADDRESS = "acme,gold,shop,it@acme.example\n"
PAGER = "notify: {mail: {to: ops@example.org, server: mail.test, username: ops, password_file: p}}\n"
TABLE = """\
name|title|sla|services|to|since
007|"Müller,
 Inc."|gold|"old/acme, api//acme; shop"|"IT <it@acme.example>; cto@acme.example"|2026-11-01
no||GOLD|shop
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def loaded(table, more="", encoding="utf-8"):
    Path("c.csv").write_bytes(table.encode(encoding))
    return parse(FROM_FILE + more, "my.yaml")


@pytest.mark.parametrize(
    ("table", "encoding"),
    [
        (TABLE.replace("|", ","), "utf-8"),
        ("sep=;\n" + TABLE.replace("|", ";").replace("\n", "\r\n"), "cp1252"),
        (TABLE.replace("|", "\t"), "utf-16"),
        ("Customers, 2026;;\n\n" + TABLE.replace("|", ";").replace("sla", " SLA ") + ";;;\n", "utf-8-sig"),
    ],
)
def test_a_spreadsheet_gives_the_same_customers_as_yaml(table, encoding):
    written = """customers:
      007:
        {title: "Müller, Inc.", sla: gold, services: [api/acme, shop], since: 2026-11-01,
         to: [it@acme.example, cto@acme.example]}
      no: {title: no, sla: gold, services: shop}
    """
    config = loaded(table, encoding=encoding)
    assert config.cfa.customers == parse(BASE + written, "my.yaml").cfa.customers
    assert config.cfa.customers[0].sla.credits == (CreditTier(0.999, 10), CreditTier(0.99, 25))
    assert config.console.has_customers


@pytest.mark.parametrize(
    ("since", "other"),
    [
        ("01.11.2026 00:00", ""),
        ("1-Nov-26", ""),
        ("November 1st, 2026", ""),
        ("2026-11-01T00:00:00Z", ""),
        ("11/1/2026 12:00:00 AM", "11/15/2026"),
        ("01/11/26", "15/11/26"),
    ],
)
def test_a_date_is_read_as_its_column_shows(since, other):
    config = loaded(f'{HEADER}a,gold,shop,,"{since}"\nb,gold,shop,,{other}')
    assert config.cfa.customers[0].since == dt.date(2026, 11, 1)


@pytest.mark.parametrize(
    ("table", "row", "message"),
    [
        ("", 1, "is empty"),
        (HEADER, 1, "no customer"),
        ("PK\x03\x04", 1, "save its sheet"),
        ("Title\nname;sla;service\n", 2, "no column 'services'"),
        ("name,sla,services,to,To\n", 1, "two columns"),
        ("name,sla,services\na,gold,api,shop", 2, "put quotes"),
        (HEADER + 'a,gold,"shop\n' + ACME, 2, "does not close"),
        (HEADER + ACME + "\nAcme,gold,shop", 4, "already in row 2"),
        (HEADER + 'a,gold,"api\nshop"\nb,,shop', 3, "has no sla"),
        (HEADER + "\u00fc,gold,shop\nu\u0308,gold,shop", 3, "already in row 2"),
        ("name,sla,services,title\na,gold,shop,A\x1b", 2, "control character"),
        (HEADER + "1.23E+11,gold,shop", 2, "rounded"),
        (HEADER + "a,gould,shop", 2, "did you mean 'gold'"),
        (HEADER + "a,gold,shob", 2, "did you mean 'shop'"),
        (HEADER + "a,gold,job", 2, "no uptime"),
        (HEADER + "a,gold,table", 2, "no uptime"),
        (HEADER + "a,gold,api/*", 2, "not expanded"),
        (HEADER + "a,gold,shop,nobody", 2, "not a mail address"),
        (HEADER + "a,gold,shop,,11/01/2026", 2, "write 2026-01-11 or 2026-11-01"),
        (HEADER + "a,gold,shop,,1/2/2026\nb,gold,shop,,13/1/2026\nc,gold,shop,,1/13/2026", 2, "ambiguous"),
        (HEADER + "a,gold,shop,,2026-11-01 14:00", 2, "without a time"),
        (HEADER + "a,gold,shop,,,lost", 2, "no page 'lost'"),
        (HEADER + "a,gold,shop,,,own\nb,gold,shop,,,own", 3, "already the page of a"),
        pytest.param(HEADER + ACME * (MAX_CUSTOMERS + 1), MAX_CUSTOMERS + 2, "more than", id="too many"),
    ],
)
def test_an_error_names_its_row(table, row, message):
    Path("c.csv").write_text(table)
    error = problem(FROM_FILE)
    assert error.startswith(f"c.csv:{row}: ")
    assert message in error


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("slas: {a: 99.9 %}", "standard: {target"),
        ("slas: {a: {target: 100 %}}", "below 100 %"),
        ("slas: {a: {target: 99, credits: {99.9: 10}}}", "at most 99 %"),
        ("slas: {a: {target: 99, credits: {99: 110}}}", "at most 100 %"),
        ("slas: {a: {target: 99, credits: {99: 0.1}}}", "write 0.1 % or 10 %"),
        ("slas: {a: {target: 99, credits: {99: 20, 95: 10}}}", "not added up"),
        ("slas: {a: {target: 99, credits: {99: 20, 0.99: 30}}}", "twice"),
        ("slas: {a: {target: 99, credits: {98,5 %: 20}}}", "with a point"),
        ("customers: lost.csv", "my.yaml:1: customers: lost.csv cannot be read"),
        ("customer_mail: {rate: 14}", "such as 14/s"),
        ("customer_mail: {rate: 0/s}", "such as 14/s"),
        ("customer_mail: {username: me}", "add server"),
        ("customer_mail: {server: mail.test, username: me}", "customer_mail: username and password_file"),
    ],
)
def test_a_wrong_setting_has_a_remedy(text, message):
    assert message in problem(text)


@pytest.mark.parametrize(
    ("rows", "more", "message"),
    [
        (WITH_ADDRESS, "", "no mail server"),
        (WITH_ADDRESS, PAGER, "shares the account"),
        (ACME, PAGER + "status_url: example.org", "shares the account"),
        (WITH_ADDRESS, PAGER + "customer_mail: {server: 'mail.test:465', username: ops, password_file: p}", "shares"),
        (WITH_ADDRESS, "customer_mail: {server: mail.test}", "add from"),
        (ACME, "customer_mail: {rate: 1/s}", "no mail uses it"),
        (ACME + "b,gold,old/acme\nc,gold,api/acme", "", "acme has api/acme too"),
        (ACME + "b,gold,api/b,,,own", "", "belongs to acme"),
        ("a,gold,api/a shop", "", "the one part"),
        (ACME, "report: {every: month, public: true, services: api/acme}", "acme has such a report"),
        (ACME, "report: {services: api/*}", "not expanded"),
        (ACME, "console: {public_services: api/*}", "not expanded"),
        (ACME, "cfa: {objectives: {tables: {api/acme: 0.99, table/canary: 0.99}}}", "use slas"),
    ],
)
def test_a_doubtful_setting_gets_one_warning(rows, more, message):
    (warning,) = loaded(HEADER + rows, more).origin.warnings
    assert message in warning


def test_further_columns_get_one_warning():
    (warning,) = loaded("name,sla,services,Notes,Sinse\na,gold,shop,call,2026-11-01").origin.warnings
    assert "ignoring 'Notes', 'Sinse' (did you mean 'since'?)" in warning


def test_a_customer_in_two_files_is_never_merged():
    Path("c.csv").write_text(HEADER + ACME)
    Path("more.yaml").write_text("customers: {acme: {to: it@other.example}}")
    assert "acme is already defined at c.csv:2" in problem(FROM_FILE + "include: more.yaml")


@pytest.mark.parametrize(
    ("text", "rate"),
    [("14/s", (14, 1)), ("30 mails per minute", (30, 60)), ("2,000 a day", (2000, 86400)), ("9 / 10 min", (9, 600))],
)
def test_a_rate_is_read_as_people_write_it(text, rate):
    assert parse(f"customer_mail: {{rate: '{text}'}}", "my.yaml").cfa.customer_mail_rate == MailRate(*rate)


def test_a_sender_alone_keeps_the_server_of_the_team():
    cfa = parse(PAGER + "customer_mail: {from: sla@example.org}", "my.yaml").cfa
    assert cfa.customer_mail_server == cfa.mail_server.model_copy(update={"sender": "sla@example.org"})
    assert not cfa.has_own_customer_mail_server


def test_only_the_alarm_engine_needs_the_password():
    text = "customer_mail: {server: mail.test, username: me, password: '${UNSET}', rate: '${RATE}'}"
    parse(text, "my.yaml", Purpose(("collector", "console", "canary")))
    assert "UNSET is not set" in problem(text)
    config = parse("customer_mail: {server: mail.test, username: me, password_file: lost}", "my.yaml")
    (line,) = find_problems(config, ["cfa"])
    assert line.startswith("my.yaml:1: customer_mail.password_file: ")
    assert not list(find_problems(config, ["console"]))


def test_the_saved_configuration_needs_no_file_and_cells_stay_text(tmp_path):
    mail = "customer_mail: {server: mail.test, username: sla@example.org, password_file: p, rate: 1/s}\n"
    config = loaded(TABLE.replace("no||", "no|${HOME}|"), f"{PAGER}{mail}supplier: 1und1\nstate_dir: {tmp_path}")
    resolved = resolve_monitoring(config, tmp_path)
    save(tmp_path, config, resolved)
    Path("c.csv").unlink()
    saved = read_resolved(config)
    assert saved.cfa.model_dump() == resolved.cfa.model_dump()
    assert saved.cfa.customers[1].title == "${HOME}"
    assert not config.origin.warnings


def test_sent_reports_belong_in_a_backup():
    config = loaded(HEADER + ACME)
    report = config.cfa.reports_dir / "customers" / "0a1b" / "report.pdf"
    report.parent.mkdir(parents=True)
    report.touch()
    assert report.relative_to(config.cfa.data_dir) in find_layout(config, run_by_up=True).files(ENGINE)
