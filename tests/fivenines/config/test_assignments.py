"""A location's assignment, from the centre's file to the settings of the joined canary."""

import json
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest

from canary.config import CanaryConfig
from canary.config.share import SETTING_GROUPS
from canary.joining.permissions import Permissions
from canary.joining.settings import apply_assignment
from canary.schedule.check_retries import retry_settings
from cluster.config.topology import build
from fivenines.config import load, parse
from fivenines.config.assignments import assignment_for
from fivenines.config.check_names import check_settings, keep_check_names
from fivenines.config.origin import Purpose
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.embedded.wiring import resolve_monitoring
from fivenines.practice.demo.wiring import resolve
from fivenines_core.wire.assignment import Assignment


def centre(text, joined=("far", "near")):
    return parse(text, "f.yaml", Purpose(needs=())).with_joined_locations(joined)


def sent(config, location="far"):
    return msgspec.json.encode(assignment_for(config, location)).decode()


def applied(config, environ=None, location="far", **permissions):
    assignment = msgspec.json.decode(sent(config, location), type=Assignment)
    return apply_assignment(assignment, environ or {}, Permissions(**permissions))


def reasons(result):
    return {entry.check: entry.reason for entry in result.unusable}


def dumps(targets):
    return [target.model_dump() | {"from": None} for target in targets]


VARIABLES = {
    "URL": "https://whole.example/secret-path",
    "PW": "p@ss/w0rd#1",
    "KEY": "k3y-value",
    "PORT": "5544",
    "NUMBER": "917",
    "EVERY": "7s",
    "ADDRESS": "10.9.8.7",
    "PROXY": "http://me:hunter22@proxy.example:3128",
    "STORE": "http://store.example:8000",
    "RESOLVER": "10.9.8.53",
}
EVERYTHING = """
defaults: {within: 900ms, follow: true, min_days: 3}
canary:
  resolver: ${RESOLVER}
  close_probes_per_second: 2
  checks:
    - {name: old, kind: tcp, host: old.example, port: "${PORT}"}
services:
  whole: ${URL}
  plain: {url: "https://plain.example/", zones: {az1: 10.0.0.1}, slow: 300 ms, page_after: 1m, needs: db}
  db: {url: "postgres://me:${PW}@db.example/shop", every: "${EVERY}", query: SELECT 1, expect: 1}
  shop:
    zones: {az1: "${ADDRESS}", az2: [10.0.0.2]}
    proxy: ${PROXY}
    url: https://shop.example/?key=${KEY}
    checks:
      - {get: "https://shop.example/moved", expect: 301, proxy: null, headers: {Authorization: "Bearer ${KEY}"}}
      - dns://shop.example
      - post: https://shop.example/orders
        json:
          count: ${NUMBER}
          text: "${NUMBER}"
          price: $${PRICE}
        username: me
        password: ${PW}
  walk:
    verify: false
    steps:
      - {get: "https://walk.example/", keep: {token: data.token}}
      - {get: /next, verify: true, token: "{{token}}"}
  carts: {dynamodb: "${STORE}", table: probes, replicas: eu, zones: 10.0.0.3}
  items: {dynamodb: "http://items.example:8000"}
"""


@pytest.fixture
def variables(monkeypatch):
    for name, value in VARIABLES.items():
        monkeypatch.setenv(name, value)


@pytest.mark.slow
@pytest.mark.usefixtures("variables")
def test_a_joined_canary_gets_the_settings_that_it_would_read_from_the_file():
    config = centre(EVERYTHING)
    result = applied(config, VARIABLES)
    assert result.unusable == ()
    assert dumps(result.config.checks) == dumps(config.canary.checks)
    assert dumps(result.config.endpoints) == dumps(config.canary.endpoints)
    assert set(result.config.path_hops) == set(config.canary.path_hops)
    assert (result.config.resolver, result.config.close_probes_per_second) == (config.canary.resolver, 2)
    for check in result.config.checks:
        assert retry_settings(check, result.config) == retry_settings(check, config.canary)
    assert result.config.inventory.services["plain"].slow_ms == 300
    assert result.config.inventory.dependencies_of("plain") == {"db"}
    assert [step.verify for step in result.config.checks[-1].resolved_steps()] == [False, True]


@pytest.mark.usefixtures("variables")
def test_no_value_is_sent_even_from_the_resolved_file(tmp_path):
    config = centre(EVERYTHING + "notify: {webhook: 'http://hook.example/'}")
    save(tmp_path, config, resolve_monitoring(config, tmp_path))
    text = sent(load(tmp_path / RESOLVED))
    assert text == sent(config)
    assert json.loads(text)["digest"] == config.canary.inventory.digests["far"]
    for unwanted in (*VARIABLES.values(), "w0rd", "hunter22", "hook.example", str(tmp_path)):
        assert unwanted not in json.dumps(json.loads(text)["settings"])


def test_digests_depend_on_no_variable_home_folder_or_other_location(monkeypatch):
    text = EVERYTHING.replace("${EVERY}", "${EVERY:-5s}").replace("${ADDRESS}", "${ADDRESS:-10.0.0.9}")
    text += "  filed: {url: 'https://filed.example/', token_file: ~/token}"
    without = centre(text, ["far"]).cfa.inventory.digests
    for name, value in (VARIABLES | {"HOME": "/home/other"}).items():
        monkeypatch.setenv(name, value)
    assert without.items() < centre(text).cfa.inventory.digests.items()


SPLIT = """
services:
  a: {url: "http://a.example/", from: far, zones: {az1: 10.0.0.1}, needs: b}
  b: {url: "http://b.example/", from: near, zones: {az2: 10.0.0.2}, objective: 99 %}
"""


@pytest.mark.parametrize(("old", "new"), [("b.example", "c.example"), ("az2", "az3"), ("99 %", "99.9 %")])
def test_a_location_learns_nothing_of_another_and_keeps_its_digest(old, new):
    before, after = centre(SPLIT), centre(SPLIT.replace(old, new))
    assert sent(before) == sent(after)
    assert '"b"' not in sent(before)
    assert before.cfa.inventory.digests["near"] != after.cfa.inventory.digests["near"]


def test_a_check_with_a_variable_keeps_its_name_when_the_one_before_it_goes():
    checks = ["'http://s.example/?a'", "{get: 'http://s.example/?b', token: '${KEY}'}"]
    before, after = (centre(f"services: {{s: [{', '.join(kept)}]}}") for kept in (checks, checks[1:]))
    (check,) = applied(keep_check_names(after, check_settings(before)), VARIABLES).config.checks
    assert (check.name, check.token) == ("s-2", VARIABLES["KEY"])


@pytest.mark.parametrize(
    "check",
    [
        "'postgres://me:hunter2@db.example/'",
        "'postgres://me:hunter2@${HOST}/'",
        "'postgres://db.example/?password=hunter2'",
        "{url: 'redis://db.example', password: '${PW:-hunter2}'}",
        "'https://s.example/?a=1&api_key=hunter2'",
        "'https://s.example/hook/x8Kq2hunter2ZpL7vB4nR9'",
        "{url: 'https://s.example/', token: hunter2}",
        "{url: 'https://s.example/', headers: {Authorization: Bearer hunter2}}",
        "{url: 'https://s.example/', headers: {Cookie: 'a=${KEY}; session=hunter2'}}",
        "{url: 'https://s.example/', proxy: 'http://me:hunter2@proxy.example'}",
        "{url: 'https://s.example/', oauth2: {token_url: 'https://t.example/', client_id: a, client_secret: hunter2}}",
        "{post: 'https://s.example/', json: {login: {password: hunter2}}}",
        "{post: 'https://s.example/', body: 'user=a&password=hunter2'}",
        "{steps: ['https://s.example/', {post: /login, form: {password: hunter2}}]}",
        "{steps: ['https://s.example/', '/next?token=hunter2']}",
        """{url: 'tcp://s.example:110', talk: [{send: "PASS hunter2\\r\\n"}]}""",
        "{run: ./a --password hunter2}",
        "{run: mysqladmin -u me -phunter2 ping}",
        "{run: redis-cli -h db.example -a hunter2 ping}",
        "{post: 'https://s.example/', body: '<a><wsse:Password Type=\"text\">hunter2</wsse:Password></a>'}",
        "{run: [curl, -u, 'me:hunter2', 'https://s.example/']}",
        "{run: ./a, env: {PGPASSWORD: hunter2}}",
        "{python: 'a.py:f', options: {api_key: hunter2}}",
    ],
)
def test_a_credential_in_the_file_is_withheld_with_a_warning(check):
    config = centre(f"services:\n  ok: http://ok.example/\n  s: [{check}]")
    result = applied(config)
    assert "hunter2" not in sent(config)
    assert ([entry.reason for entry in result.unusable], len(result.config.checks)) == (["secret_in_file"], 1)
    (warning,) = config.origin.warnings
    assert warning.startswith("f.yaml:3: services.s.0")
    assert "${NAME}" in warning
    assert "hunter2" not in warning
    assert config.with_joined_locations([]).origin.warnings == ()


def test_ordinary_values_are_not_withheld():
    config = centre("""
services:
  s:
    - https://s.example/orders/123e4567-e89b-12d3-a456-426614174000?keyword=tea&author=me&auth=0
    - {post: "https://s.example/", json: {key: a}, headers: {Idempotency-Key: a}, expect: {token: b}}
    - {url: "tcp://s.example:21", talk: [{send: "AUTH TLS\\r\\n"}]}
    - {run: 'curl -H "Authorization: Bearer $KEY" --token-file /run/key https://s.example/'}
    - postgres://me@db.example/shop
    - {run: 'mysqladmin -P 3306 -p$PASSWORD ping && redis-cli -p 6379 ping'}
""")
    assert config.origin.warnings == ()


def test_a_shared_files_digest_covers_a_written_password():
    one, other = (centre(f"services: {{db: 'redis://:{word}@db.example'}}").cfa.inventory.digests for word in "ab")
    assert (one["local"] != other["local"], one["far"]) == (True, other["far"])


def test_each_check_that_cannot_run_is_reported_alone(tmp_path):
    config = centre(f"""
defaults: {{proxy: "${{PROXY}}"}}
services:
  ok: dns://ok.example
  unset: {{url: "http://s.example/"}}
  body: {{post: "http://s.example/", body: "${{EMPTY}}", proxy: null}}
  file: {{url: "http://s.example/", token_file: {tmp_path}/none, proxy: null}}
  invalid: {{url: "${{URL}}", proxy: null}}
  program: {{run: ./no-such-program}}
  carts: {{dynamodb: "http://s.example", secret_access_key_file: {tmp_path}/none}}
""")
    result = applied(config, {"EMPTY": "", "URL": "ftp://private"}, any_command=True)
    assert [check.name for check in result.config.checks] == ["ok-dns"]
    assert {name.partition("-")[0]: reason for name, reason in reasons(result).items()} == {
        **dict.fromkeys(("unset", "body", "file", "carts"), "secret_missing"),
        **dict.fromkeys(("invalid", "program"), "cannot_prepare"),
    }
    assert "PROXY" in result.unusable[0].detail
    assert "private" not in str(result.unusable)


def test_the_bundled_store_and_its_key_stay_at_the_centre(tmp_path):
    own = "canary: {endpoints: [{name: mine, host: store.example}]}"
    for text, endpoints in (("", []), (own, ["mine"])):
        config = centre(text)
        resolved = resolve(config, build(config.cluster, single=True), tmp_path)
        assert [endpoint.name for endpoint in applied(resolved).config.endpoints] == endpoints
        assert str(tmp_path) not in sent(resolved)


def test_a_canary_that_cannot_read_its_assignment_does_not_claim_to_be_up_to_date():
    result = apply_assignment(Assignment(location="far", digest="d", settings={"checks": []}), {}, Permissions())
    assert reasons(result) == {"*": "canary_too_old"}
    assert result.config.inventory.digests["far"] not in ("d", "")


def test_an_older_canary_runs_the_checks_that_it_knows():
    settings = assignment_for(centre("services: {ok: 'http://ok.example/'}"), "far").settings
    assert settings["checks"] == {"ok": {"settings": {"service": "ok", "url": "http://ok.example/", "kind": "http"}}}
    ok = settings["checks"]["ok"]["settings"]
    newer = {"kind": {"settings": {"kind": "quic"}}, "field": {"settings": ok | {"new": 1}}, "form": {"new": 1}}
    assignment = Assignment(location="far", digest="d", settings={"checks": settings["checks"] | newer, "new": 1})
    result = apply_assignment(assignment, {}, Permissions())
    assert [check.name for check in result.config.checks] == ["ok"]
    assert reasons(result) == dict.fromkeys(newer, "canary_too_old")


def test_an_assignment_cannot_set_the_canarys_own_settings():
    own = CanaryConfig.model_fields.keys() - {name for names in SETTING_GROUPS.values() for name in names}
    assert own - {"zones", "hosts_per_zone", "checks", "endpoints", "inventory"} >= {
        "collectors",
        "spool",
        "admin_host",
    }
    wiring = {"collectors": ["http://other.example"]}
    settings = assignment_for(centre("services: {ok: 'http://ok.example/'}"), "far").settings
    settings |= wiring | {"groups": {"general": {"settings": wiring}}}
    result = apply_assignment(Assignment(location="far", digest="d", settings=settings), {}, Permissions())
    assert (result.config.collectors, list(reasons(result))) == (CanaryConfig().collectors, ["ok"])


@pytest.mark.parametrize(
    "setting",
    [
        "token: '${FIVENINES_TOKEN}'",
        "token_file: state/token",
        "header_files: {X-A: link}",
        "oauth2: {token_url: 'http://t.example/', client_id: a, client_secret_file: other/../state/token}",
    ],
)
def test_a_check_cannot_read_the_canarys_token(setting, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("state").mkdir()
    Path("other").mkdir()
    Path("state/token").write_text("private")
    Path("link").symlink_to("state/token")
    config = centre(f"services: {{s: {{url: 'http://s.example/', {setting}}}}}")
    result = applied(config, {"FIVENINES_TOKEN": "private"}, private_paths=(Path("state"),))
    assert reasons(result) == {"s": "not_allowed"}


@pytest.mark.parametrize(
    ("allowed", "check", "runs"),
    [
        ("false", "run: 'true'", None),
        ("true", "run: 'true'", "true"),
        ("true", "run: ['true']", ("true",)),
        ("true", "run: true a", None),
        ("true", "run: ./true", None),
        ("true a *", "run: true b a", None),
        ("true a *", "run: true a 'b; c'", ("true", "a", "b; c")),
        ("true *", "run: true a; false", None),
        ("true *", "run: true $(false)", None),
        ("true *", 'run: "true a\\nfalse"', None),
        ("true *", "run: A=b true", None),
        ("true | cat", "run: true | cat", "true | cat"),
        ("true", "run: 'true', env: {PATH: .}", None),
        ("A=* true", "run: 'true', env: {A: b}", ("true",)),
        ("A=* true", "run: 'true', env: {A: b, LD_PRELOAD: c}", None),
        ("A=a true", "run: 'true', env: {A: b}", None),
        ("true", "run: 'true', cwd: /", None),
        ("cd / && true", "run: 'true', cwd: /", ("true",)),
    ],
)
def test_a_command_runs_only_as_it_was_allowed(allowed, check, runs):
    result = applied(centre(f"services: {{s: {{name: s, {check}}}}}"), commands=(allowed,))
    assert [check.run for check in result.config.checks] == ([runs] if runs else [])
    assert reasons(result) == ({} if runs else {"s": "not_allowed"})


@pytest.mark.slow
def test_python_is_imported_only_once_it_is_allowed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    Path("mine.py").write_text("open('imported', 'w').close()\nasync def depth(context): ...")
    config = centre("services: {s: {python: 'mine.py:depth'}}")
    for allowed in ((), ("other.py",), ("mine.py:other",)):
        assert reasons(applied(config, python_modules=allowed)) == {"s-depth": "not_allowed"}
    assert not Path("imported").exists()
    for allowed in ("./mine.py", "mine.py:depth"):
        assert applied(config, python_modules=(allowed,)).unusable == ()


@pytest.mark.slow
def test_the_canarys_side_imports_nothing_of_the_centre():
    code = "import sys, canary.joining.settings; print(*{name.partition('.')[0] for name in sys.modules})"
    modules = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert {"fivenines", "cfa", "collector", "cluster", "numpy"}.isdisjoint(modules)


def test_with_allowed_secrets_a_centre_can_name_no_others(tmp_path):
    (tmp_path / "token").write_text("t0ken")
    config = centre(
        f"""services:
  shop: {{name: shop, url: 'https://a.example/', token: '${{SHOP_KEY}}'}}
  other: {{name: other, url: 'https://a.example/', token: '${{OTHER:-}}x'}}
  file: {{name: file, steps: [{{get: 'https://a.example/', header_files: {{X-A: {tmp_path}/token}}}}]}}
  aws: {{dynamodb: 'http://store.example:8000'}}"""
    )
    environ = {"SHOP_KEY": "k3y", "OTHER": "0ther"}
    assert reasons(applied(config, environ)) == {}
    refused = reasons(applied(config, environ, secrets=("SHOP_*",)))
    assert refused == dict.fromkeys(("other", "file", "aws"), "not_allowed")
