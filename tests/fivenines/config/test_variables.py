"""``${NAME}`` in the configuration: filling, secrets, and processes that lack a variable."""

import json
import stat

import pytest

from fivenines.config import Config, ConfigError, load, parse
from fivenines.config.origin import Purpose
from fivenines.config.source import MergedFiles
from fivenines.embedded.resolved import FOR_COMMANDS, RESOLVED, read_resolved, save
from fivenines.embedded.saved_variables import VARIABLES
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.model.masking import forget_secrets, without_secrets


@pytest.fixture
def env(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    yield lambda **values: [monkeypatch.setenv(name, value) for name, value in values.items()]
    forget_secrets()


def error_of(text, *purpose):
    with pytest.raises(ConfigError) as caught:
        parse(text, "f.yaml", *purpose)
    return str(caught.value)


def test_texts_numbers_and_durations_are_filled(env):
    env(HOST="shop.example", PORT="9001", EVERY="30", PIN="0042", EMPTY="")
    config = parse(
        """
        console: {port: "${PORT}"}
        services:
          shop:
            every: ${EVERY}
            within: ${WITHIN:-800ms}
            checks:
              - get: https://${HOST}/${EMPTY:-health}
                headers: {X-Pin: "${PIN}", X-Text: "$${PIN}"}
        """,
        "f.yaml",
    )
    (check,) = config.canary.checks
    assert (config.console.port, check.cadence_seconds, check.deadline_seconds) == (9001, 30, 0.8)
    assert (check.url, check.headers) == ("https://shop.example/health", {"X-Pin": "0042", "X-Text": "${PIN}"})
    assert config.origin.warnings == ()


@pytest.mark.parametrize("value", ["a: [b, {c}] # d", "null", "${OTHER}", "$${"])
def test_a_value_is_only_text(env, value):
    env(VALUE=value, OTHER="no")
    text = "services:\n  shop:\n    post: https://shop.example/\n    body: ${VALUE}\n"
    assert parse(text, "f.yaml").canary.checks[0].body == value


def test_an_unset_variable_is_an_error_with_its_line(env):
    message = error_of("services:\n  shop: https://shop.example/\nnotify:\n  - webhook: https://h.example/${HOOK}\n")
    assert message.startswith("f.yaml:4: notify.0.webhook: the variable HOOK is not set")


def test_an_unset_variable_stays_in_a_body_with_a_warning(env):
    config = parse("services:\n  shop:\n    - post: https://shop.example/\n      body: hi ${user} ${a.b}\n", "f.yaml")
    assert config.canary.checks[0].body == "hi ${user} ${a.b}"
    assert [warning.partition(",")[0] for warning in config.origin.warnings] == [
        "f.yaml:4: services.shop.0.body: user is not set"
    ]


@pytest.mark.parametrize(
    ("written", "warning"), [("${EMPTY}", "empty"), ("$KEY", "write ${KEY}"), ("${KEY:?missing}", "stays as written")]
)
def test_near_misses_are_warned_of(env, written, warning):
    env(EMPTY="", KEY="k3y")
    config = parse(f"services:\n  shop: https://shop.example/{written}\n", "f.yaml")
    assert warning in config.origin.warnings[0]


def test_a_variable_in_braces_needs_quotes(env):
    assert "in quotes" in error_of("services:\n  shop: [https://shop.example/${KEY}]\n")


def test_an_error_names_the_variable_and_not_its_value(env):
    env(EVERY="hunter2")
    message = error_of("services:\n  shop:\n    url: https://shop.example/\n    every: ${EVERY}\n")
    assert "f.yaml:4: services.shop.every: '${EVERY}' is not a duration" in message
    assert "hunter2" not in message


def test_values_stay_out_of_names_and_summaries(env):
    env(KEY="swordfish", LANGUAGE="en", HOST="shop.example", URL="https://blog.example/private", PORT="5432")
    config = parse(
        """
        services:
          shop:
            - https://${HOST}/${KEY}/cart
            - https://${HOST}/${LANGUAGE}
            - https://other.example/en/private
          blog: ${URL}
          db: {url: "tcp://db:${PORT}"}
        """,
        "f.yaml",
    )
    assert {check.name: check.request_summary for check in config.canary.checks} == {
        "shop-KEY-cart": "GET https://shop.example/***/cart",
        "shop-LANGUAGE": "GET https://shop.example/***",
        "shop-en-private": "GET https://other.example/en/private",
        "blog": "GET https://blog.example/***",
        "db": "TCP db:5432",
    }
    assert without_secrets("no route /swordfish/cart, en route") == "no route /***/cart, en route"


@pytest.mark.parametrize(
    ("name", "value", "is_masked"),
    [
        ("A", "hunter2", True),
        ("A", "swordfish", True),
        ("PIN", "1234", True),
        ("A", "prod", False),
        ("A", "200", False),
    ],
)
def test_a_value_that_could_be_secret_is_masked_where_a_service_repeats_it(env, name, value, is_masked):
    env(**{name: value})
    parse(f"services:\n  shop:\n    post: https://shop.example/\n    body: a=${{{name}}}\n", "f.yaml")
    assert without_secrets(f"unknown: {value}") == f"unknown: {'***' if is_masked else value}"


def test_a_password_in_a_url_is_escaped_and_masked(env):
    env(PASSWORD="a/b#c@d")
    source = MergedFiles(
        "services:\n  db: postgres://me:${PASSWORD}@db.example/\n", "f.yaml", Purpose(), shape_of(Config)
    )
    assert source.tree.get("services", "db").text() == "postgres://me:a%2Fb%23c%40d@db.example/"
    assert without_secrets("wrong: a/b#c@d") == "wrong: ***"


SPLIT = """
services:
  shop:
    - {get: "${BASE}/orders", headers: {name: "${SHOP_KEY}"}, every: 5s}
    - tcp://${DB_HOST}:${DB_PORT}
notify:
  - webhook: ${HOOK_URL}
  - mail: ${ON_CALL}
"""
FOR_CANARY = {"BASE": "https://shop.example", "SHOP_KEY": "s3cret", "DB_HOST": "db", "DB_PORT": "5432"}
FOR_ENGINE = {"HOOK_URL": "https://hooks.example/k3y", "ON_CALL": "ops@example.org"}


@pytest.mark.parametrize(("section", "other", "values"), [("canary", "cfa", FOR_CANARY), ("cfa", "canary", FOR_ENGINE)])
def test_a_component_needs_only_its_own_variables(env, section, other, values):
    env(**values)
    checks = parse(SPLIT, "f.yaml", Purpose((section,))).cfa.inventory.services["shop"].checks
    assert {name: check.interval_seconds for name, check in checks.items()} == {"shop-orders": 5, "shop": 2}
    assert "is not set" in error_of(SPLIT, Purpose((other,)))


def test_the_alarm_engine_needs_the_interval(env):
    assert "EVERY" in error_of('services: {shop: {url: "https://a.example", every: "${EVERY}"}}', Purpose(("cfa",)))


def test_other_errors_are_reported_beside_stand_ins(env):
    assert "did you mean 'port'" in error_of(SPLIT + "console: {prot: 1}", FOR_COMMANDS)


def test_commands_use_the_values_that_up_saved(env, monkeypatch, tmp_path):
    values = {**FOR_CANARY, **FOR_ENGINE, "SHOP_KEY": "a${b}", "PORT": "9001"}
    env(**values)
    (file := tmp_path / "fivenines.yaml").write_text(SPLIT + 'cfa: {port: "${PORT:-9002}"}')
    given, state = load(file), tmp_path / ".fivenines"
    state.mkdir()
    save(state, given, resolve_monitoring(given, state))
    for name in values:
        monkeypatch.delenv(name)
    effective = read_resolved(load(file, FOR_COMMANDS))
    assert (effective.cfa.port, effective.canary.checks[0].headers) == (9001, {"name": "a${b}"})
    assert effective.cfa.operator_token_file == state / "secrets" / "operator_token"
    assert {stat.S_IMODE((state / name).stat().st_mode) for name in (RESOLVED, VARIABLES)} == {0o600}
    assert json.loads((state / VARIABLES).read_text())["values"] == values


def test_destinations_take_their_secrets_from_variables(env):
    env(SLACK="https://hooks.slack.example/T0/abc", CHAT="tgram://1:word/2", KEY="k" * 32, WORD="swordfish")
    text = """
    notify:
      - slack: ${SLACK}
      - apprise: ${CHAT}
      - pagerduty: ${KEY}
      - mail: {to: a@example.org, server: mail.example.org, username: me, password: "${WORD}"}
    """
    slack, apprise, pagerduty, mail = parse(text, "f.yaml").cfa.destinations
    secrets = (slack.url, apprise.url, pagerduty.routing_key, mail.smtp.password)
    assert secrets == ("https://hooks.slack.example/T0/abc", "tgram://1:word/2", "k" * 32, "swordfish")
    assert without_secrets(" ".join(secrets)) == "*** *** *** ***"


def test_a_parameter_of_a_url_is_encoded_and_masked_in_both_forms(env):
    env(KEY="s3#c&r+t", QUERY="a=1&b=2")
    config = parse("services: {s: 'https://shop.example/?${QUERY}&key=${KEY}&c=3'}", "f.yaml")
    assert config.canary.checks[0].url == "https://shop.example/?a=1&b=2&key=s3%23c%26r%2Bt&c=3"
    assert without_secrets("bad key s3#c&r+t or s3%23c%26r%2Bt") == "bad key *** or ***"
