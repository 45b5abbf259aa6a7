"""A backup holds or names every file of the configuration, and no command shows a secret."""

import json
import os
import shutil
import subprocess
from functools import cache

import pytest

from cfa.config import BUILTIN_BURN_RATES
from fivenines.backup.snapshot import MAX_NAMED_FILE_MB
from fivenines.config import Config
from fivenines_core.model.settings import MARKS_KEY, File, Holds, MarkedSchema

SECRET = "hush" * 8
HOST, URL = "127.0.0.1", "https://127.0.0.1:9/"
MARKS = {*File, Holds.SECRET, Holds.SECRET_URL} - {File.NONE}
LOGINS = ("token_file", "password_file", "token", "password")
LOGO = '<svg xmlns="http://www.w3.org/2000/svg"/>'
OPENSLO = """apiVersion: openslo/v1
kind: SLO
metadata: {name: orders}
spec:
  service: orders
  budgetingMethod: Occurrences
  timeWindow: [{duration: 30d, isRolling: true}]
  objectives: [{target: 0.999}]
"""


def marks(schema):
    if isinstance(schema, dict):
        return MARKS.intersection(schema.get(MARKS_KEY, ())) | marks(list(schema.values()))
    return set().union(*map(marks, schema)) if isinstance(schema, list) else set()


@cache
def positions():
    schema = Config.model_json_schema(schema_generator=MarkedSchema)
    return {
        (model, key): mark
        for model, definition in (schema["$defs"] | {"Config": schema}).items()
        for key, setting in definition.get("properties", {}).items()
        for mark in marks(setting)
    }


class Filler:
    """Gives each marked setting of a model its own file, or a secret. Of rival settings, it takes one per variant."""

    def __init__(self, variant, pem=""):
        self.variant, self.files, self.filled = variant, {}, set()
        self.contents = dict.fromkeys((File.CA, File.CERTIFICATE, File.KEY), pem) | {File.URL: URL + SECRET}

    def file(self, content=None, suffix=""):
        """Return the name of a new file."""
        name = f"files/{len(self.files)}{suffix}"
        self.files[name] = content or f"{SECRET}{len(self.files)}"
        return name

    def __call__(self, model, *rivals, only=None, **values):
        """Return the values with the marked settings added."""
        keys = {key: mark for (owner, key), mark in positions().items() if owner == model and key in (only or [key])}
        rivals = rivals or [key for key in LOGINS if key in keys]
        for key, mark in keys.items():
            is_chosen = key not in rivals or key == rivals[self.variant % len(rivals)]
            if is_chosen and key not in values:
                value = "${VALUE}" if mark is Holds.SECRET else self.file(self.contents.get(mark))
                values[key] = {"X-Key": value} if key.endswith("_files") or key == "headers" else value
        self.filled |= {(model, key) for key in values}
        return values


def checks(fill):
    proxy = {"proxy": f"http://me@{HOST}:9"}
    server = {"host": HOST, "port": 9, **proxy}
    oauth2 = fill("OAuth2", "client_secret", "client_secret_file", token_url=URL, client_id="me")
    user = {"username": "me"} if fill.variant % 2 else {}
    found = [
        fill("HttpCheck", kind="http", url=URL, **proxy, **user),
        {"kind": "http", "url": URL, "oauth2": oauth2},
        fill("JourneyCheck", kind="journey", steps=[fill("ShortStep", url=URL, **proxy, **user)], **proxy, **user),
        fill("CommandCheck", kind="command", run="sh ./" + fill.file("true")),
        fill("PythonCheck", kind="python", probe=fill.file("async def probe(context): pass", ".py") + ":probe"),
        fill("DnsCheck", kind="dns", query="shop.example"),
        fill("TlsCheck", kind="tls", **server),
        fill("PostgresCheck", kind="postgres", **server),
        *(fill(f"{kind.title()}Check", kind=kind, tls=True, **server) for kind in ("tcp", "grpc", "redis")),
    ]
    return [check | {"name": f"check{index}"} for index, check in enumerate(found)]


def shorthand(fill):
    user = {"username": "me"} if fill.variant % 2 else {}
    proxy = f"http://me@{HOST}:9"
    counters = fill("Counters", total="requests_total", bad='code="500"', scrape=[URL], **user)
    webhook = (*LOGINS, "url_file", "secret_file", "ca_file", "certificate_file", "key_file", "headers")
    keys = ("routing_key", "routing_key_file")
    api_keys = ("api_key", "api_key_file")
    api = fill("Destination", *api_keys, only=api_keys, api_url=URL)
    return {
        "defaults": fill("Defaults", proxy=proxy),
        "services": {
            "shop": fill("Service", only=("ca_file", "proxy_password_file"), url=URL, proxy=proxy, counters=counters),
            "api": {"clients": fill("Clients", total="requests_total", bad='code="500"', scrape=[URL], **user)},
            "table": fill("Service", only=("secret_access_key_file",), dynamodb=URL, access_key_id="me"),
            "job": {"heartbeat": fill("JobHeartbeat", every="1h"), "notify": {"pagerduty": fill.file()}},
            "db": f"postgres://me@{HOST}:9/db?sslmode=verify-full&sslrootcert={fill.file(fill.contents[File.CA])}",
            "script": {"checks": [{"run": "./" + fill.file("#!/bin/sh")}]},
            "code": {"checks": [{"python": fill.file("async def probe(context): pass", ".py") + ":probe"}]},
        },
        "report": {"to": {"mail": fill("SmtpConfig", to="boss@example.org", username="me", security="tls")}},
        "status_pages": {"acme": fill("PageSettings", services="shop", logo_file=fill.file(LOGO, ".svg"))},
        "slas": {"standard": {"target": 0.999}},
        "customers": fill.file("name;sla;services;to\nacme;standard;shop;it@acme.example\n", ".csv"),
        "discover": {"kubernetes": fill("KubernetesEntry", domains="example.org", server=URL)},
        "supplier": fill("Supplier", logo_file=fill.file(LOGO, ".svg")),
        "customer_mail": fill("CustomerMail", server=HOST, username="status@example.org", security="tls"),
        "teams": {"db": {"notify": {"slack": fill.file(URL + SECRET)}}},
        "notify": [
            fill("Notice", only=("slack",), slack=fill.file(URL + SECRET)),
            fill("Notice", only=("apprise",), apprise=fill.file(f"json://{HOST}:9/{SECRET}")),
            {"webhook": fill("Destination", only=webhook, **user)},
            {"pagerduty": fill("Destination", *keys, only=keys) | api},
            {"mail": fill("SmtpConfig", to="ops@example.org", username="me", security="tls")},
        ],
    }


def sections(fill):
    fill.files["locations/office"] = f"fn1.{SECRET}.{'p' * 43}"
    user = {"username": "me"} if fill.variant % 2 else {}
    nats, servers = ("token_file", "credentials_file", "nkey_file"), [f"tls://{HOST}:9"]
    return {
        "services": {"shop": URL},
        "canary": fill(
            "CanarySection",
            checks=checks(fill),
            endpoints=[fill("EndpointConfig", name="store", host=HOST, access_key_id="me")],
            collector_tls=fill("canary__config__transport__CollectorTlsConfig"),
            jetstream=fill("JetStreamConfig", *nats, servers=servers),
        ),
        "cfa": fill(
            "CfaConfig",
            collector_tls=fill("cfa__config__CollectorTlsConfig"),
            burn_rate_rules=fill.file(BUILTIN_BURN_RATES.read_text()),
            objectives=fill("Objectives", openslo=[fill.file(OPENSLO)]),
            destinations=[fill("Destination", only=("url_file", "ca_file"), kind="slack")],
            heartbeat=fill("Heartbeat", **user),
            pair=fill("Pair", name="a", peer=URL),
            mitigation={
                "hooks": [
                    fill("Hook", only=("command",), name="a", on="zone", command=["sh", fill.file()]),
                    fill("Hook", only=("token_file",), name="b", on="node", url=URL),
                ]
            },
            jobs={"nightly": fill("JobSettings", every_seconds=3600)},
        ),
        "collector": fill(
            "CollectorConfig",
            scrape=[{"name": "a", "zone": "a", "role": "router", "url": URL, "access": fill("ScrapeAccess", **user)}],
            jetstream=fill("JetStreamIntakeConfig", *nats, servers=servers),
            remote_write=[fill("RemoteWriteConfig", "bearer_token_file", "password_file", name="a", url=URL, **user)],
        ),
        "console": fill(
            "ConsoleConfig",
            login=fill("ProxyLogin", user_header="X-User", trusted_proxies=[HOST]),
            status_logo_file=fill.file(LOGO, ".svg"),
        ),
        "cluster": fill(
            "ClusterConfig", archive=fill("ArchiveConfig"), credentials=[fill("Credential", access_key_id="me")]
        ),
        "gateway": fill("GatewayConfig", tokens_dir="locations"),
        "grafana": fill("GrafanaConfig"),
        "traffic": fill("TrafficConfig"),
    }


@pytest.fixture(scope="module")
def pem():
    command = "openssl req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=localhost -days 90"
    return subprocess.run(command.split(), capture_output=True, text=True, check=True).stdout


@pytest.mark.slow
def test_every_marked_setting_is_filled():
    filled = set()
    for fill in map(Filler, range(len(LOGINS))):
        shorthand(fill)
        sections(fill)
        filled |= fill.filled
    assert positions().keys() - filled == set()


@pytest.mark.slow
@pytest.mark.parametrize("variant", range(len(LOGINS)))
@pytest.mark.parametrize("build", [shorthand, sections])
def test_a_restored_configuration_is_complete(fivenines, original, empty, monkeypatch, pem, *, build, variant):
    monkeypatch.setenv("VALUE", SECRET)
    fill = Filler(variant, pem)
    (original / "fivenines.yaml").write_text(json.dumps(build(fill), indent=1))
    for name, content in fill.files.items():
        (original / name).parent.mkdir(exist_ok=True)
        (original / name).write_text(content)
        (original / name).chmod(0o700)
    results = [fivenines(original, "config", "check"), fivenines(original, "backup", "../backup.tar")]
    shutil.rmtree(original)
    results.append(fivenines(empty, "restore", "../backup.tar"))
    assert {name: (empty / name).read_text() for name in fill.files} == fill.files
    results.append(fivenines(empty, "config", "check"))
    assert not [result.output for result in results if SECRET in result.output]


def add(folder, text):
    with (folder / "fivenines.yaml").open("a") as file:
        file.write(text)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "reason"), [("../slack", "is outside"), ("lost", "is not a file"), ("big", "has more than")]
)
def test_a_file_that_is_left_out_is_named(fivenines, original, empty, name, reason):
    add(original, f"notify: {{slack: {{url_file: {name}}}}}")
    (original / "../slack").write_text(URL)
    (original / "big").touch()
    os.truncate(original / "big", MAX_NAMED_FILE_MB * 10**6 + 1)
    assert f"{(original / name).name}, which {reason}" in fivenines(original, "backup", "../backup.tar").output
    (original / "../slack").unlink()
    assert "a destination cannot be used" in fivenines(empty, "restore", "../backup.tar").output


@pytest.mark.slow
def test_the_modules_that_a_python_check_imports_are_restored(fivenines, original, empty):
    (original / "fivenines.yaml").write_text("services: {shop: {python: 'probe.py:run'}}")
    imports = {"probe": "import os, first", "first": "from second import x", "second": "lazy import third"}
    for name, text in (imports | {"third": "", "other": ""}).items():
        (original / f"{name}.py").write_text(text)
    fivenines(original, "backup", "../backup.tar")
    fivenines(empty, "restore", "../backup.tar")
    assert {path.stem for path in empty.glob("*.py")} == {"probe", "first", "second", "third"}


@pytest.mark.slow
def test_an_ordinary_installation_is_only_told_of_its_unset_variable(fivenines, original, empty, monkeypatch):
    add(original, "gateway: {listen: '127.0.0.1:9'}\nbackup: ../backups\nnotify:\n  slack: ${HOOK}")
    monkeypatch.setenv("HOOK", URL + SECRET)
    assert ", which" not in fivenines(original, "backup", "../backup.tar").output
    monkeypatch.delenv("HOOK")
    output = fivenines(empty, "restore", "../backup.tar").output
    assert "HOOK is not set here" in output
    assert "cannot be used" not in output


@pytest.mark.slow
def test_a_restore_names_a_deleted_file_that_it_brings_back(fivenines, original):
    token = original / "locations/office"
    token.parent.mkdir()
    token.write_text(f"fn1.{SECRET}.{'p' * 43}")
    (original / "fivenines.yaml").write_text(f"services: {{shop: '{URL}'}}\ngateway: {{tokens_dir: locations}}\n")
    fivenines(original, "backup", "../backup.tar")
    token.unlink()
    assert (
        "locations/office was missing and is back" in fivenines(original, "restore", "--force", "../backup.tar").output
    )
