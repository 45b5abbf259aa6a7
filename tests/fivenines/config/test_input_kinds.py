"""Every setting of one kind accepts the same forms and has the same doubts. The settings come from the schema."""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, get_args, get_origin

import pytest
from pydantic import BaseModel, TypeAdapter

from cfa.config.hours import is_within
from cfa.config.report_schedule import parse_every
from fivenines.config import Config, parse
from fivenines.config.kind_doubts import kind_doubts
from fivenines.embedded.config_files import destination_problems, malformed_settings
from fivenines_core.io.schema_shape import shape_of, units_per_second
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.input_kinds import Calendar, Duration, FilePlace, ListOf
from fivenines_core.model.settings import Holds, marks_of
from tests.fivenines.config.errors import problem

# Each entry of these lists may hold commas and blanks, or the list has a grammar of its own.
LISTS_OF_TEXT = {"checks", "steps", "status", "all", "any", "none", "include", "openslo", "scopes"}
LISTS_OF_TEXT |= {"total", "bad", "excluded", "good"}  # a comma in their text means "and", so it must not split them
LISTS_OF_TEXT |= {"files"}  # the collector's form of `log`, which has been split by then
LISTS_OF_TEXT |= {"holidays"}  # "Dec 25, 2027" is one date
FREE_TEXT = {Holds.EXPECTATION, Holds.COMMAND, Holds.FIELDS, Holds.PARAMETERS}
SAMPLES = {
    "domains": ["example.org", "example.com"],
    "namespaces": ["shop", "blog"],
    "connections": ["fresh", "pooled"],
    "days": ["tue", "thu"],
    "formats": ["csv", "json"],
    "operations": ["write", "query"],
    "regions": ["eu-west-1", "us-east-1"],
    "replicas": ["eu-west-1", "us-east-1"],
    "severities": ["page", "ticket"],
    "uptime_from": ["checks", "clients"],
}
DURATIONS = ["90m", "90 minutes", "1h30m", "1 hour and 30 min", "1h, 30m", "1,5h", "1.5 Hours"]
MONDAY = datetime(2026, 3, 30, tzinfo=UTC).timestamp()
SHOP = "services: {shop: 'http://shop.test/'}\n"


def positions(shape=None, path=()):
    """Yield the path and the shape of everything that a file can hold."""
    shape = shape or shape_of(Config)
    yield path, shape
    for key in (*shape.keys, "NAME", 0):
        if shape.child(key).types - {None}:
            yield from positions(shape.child(key), (*path, key))


def models_in(annotation, found):
    if isinstance(annotation, type) and issubclass(annotation, BaseModel) and annotation not in found:
        found.append(annotation)
        for field in annotation.model_fields.values():
            models_in(field.annotation, found)
    for argument in get_args(annotation):
        models_in(argument, found)
    return found


def settings_of(*kinds):
    return [
        pytest.param(model, name, id=f"{model.__name__}.{name}")
        for model in models_in(Config, [])
        for name, marks in marks_of(model).items()
        if marks & set(kinds)
    ]


def reader(model, name):
    field = model.model_fields[name]
    adapter = TypeAdapter(Annotated[field.annotation, *field.metadata, None])
    is_mapping = get_origin(field.annotation) is dict
    return lambda value: adapter.validate_json(json.dumps({"key": value} if is_mapping else value))


def warnings(text):
    return "\n".join(parse(text, "my.yaml").origin.warnings)


@pytest.mark.slow
def test_every_list_of_texts_has_a_kind():
    known = {*ListOf, *FREE_TEXT, Calendar.HOURS, FilePlace.REPORTS}
    unmarked = {
        shape.setting
        for path, shape in positions()
        if "array" in shape.types and "string" in shape.child(0).types and not shape.marks & known
        if path != ("services", "NAME")  # its checks
    }
    assert unmarked == LISTS_OF_TEXT


@pytest.mark.slow
def test_every_duration_and_time_zone_has_a_kind():
    for path, shape in positions():
        if shape.types == {"string", "number"} and shape.setting not in ("objective", "target", "credits"):
            assert shape.marks & set(Duration), path
        if shape.setting == "time_zone":
            assert Calendar.TIME_ZONE in shape.marks, path


@pytest.mark.slow
@pytest.mark.parametrize(("model", "name"), settings_of(*ListOf))
def test_a_list_may_be_one_text(model, name):
    read = reader(model, name)
    entries = SAMPLES.get(name, ["10.0.0.1", "10.0.0.2"])
    assert read(entries[0]) == read(entries[:1]) != read(entries)
    for separator in (",", ", ", "; ", "\n", ",\n"):
        assert read(separator.join(entries)) == read(entries)
        assert read(separator.join(entries) + separator) == read(entries)
    if name in ("operators", "formats"):  # as released
        assert read("") == ()
        return
    with pytest.raises(ValueError, match="at least one"):
        read("")


@pytest.mark.parametrize(("model", "name"), settings_of(ListOf.RECIPIENTS))
def test_recipients_may_be_pasted_from_a_mail_program(model, name):
    pasted = 'On Call <a@x.org>; "Doe, Jo" <b@x.org>, mailto:c@x.org and d@x.org Eve <e@x.org>.'
    assert reader(model, name)(pasted) == tuple(f"{user}@x.org" for user in "abcde")


@pytest.mark.parametrize(("model", "name"), settings_of(ListOf.RECIPIENTS))
@pytest.mark.parametrize(
    "pasted",
    [
        "mailto:a@x.org?subject=Alert&body=Hi, b@x.org",
        "MAILTO://a%40x.org,mailto:b@x.org",
        "a@x.org<mailto:a@x.org>; Bo <b@x.org<mailto:b@x.org>>",
        "'a@x.org'; 'b@x.org'",
        '["a@x.org", "b@x.org"]',
        "(a@x.org, b@x.org)",
    ],
)
def test_recipients_may_be_links_or_in_quotes(model, name, pasted):
    assert reader(model, name)(pasted) == ("a@x.org", "b@x.org")


@pytest.mark.parametrize("address", ["'t.hooft@x.org", "o'neil@x.org", "a%b@x.org", "a@[192.0.2.1]"])
def test_an_unusual_address_stays_whole(address):
    config = parse(json.dumps({"notify": {"mail": {"to": address, "from": "a@x.org"}}}), "my.yaml")
    assert config.cfa.mail_server.recipients == (address,)


def test_the_further_recipient_of_a_link_is_not_dropped():
    assert "is not a mail address" in problem("notify: {mail: 'mailto:a@x.org?subject=Hi&cc=b%40x.org'}")


@pytest.mark.parametrize(("model", "name"), settings_of(Duration.TIMEOUT, Duration.SECONDS, Duration.MINUTES))
def test_a_duration_has_many_spellings(model, name):
    """The key of a retention names its unit, so the next test covers it."""
    assert set(map(reader(model, name), [*DURATIONS, 5400, "5400"])) == {5400}


@pytest.mark.slow
def test_a_key_with_a_unit_has_the_same_spellings():
    for path, shape in positions():
        if (factor := units_per_second(shape.setting)) and shape.types & {"number", "integer"}:
            for text in DURATIONS:
                assert values_of(Node("", 1, text, plain=True), shape) == pytest.approx(5400 * factor), path


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "doubtful", "clear"),
    [
        (Duration.TIMEOUT, ["500", "1.500 ms"], ["5", "500s", "50ms", "1.500s"]),
        (Duration.SECONDS, ["5000", "5ms", "5"], ["0", "5s", "30", "3600"]),
        (Duration.MINUTES, ["15", "1440", "0.5", "5ms"], ["0", "15s", "900"]),
        (
            Calendar.HOURS,
            ["9-12, 1-5", "09:00-05:00", "1-5 09:00-17:00", "9-17 sat 10-12", "7-8"],
            ["22-6", "01:00-05:00", "10-11", "10:00-11:30"],
        ),
        (
            Calendar.SCHEDULE,
            ["month 15", "quarterly on 2", "sunday midnight", "fri 5"],
            ["month 15:00", "month at 9", "monday 9"],
        ),
        (Duration.RETENTION, ["13m"], ["13min", "400d", "600"]),
        (Calendar.TIME_OF_DAY, ["2:30", "5"], ["02:30", "2:30 am", "14:30", "10"]),
        (Calendar.TIME_ZONE, ["est", "Etc/GMT+2"], ["UTC", "CET"]),
        (FilePlace.BACKUPS, ["/a, /b", "me@nas:/backups"], ["backups", "/my backups", "s3://b/x"]),
        (FilePlace.REPORTS, ["platform", "a@x.org, ./r, platform", "./r a@x.org"], ["./platform", "a@x.org, ./r"]),
        (ListOf.NAMES, ["on-call admins, ops"], ["(store)", "[::1]", "on-call", "api/GET orders"]),
    ],
)
def test_all_settings_of_a_kind_have_the_same_doubts(kind, doubtful, clear):
    settings = {path: shape for path, shape in positions() if kind in shape.marks}
    assert settings
    for path, shape in settings.items():
        warned = [text for text in doubtful + clear if list(kind_doubts(Node("", 1, text, plain=True), shape))]
        assert warned == doubtful, path


@pytest.mark.parametrize(
    ("written", "operators"),
    [
        ("on-call, admins", ("on-call", "admins")),
        ("&all # who acts\n      on-call\n\n      Köln Admins # too", ("on-call", "Köln Admins")),
        ("['Doe, Jo']", ("Doe, Jo",)),
        ("CN=ops,DC=example", ("CN=ops,DC=example",)),
    ],
)
def test_operators_are_split_only_between_names(written, operators):
    text = f"console:\n  login:\n    user_header: X\n    trusted_proxies: localhost\n    operators: {written}\n"
    login = parse(text, "my.yaml").console.login
    assert login.operators == operators
    assert list(map(str, login.trusted_proxies)) == ["127.0.0.1/32", "::1/128"]


@pytest.mark.parametrize(
    ("written", "receivers"),
    [
        ("a@x.org, ./reports; Bo <b@x.org>", [("a@x.org", "b@x.org"), Path("reports")]),
        ("\n    ./reports\n    a@x.org", [("a@x.org",), Path("reports")]),
        ("a@x.org ./reports", [("a@x.org",), Path("reports")]),
        ("s3://bucket/x, a@x.org", [("a@x.org",), "s3://bucket/x"]),
        ("/srv/Acme, Inc/reports", [Path("/srv/Acme, Inc/reports")]),
    ],
)
def test_a_reports_recipients_may_share_a_text(written, receivers):
    report = parse(f"{SHOP}report:\n  to: {written}\n", "my.yaml").cfa.report
    assert [each.addresses or each.folder or each.bucket for each in report.to] == receivers


@pytest.mark.parametrize(
    "hours",
    [
        "9-17 mon-fri",
        "M-F 9-5pm",
        "weekdays 0900-1700",
        "Mon to Fri from 9 a.m. - 5 p.m.",
        "weekdays 9am-5",
        "Mon/Tue/Wed-Fri 9-17",
        "Mon..Fri 09:00..17:00",
    ],
)
def test_office_hours_have_many_spellings(hours):
    within = [hour for hour in range(168) if is_within(hours, MONDAY + hour * 3600, "UTC")]
    assert within == [day * 24 + hour for day in range(5) for hour in range(9, 17)]


@pytest.mark.parametrize(
    ("written", "plain"),
    [
        ("weekly", "monday 08:00"),
        ("week", "mon"),
        ("Weds", "wednesday"),
        ("Monthly", "month"),
        ("weekly on Fri at 5 p.m.", "friday 17:00"),
    ],
)
def test_a_schedule_has_many_spellings(written, plain):
    assert parse_every(written) == parse_every(plain)


def test_a_fire_drill_takes_the_same_days_and_times():
    drill = parse("cfa: {fire_drill: {at: 2:30 pm, days: Tuesday to Thursday}}", "my.yaml").cfa.fire_drill
    assert (drill.at, drill.days) == ("14:30", ("tue", "wed", "thu"))


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("smtp://mail.x.org:587", ("mail.x.org", 587, "starttls")),
        ("SMTPS://mail.x.org/", ("mail.x.org", 465, "tls")),
        ("smtps://localhost:2465", ("localhost", 2465, "tls")),
    ],
)
def test_a_mail_server_may_be_written_as_a_url(written, meant):
    smtp = parse(f"notify:\n  mail:\n    to: a@x.org\n    server: {written}\n", "my.yaml").cfa.mail_server
    assert (smtp.host, smtp.port, smtp.security) == meant


@pytest.mark.parametrize(
    ("server", "remedy"),
    [
        ("ssl://x.org:465", "smtps://HOST:PORT"),
        ("x.org 587", "HOST:PORT"),
        ("smtp://x.org:99999", "a port from 1 to 65535"),
        ("smtps://x.org:0", "a port from 1 to 65535"),
        ("smtp://x.org:587?user=ann&pass=hunter2", "HOST:PORT"),
        ("smtp://ann@x.org", "username and password_file"),
        ("smtps://ann%40x.org:hunter2@x.org:465", "username and password_file"),
    ],
)
def test_a_mail_server_that_cannot_be_read_spoils_only_its_destination(server, remedy):
    config = parse(f"notify:\n- webhook: http://hook.test/\n- mail: {{to: a@x.org, server: '{server}'}}\n", "my.yaml")
    (problem,) = destination_problems(config)
    assert problem.startswith("my.yaml:3: notify.1.mail.server: ")
    assert remedy in problem
    assert "hunter2" not in problem + config.cfa.model_dump_json()


def test_a_sender_may_have_a_name_like_a_recipient():
    config = parse("notify: {mail: {to: a@x.org, from: 'Monitoring <mon@x.org>'}}", "my.yaml")
    assert config.cfa.mail_server.sender == "mon@x.org"


def test_groups_that_are_joined_by_a_bar_get_a_warning():
    login = "console: {login: {user_header: U, groups_header: G, trusted_proxies: 10.0.0.1, operators: sre|admins}}"
    assert "'sre|admins' is read as one name" in warnings(SHOP + login)


@pytest.mark.parametrize(
    ("text", "doubt"),
    [
        ('["sre", "admins"]', 'read as ["sre" and "admins"];'),
        ('"sre","admins"', 'read as "sre" and "admins";'),
        ("(sre, admins)", "read as (sre and admins);"),
        ("[sre]", "read as [sre];"),
        ("sre\N{IDEOGRAPHIC COMMA}admins", "is read as one name"),
    ],
)
def test_a_variable_with_a_list_in_another_syntax_gets_a_warning(text, doubt, monkeypatch):
    monkeypatch.setenv("OPERATORS", text)
    login = "console:\n  login:\n    user_header: U\n    trusted_proxies: 10.0.0.1\n    operators: ${OPERATORS}\n"
    assert doubt in warnings(SHOP + login)


@pytest.mark.parametrize(
    "settings",
    [
        "cfa: {routes: [{to: log, ticket_hours: '* 9-17 * * 1-5'}]}",
        "cfa: {fire_drill: {at: '0 10 * * 2'}}",
        "report: {to: ./reports, every: '0 8 * * 1'}",
    ],
)
def test_a_cron_expression_is_refused_as_such(settings):
    assert "takes no cron expression" in problem(SHOP + settings)


def test_a_start_can_name_a_console_url_that_would_break_the_links():
    (warning,) = malformed_settings(parse(SHOP + "cfa: {console_url: 'localhost:8080'}", "my.yaml"))
    assert warning.startswith("my.yaml:2: cfa.console_url: write an address such as http://")


def test_a_warning_names_the_line_and_the_reading():
    assert "my.yaml:2: defaults.remind: 15 is read as seconds" in warnings(SHOP + "defaults: {remind: 15}")


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("teams: {a: {tickets: mon-fri 9-17 CET}}", "the time zone CET belongs in the setting time_zone"),
        ("teams: {a: {tickets: 8-9pm}}", "ambiguous"),
        ("teams: {a: {tickets: T-F 9-17}}", "tuesday or thursday"),
        ("teams: {a: {tickets: mon 9-17 sat}}", "'sat' has no times"),
        ("teams: {a: {escalate: {10m: b}}}", "known here: after, to"),
        ("teams: {a: {escalate: {after: 10m, to: b, c}}}", "write lists in […]"),
        ("teams: {a: {tickets: daily 8-20 except sunday}}", "'except'"),
        ("report:\n  to:\n    -a@x.org\n    -b@x.org", "a dash and a blank"),
        ('report:\n  to: "Ann" <a@x.org>', "text follows a closing quote"),
        ("report: {every: 1st of the month}", "name no day"),
        (SHOP + "report: {services: shop blog}", "put commas between them"),
        ("services: {a: {counters: {scrape: 'a:9090,9091', total: n, bad: a=b}}}", "9091 is a port without a host"),
        ("notify:\n  webhook: http://a, http://b", "a dash and 'webhook:' before each URL"),
        ("notify:\n  slack: #ops", "a # begins a comment"),
        ("teams: {a: {tickets: business hours}}", "name the days and times"),
        ("cfa: {fire_drill: {at: 14:00 UTC}}", "belongs in the setting time_zone"),
        ("defaults:\n  objective: >= 99.9%", "cannot begin with >"),
        ("services: {a: {checks: 'http://a.test/', team: 'ops, web'}}", "only one team"),
        ("services: {db: 'http://db.test/', a: {checks: 'http://a.test/', needs: DB}}", "did you mean 'db'"),
        ("services: {a: {heartbeat: {every: 1h, methods: [get, post]}}}", "remove methods"),
        ("services: {a: {checks: [{url: 'http://a.test/', proxy: none}]}}", "write null"),
        ("teams: {a: {tickets: 9am-5pm working hours}}", "leave these words out"),
        ("report: {every: monthly on the 5th}", "always written on the first day"),
        ("defaults: {objective: 0.999%}", "at least 50 %"),
        ("notify: {mail: {to: 'Doe, Jo <a@x.org>'}}", "a name that has a comma"),
        ("notify: {mail: {to: a@x.org, server: 'x.org:587 (STARTTLS)'}}", "only digits after the colon"),
        ("report: {every: daily}", "at least a week"),
        ("defaults: {remind: 1 month}", "months and years differ"),
        ("console: {login: {user_header: X, trusted_proxies: nginx}}", "not an IP address"),
        ("console: {login: {user_header: X, trusted_proxies: 10.0.0.5/24}}", "10.0.0.0/24 for all"),
    ],
)
def test_a_refusal_names_its_cause(text, cause):
    assert cause in problem(text)


@pytest.mark.parametrize("written", ["a.yaml, b c.yaml", "\n  a*\n  b*"])
def test_included_files_may_share_a_text(tmp_path, written):
    (tmp_path / "a.yaml").write_text(SHOP)
    (tmp_path / "b c.yaml").write_text(SHOP.replace("shop", "blog"))
    assert list(parse(f"include: {written}", str(tmp_path / "main.yaml")).services) == ["shop", "blog"]
