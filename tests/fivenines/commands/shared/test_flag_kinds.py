"""All flags of one kind accept the same forms and have the same doubts. The flags come from the command table."""

from datetime import datetime
from functools import cache
from typing import get_args, get_type_hints
from zoneinfo import ZoneInfo

import pytest
import typer

from fivenines.commands.on_call.gate import _parse_ratio
from fivenines.commands.reporting.period_options import parse_period
from fivenines.commands.running.watch_notify import parse_notify
from fivenines.commands.setup.importing_files import SecretFiles
from fivenines.commands.shared.command_table import COMMANDS, JOINED_COMMANDS, build_command
from fivenines.commands.shared.flag_kinds import Duration, Recipients, Time
from fivenines.commands.shared.options_operators import parse_scope
from fivenines.commands.shared.times import read_past_range

BERLIN = ZoneInfo("Europe/Berlin")
MONDAY = datetime(2027, 1, 4, 0, 30, tzinfo=BERLIN)
OF_NO_KIND = {
    "one name": "name service version kind --name --service --team --region --zone --endpoint --host --table --operation "
    "--vantage --by --page --report --profile --as --group --version --version-header --time-zone --order --sla",
    "an address": "url file --cfa --listen --health-port --mail-server --endpoint-url --history --archive --prometheus",
    "free text": "text --comment --reason --search --public-message --public-reason --token --total --part --part-pattern --log-format --skip",
    "a number": "--objective --tolerance --keep --pid --limit --update --undo --seed --repeat --weeks",
    "a period of the calendar": "--week --month --quarter --year --until",
    "values that may hold commas": "urls... what... settings... --scope... --history... --allow-command... --group...",
    "addresses, read like the setting scrape": "--counters... --clients...",
    "a start and an end, each read as a time": "--downtime... --idle... --vouch... --own-time...",
    "files and matchers": "--log... further_logs... --excluded... --bad... --good...",
}
"""The flags that take text or a number of another sort. Dots mark those that can be repeated."""
DAYS_OF_A_PERIOD = ("report --from", "report --to")
"""Elsewhere, flags of these names are times."""


def parameters(words, command):
    types = get_type_hints(command.callback) if command.callback else {}
    for parameter in command.params:
        yield f"{words} {parameter.opts[0]}", command, parameter, types[parameter.name]
    for name, subcommand in getattr(command, "commands", {}).items():
        yield from parameters(f"{words} {name}", subcommand)


def kind_of(command, parameter, annotation):
    """Return the declared kind, ``str`` for other text and numbers, and None for a switch, a choice or a path."""
    while get_args(annotation):
        annotation = get_args(annotation)[0]
    if annotation in (Duration, Time, Recipients):
        return annotation
    if annotation is str and is_repeated(parameter) and give(command, parameter, "a,b") == ["a", "b"]:
        return list
    return str if annotation in (str, int, float) else None


def is_repeated(parameter):
    return parameter.multiple or parameter.nargs == -1


def give(command, parameter, text):
    return parameter.process_value(typer.Context(command), [text] if is_repeated(parameter) else text)


@cache
def flags_of(kind):
    found = {}
    for words, place in [*COMMANDS.items(), *JOINED_COMMANDS.items()]:
        for name, command, parameter, annotation in parameters(words, build_command(words, place)):
            if kind_of(command, parameter, annotation) is kind:
                found[name] = (command, parameter)
    assert found
    return found


def values(kind, text):
    """Yield each flag of a kind, with what its command receives for ``text``."""
    for name, (command, parameter) in flags_of(kind).items():
        yield name, give(command, parameter, text)


def test_every_flag_is_declared_with_its_kind():
    known = " ".join(OF_NO_KIND.values()).split()
    undeclared = []
    for name, (_, parameter) in flags_of(str).items():
        dots = "..." if is_repeated(parameter) else ""
        if parameter.opts[0] + dots not in known and name not in DAYS_OF_A_PERIOD:
            undeclared.append(name)
    assert not undeclared, "declare these with commands/shared/flag_kinds.py, or list them in OF_NO_KIND"


@pytest.mark.parametrize(
    ("text", "meant", "warns"),
    [
        ("shop, blog,", ["shop", "blog"], False),
        ("shop;blog\napi", ["shop", "blog", "api"], False),
        ("shop,api/acme, /status", ["shop", "api/acme", "/status"], False),
        ("api/GET /cart", ["api/GET /cart"], False),
        ("api/Acme, Inc.", ["api/Acme, Inc."], True),
        ("api/acme api/elm", ["api/acme api/elm"], True),
        ("api/Acme, Oslo A/S", ["api/Acme, Oslo A/S"], True),
        ("", [""], False),
    ],
)
def test_lists_of_names(text, meant, warns, capsys):
    for flag, names in values(list, text):
        assert (names, "one name" in capsys.readouterr().err) == (meant, warns), flag


def test_a_scope_takes_a_list_of_names():
    assert parse_scope(["service=shop; blog,", "service=a[,]b"]) == {"service": "shop,blog,a[,]b"}


@pytest.mark.parametrize("text", ["90m", "1h30m", "1h 30min", "1,5h", "1.5 Hours", " 5400s "])
def test_durations(text):
    for flag, duration in values(Duration, text):
        assert duration.seconds() == 5400, flag


@pytest.mark.parametrize(("text", "meant", "warns"), [("1.500 ms", 0.0015, True), ("1.500s", 1.5, False)])
def test_a_dot_that_may_separate_thousands_gets_a_warning(text, meant, warns, capsys):
    for flag, duration in values(Duration, text):
        assert duration.seconds() == meant, flag
        assert bool(capsys.readouterr().err) == warns, flag


def test_a_bare_number_is_refused_unless_a_release_gave_it_a_unit(capsys):
    released = {"watch --page-after": 15, "canary table --wait": 15, "ledger availability --days": 15 * 86_400}
    for flag, duration in values(Duration, "15"):
        if flag in released:
            assert duration.seconds() == released[flag]
            assert ("read as seconds" in capsys.readouterr().err) == (released[flag] == 15)
        else:
            with pytest.raises(typer.Exit):
                duration.seconds()
            assert "needs a unit" in capsys.readouterr().err


@pytest.mark.parametrize("text", ["ann@a.example", "mailto:ann@a.example", '"Lee, Ann" <ann@a.example>;'])
def test_recipients(text):
    for flag, value in values(Recipients, text):
        recipients = value[0] if isinstance(value, list | tuple) else value
        assert recipients.addresses() == ["ann@a.example"], flag


def test_notify_takes_several_addresses_but_one_destination(tmp_path):
    secrets = SecretFiles(tmp_path)
    entry = parse_notify(Recipients("--notify", "Ann <a@a.example>, b@a.example"), "mail.example", secrets)
    assert entry["mail"]["to"] == ["a@a.example", "b@a.example"]
    with pytest.raises(ValueError, match="repeat it"):
        parse_notify(Recipients("--notify", "webhook:https://a.example/,mailto:b@a.example"), "mail.example", secrets)


@pytest.mark.parametrize(
    ("text", "meant", "doubt"),
    [
        ("Now", "01-04 00:30", ""),
        ("5 min ago", "01-04 00:25", ""),
        ("in 2h", "01-04 02:30", ""),
        ("1795521600", "11-24 13:00", ""),
        ("tomorrow at 2am", "01-05 02:00", ""),
        ("2 p.m. tomorrow", "01-05 14:00", ""),
        ("tomorrow 2am UTC", "01-05 03:00", ""),
        ("Yesterday, 9h30", "01-03 09:30", ""),
        ("today 14.30", "01-04 14:30", ""),
        ("noon", "01-04 12:00", ""),
        ("12:15 AM", "01-05 00:15", ""),
        ("16:00:05 CET", "01-04 16:00", ""),
        ("on Sunday at 2pm", "01-10 14:00", ""),
        ("2am sat", "01-09 02:00", ""),
        ("9:00 asia/tokyo", "01-04 01:00", ""),
        ("2026-02-03t09:00:00.0z", "02-03 10:00", ""),
        (" 2026/2/3 9:00 UTC", "02-03 10:00", ""),
        ("2026-02-03 10:00:00 +0100", "02-03 10:00", ""),
        ("2026-07-03 9:00 PM CEST", "07-03 21:00", ""),
        ("2027-01-05 02:00-04:00", "01-05 07:00", "offset"),
        ("tomorrow 2am-4", "01-05 07:00", "offset"),
        ("2027-03-28 02:30 Europe/Berlin", "03-28 03:30", "clocks change"),
    ],
)
def test_times(text, meant, doubt, capsys):
    for flag, typed in values(Time, text):
        at = typed.read(MONDAY, after=MONDAY).timestamp()
        said = capsys.readouterr().err
        assert f"{datetime.fromtimestamp(at, BERLIN):%m-%d %R}" == meant, flag
        assert doubt in said
        assert bool(said) == bool(doubt)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("tomorrow", "time of day is missing"),
        ("tomorrow at 13pm", "not a time of day"),
        ("sun midnight", "start or the end"),
        ("03/02/2026", "begins with the year"),
        ("2026-02-30 09:00", "day"),
        ("0001-01-01", "year"),
        ("2026-02-03 09:00 CST", "no known abbreviation"),
        ("2027-01-05 14,30", "not a time of day"),
        ("2027-01-05 14.5", "not a time of day"),
        ("2027-01-05 14.30-15.30", "it is a range"),
        ("22:00-02:00", "it is a range"),
        ("05.01", "needs a colon"),
        ("15", "needs a unit"),
        ("1M ago", "1M"),
        ("1799154000000", "milliseconds"),
        ("24:00", "00:00 of the next day"),
        ("10pm ET", "ET is no known abbreviation"),
        ("next wednesday 22:00", "different days by 'next'"),
    ],
)
def test_an_unclear_time_is_refused_as_typed_and_with_its_cause(text, cause, capsys):
    for flag, typed in values(Time, text):
        with pytest.raises(typer.Exit):
            typed.read(MONDAY)
        said = capsys.readouterr().err
        assert (repr(text) in said, cause in said) == (True, True), (flag, said)


def test_a_date_is_in_the_time_zone_unless_a_release_read_it_as_utc(capsys):
    for flag, typed in values(Time, "2027-01-03 14:00"):
        was_utc = flag.startswith(("ledger exclude", "backtest", "gate"))
        assert typed.read(MONDAY).astimezone(BERLIN).hour == (15 if was_utc else 14), flag
        assert ("so this is 2027-01-03 15:00 CET" in capsys.readouterr().err) == was_utc


def test_a_time_in_the_past_is_the_most_recent_one():
    assert Time("--since", "23:00").read(MONDAY) == datetime(2027, 1, 3, 23, tzinfo=BERLIN)
    assert Time("--since", "30m", may_be_age=True).read(MONDAY) == datetime(2027, 1, 4, tzinfo=BERLIN)


def test_the_end_of_a_past_range_is_in_the_zone_of_its_start():
    start, end = read_past_range(Time("--start", "2026-01-03 14:00Z"), Time("--end", "14:30"), BERLIN)
    assert end - start == 1800


@pytest.mark.parametrize(("text", "meant"), [("2026-47", "2026-W47"), ("2026-w11", "2026-W11"), ("2026-11", "2026-11")])
def test_a_week_needs_its_w_only_where_it_could_be_a_month(text, meant, capsys):
    assert parse_period({"week": text}, None, None, "UTC").name == meant
    assert ("read as a month" in capsys.readouterr().err) == ("W" not in meant)


@pytest.mark.parametrize(("text", "warns"), [("4:00", True), ("today 4:00", True), ("04:00", False), ("4am", False)])
def test_a_small_hour_without_am_or_a_zero_gets_a_warning(text, warns, capsys):
    for flag, typed in values(Time, text):
        assert typed.read(MONDAY).hour == 4, flag
        assert ("write 04:00 or 16:00" in capsys.readouterr().err) == warns, flag


@pytest.mark.parametrize(("start_hour", "warns"), [(23, False), (2, False), (13, True)])
def test_a_small_hour_as_an_end_gets_a_warning_only_if_the_afternoon_comes_first(start_hour, warns, capsys):
    assert Time("--end", "4:00").read_as_end(MONDAY, MONDAY.replace(hour=start_hour)).hour == 4
    assert ("write 04:00 or 16:00" in capsys.readouterr().err) == warns


@pytest.mark.parametrize(
    ("text", "hours"),
    [
        ("11:30", "13.5"),
        ("12:30", "14.5"),
        ("10:00", ""),
        ("7:30", ""),
        ("11:30am", ""),
        ("13:00", ""),
        ("tue 11:30", ""),
    ],
)
def test_an_end_that_may_be_meant_twelve_hours_earlier_gets_a_warning(text, hours, capsys):
    Time("--end", text).read_as_end(MONDAY, MONDAY.replace(hour=22, minute=0))
    said = capsys.readouterr().err
    assert bool(said) == bool(hours)
    assert not hours or f"{hours} hours after the start; write {text}am or {text}pm" in said


@pytest.mark.parametrize(("text", "meant", "warns"), [("0.5", 0.5, True), ("0,5 %", 0.005, False)])
def test_a_tolerance_without_a_percent_sign_gets_a_warning(text, meant, warns, capsys):
    assert _parse_ratio(text) == meant
    assert ("is read as 50 %" in capsys.readouterr().err) == warns
