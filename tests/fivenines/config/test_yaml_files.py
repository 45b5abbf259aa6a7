"""YAML files as people type and save them give the clean file's result, or a refusal with file, line and cause."""

import json
import time
from pathlib import Path

import jsonschema
import pytest
import yaml

from cfa.config import CfaConfig, burn_rates, openslo
from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines.config import ConfigError, json_schema, load, parse
from fivenines.practice.drills import scenario
from fivenines.practice.drills.power_off import RandomPowerOffs
from fivenines_core.io.quantities import parse_duration
from tests.fivenines.config.errors import problem

CLEAN = "cfa:\n  region: Zürich\n  endpoint_via: {süd: nord}\n  port: 9999\n"
SAVED = [
    *(CLEAN.encode(name) for name in ("utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252")),
    *(CLEAN.replace("\n", end).encode() for end in ("\r\n", "\r", " \t\n", "\xa0\r\n")),
    CLEAN.replace(" ", "\xa0").encode(),
    CLEAN.replace(": ", ":\t").encode(),
    f"---\n{CLEAN}---\n".encode(),
]


@pytest.mark.parametrize("data", SAVED, ids=range(len(SAVED)))
def test_it_does_not_matter_how_a_file_was_saved(data: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yml").write_bytes(data)
    assert load(None).cfa == CfaConfig(region="Zürich", endpoint_via={"süd": "nord"}, port=9999)


@pytest.mark.parametrize("name", ["Москва".encode("cp1251"), "Zürich".encode("mac-roman"), "ü".encode() + b" \xfc"])
def test_other_encodings_are_not_read_as_western(name: bytes, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_bytes(b"cfa:\n  region: " + name)
    with pytest.raises(ConfigError, match=r"a\.yaml:2: not UTF-8"):
        load(tmp_path / "a.yaml")


@pytest.mark.parametrize("name", ["2026-11-24", "10:00", "00123", "1e5", "1.10", "404", "0x1F", "true", "5s", "a\xa0b"])
def test_names_stay_as_written(name: str) -> None:
    """As a value, as a key, in a service's check, and in a drill."""
    config = parse(f"canary: {{zones: [{name}]}}\ncfa: {{objectives: {{tables: {{{name}: 0.99}}}}}}", "a")
    assert (config.canary.zones, config.cfa.objectives.tables) == ((name,), {name: 0.99})
    (check,) = parse(f"services: {{a: [{{post: http://a/, body: {name}}}]}}", "a").canary.checks
    assert check.model_dump()["body"] == name
    drill = scenario.parse(f"name: a\nfaults: [{{kind: power_off, zone: {name}}}]", "a")
    assert drill.faults[0].fault.zone == name


def test_expected_json_keeps_its_types_and_its_dates() -> None:
    expect = "{a: 2026-11-24T12:00:00Z, b: 1.50, c: '1', d: true, up_seconds: 3s, e: ~/x}"
    (check,) = parse(f"services: {{a: [{{url: http://a/, expect: {expect}}}]}}", "a").canary.checks
    wanted = {"a": "2026-11-24T12:00:00Z", "b": 1.5, "c": "1", "d": True, "up_seconds": "3s", "e": "~/x"}
    assert check.model_dump()["expect_json"] == wanted


def test_an_emoji_may_be_escaped_as_in_json() -> None:
    assert parse(json.dumps({"cfa": {"region": "🌍"}}), "a").cfa.region == "🌍"


@pytest.mark.slow
def test_units_are_understood_by_the_reader_and_by_the_schema() -> None:
    text = """
services: {a: [{url: tls://a, min_days: 2w, deadline_seconds: 500 ms}]}
notify: {webhook: {url: http://a/, broken_after_seconds: 5 min}}
canary: {operation_cadence_seconds: {query: 1h 30m}}
cfa: {objectives: {default: 99.9 %, tables: {a: '99,95%'}, slow: {a: {limit_ms: 0.5s}}}}
"""
    jsonschema.Draft202012Validator(json_schema()).validate(yaml.safe_load(text))
    found = parse(text, "a")
    check, objectives = found.canary.checks[0].model_dump(), found.cfa.objectives
    assert (check["min_days"], check["deadline_seconds"]) == (14, 0.5)
    assert (found.cfa.destinations[0].broken_after_seconds, found.canary.cadence_of("query")) == (300, 5400)
    assert (objectives.default, objectives.tables, objectives.slow["a"].limit_ms) == (0.999, {"a": 0.9995}, 500)
    assert apply_policy(CfaConfig(), "objectives: {default: 99 %}").objectives.default == 0.99
    (rule,) = burn_rates.parse("rules: [{severity: page, burn_rate: 1, long: 1w, short: 5 min}]")
    assert (rule.long_seconds, rule.short_seconds) == (604_800, 300)


@pytest.mark.parametrize("text", ["1M", "1,500 ms", "1 month", "1:30"])
def test_a_duration_with_two_readings_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="not a duration"):
        parse_duration(text)


def test_a_span_may_be_a_list_of_two_durations() -> None:
    assert RandomPowerOffs.model_validate({"for": ["5 s", "1 min"]}).lasts == (5, 60)


def test_a_tilde_is_the_home_folder() -> None:
    found = parse("collector: {data_dir: ~/a}\nnotify: [slack: ~/b, pagerduty: {routing_key_file: ~/c}]", "a")
    slack, pagerduty = found.cfa.destinations
    assert [found.collector.data_dir, slack.url_file, pagerduty.routing_key_file] == [
        Path.home() / one for one in "abc"
    ]


def test_every_kind_of_file_refuses_a_key_that_is_written_twice() -> None:
    text = "a:\n  b: 1\n  c: 2\n  'b': 3\n"
    for read in (
        lambda: parse(text, "f"),
        lambda: scenario.parse(text, "f"),
        lambda: burn_rates.parse(text, "f"),
        lambda: apply_policy(CfaConfig(), text, "f"),
        lambda: openslo.parse_objectives([("f", text)]),
    ):
        with pytest.raises((ValueError, ConfigError), match="f:4: 'b' is written twice, on line 2 and line 4"):
            read()


def test_a_key_may_replace_a_merged_one() -> None:
    found = parse("cfa: &a {host: 127.0.0.2, port: 1}\nconsole: {port: 2, <<: *a}", "a").console
    assert (found.host, found.port) == ("127.0.0.2", 2)


BOMB = "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n}, ' * 9}]\n" for n in range(12))
REFUSED = {
    "1: not YAML: a Markdown fence": "```yaml\ncfa: {}\n```",
    "1: cfa: it has no value": "cfa:\n",
    "2: not YAML: a tab indents this line": "cfa:\n\tport: 1",
    "3: a second document": "cfa: {}\n---\ncanary: {}",
    "2: typographic quotes": "cfa:\n  region: “eu”",
    "1: not YAML: the control character U+001B": "cfa: \x1b[0m",
    "6: the aliases make this file too large": BOMB,
    "1: an alias without an anchor": "a: &a [*a]",
    "1: nested more than": "[" * 200 + "]" * 200,
    "1: cfa.objectives.tables.a: write a share": "cfa: {objectives: {tables: {a: 99.9}}}",
    "1: cfa.fire_drill.at: '25:00' is not a time of day": "cfa: {fire_drill: {at: '25:00'}}",
    "1: services.a.0.name: write a name of letters": "services: {a: [{url: http://a/, name: Front End}]}",
    "1: canary.cadence: no such key; did you mean 'cadence_seconds'?": "canary: {cadence: 3s}",
}


@pytest.mark.parametrize("words", REFUSED)
def test_a_refusal_names_line_and_cause(words: str) -> None:
    assert problem(REFUSED[words]).startswith(f"my.yaml:{words}")


@pytest.mark.parametrize(
    "text",
    [
        "services: {a: 'mysql://me:hunter2@db/x'}",
        "services: {a: 'https://me:hunter2/x@db/x'}",
        "services: {a: 'ftp://me:hunter2 x@db/x'}",
        "services: {a: 'me:hunter2@db'}",
        "services: {a: 'htps://a/?key=hunter2'}",
        "services: {a: [{url: http://a/, headers: 'Authorization: hunter2'}]}",
        "cfa: {port: 'https://me:hunter2@a', password: hunter2}",
        "cfa: {password: 'hunter2",
    ],
)
def test_no_refusal_shows_a_password(text: str) -> None:
    assert "hunter2" not in problem(text)


@pytest.mark.slow
def test_a_thousand_mistakes_are_counted_at_once() -> None:
    checks = "".join(f"  - {{kind: tcp, name: c{n}, host: h, port: 1, timeout: 3}}\n" for n in range(1000))
    began = time.thread_time()
    first, *_, last = problem(f"canary:\n  checks:\n{checks}").splitlines()
    assert time.thread_time() - began < 2
    assert first == "my.yaml:3: canary.checks.0.timeout: no such key; did you mean 'deadline_seconds'?"
    assert last == "… and 980 more"
