"""Importing Uptime Kuma's database and JSON backup."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import apprise
import pytest

from fivenines.config import load
from tests.fivenines.importing.importer import imported, reasons, services, statuses, written

SHOP = {"id": 1, "name": "shop", "type": "http", "url": "https://shop.example/", "interval": 60, "active": True}
WORKFLOW = "https://a.westus.logic.azure.com:443/workflows/abc/triggers/manual/paths/invoke?api-version=1&sig=hunter2"
MAIL = {"type": "smtp", "smtpHost": "mail.example", "smtpFrom": "k@a.example", "smtpTo": '"Ops, EU" <a@a.example>'}
NTFY = {
    "type": "ntfy", "ntfyserverurl": "https://n.example", "ntfytopic": "t", "ntfyPriority": 3,
    "ntfyusername": "me@a", "ntfypassword": "hunter2:@/ #${X}", "ntfyaccesstoken": "tk_a",
}  # fmt: skip


def backup(*monitors, **keys):
    return imported({"backup.json": json.dumps({"monitorList": [SHOP | each for each in monitors], **keys})})


def test_a_database_is_read_with_its_log_and_left_alone():
    with closing(sqlite3.connect("kuma.db")) as database:
        database.executescript("""
            PRAGMA journal_mode = wal;
            CREATE TABLE monitor (id, name, type, url, maxretries, accepted_statuscodes_json, timeout);
            INSERT INTO monitor VALUES (1, 'shop', 'http', 'https://shop.example/', 2, '["401"]', 4.5);
        """)
        before = Path("kuma.db").read_bytes()
        assert statuses(imported({}, "kuma.db")) == {"shop": "same"}
        assert Path("kuma.db").read_bytes() == before
    assert services()["shop"].items() >= {"status": 401, "page_after": "2m", "within": "4.5s"}.items()
    assert imported({}, ".")["checks"][0]["present"]
    assert not list(Path().glob("kuma.db-*"))


@pytest.mark.parametrize(
    ("columns", "settings"),
    [
        ({"maxretries": 3, "retryInterval": 20, "resendInterval": 5}, {"page_after": "1m", "remind": "5m"}),
        ({"maxredirects": 2, "ignoreTls": True, "ping_count": 3}, {"follow": 2, "verify": False}),
        ({"headers": '{"host": "www.example:8443"}'}, {"server_name": "www.example"}),
        ({"type": "keyword", "keyword": "</html>"}, {"expect_body": "</html>"}),
        ({"method": "PROPFIND", "kafkaProducerSaslOptions": {"mechanism": "None"}}, {"method": "PROPFIND"}),
        ({"type": "keyword", "keyword": "${X}", "invertKeyword": True}, {"lacks": "$${X}"}),
        ({"type": "json-query", "jsonPath": "$.db.up", "expectedValue": "0"}, {"require": 'db.up in [0, "0"]'}),
        ({"type": "port", "url": "https://", "hostname": "a.example", "port": 22}, {"url": "tcp://a.example:22"}),
        ({"authMethod": "basic", "basic_auth_user": "me", "basic_auth_pass": "hunter2"}, {"username": "me"}),
        ({"type": "redis", "url": "", "databaseConnectionString": "redis://:hunter2@db"}, {"url": "redis://db"}),
    ],
)
def test_columns_become_settings(columns, settings):
    report = backup(columns)
    assert report["checks"][0]["reasons"] == []
    assert services()["shop"].items() >= settings.items()
    assert "hunter2" not in json.dumps(report)
    assert len(load(None).canary.checks) == 1


@pytest.mark.parametrize(
    ("columns", "status", "reason"),
    [
        ({"future_column": "x"}, "changed", "future_column is not imported"),
        ({"save_error_response": 0}, "changed", "save_error_response"),
        ({"proxyId": 1}, "changed", "proxy"),
        ({"maxredirects": 99}, "changed", "lowered to 50"),
        ({"type": "push", "pushToken": "short"}, "changed", "new URL"),
        ({"type": "keyword", "keyword": '"status":"up"'}, "changed", "spacing"),
        ({"timeout": "1e999"}, "left out", "timeout"),
        ({"upsideDown": True}, "left out", "expects a failure"),
        ({"active": False}, "left out", "paused"),
        ({"authMethod": "ntlm"}, "left out", "ntlm"),
        ({"headers": "a: b"}, "left out", "headers"),
        ({"type": "json-query", "jsonPath": "$count(a)"}, "left out", "more than a path"),
    ],
)
def test_nothing_is_changed_silently(columns, status, reason):
    (check,) = backup(columns)["checks"]
    assert (check["status"], reason in reasons(check)) == (status, True)


def test_a_monitor_gets_the_notifications_of_its_group():
    config = json.dumps({"type": "slack", "slackwebhookURL": "https://hooks.example/key"})
    group = {"id": 2, "type": "group", "notificationIDList": {"7": True}}
    backup({"parent": 2}, group, notificationList=[{"id": 7, "name": "ops", "config": config}])
    assert written()["notify"] == [{"slack": {"url_file": "secrets/slack-url"}}]


def notification(**config):
    rows = [{"id": 7, "name": "ops", "config": json.dumps(config)}]
    report = backup({"notificationIDList": {"7": True}}, notificationList=rows)
    assert report["added"] == ["shop"]
    assert "hunter2" not in json.dumps(report)
    return report["destinations"][0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "expected"),
    [
        ({"type": "teams", "webhookUrl": WORKFLOW}, {"workflow": "abc", "signature": "hunter2"}),
        ({"type": "apprise", "appriseURL": "gotifys://g.example/hunter2"}, {"token": "hunter2"}),
        (NTFY | {"ntfyAuthenticationMethod": "usernamePassword"}, {"user": "me@a", "password": NTFY["ntfypassword"]}),
        (NTFY | {"ntfyAuthenticationMethod": "accessToken"}, {"token": "tk_a", "priority": "high"}),
        (NTFY | {"ntfyAuthenticationMethod": "none", "ntfyPriorityDown": 5}, {"user": None, "priority": "max"}),
    ],
)
def test_a_notification_goes_through_apprise(config, expected):
    assert notification(**config)["reasons"] == []
    plugin = apprise.Apprise.instantiate(load(None).cfa.destinations[0].url_file.read_text().strip())
    assert {key: getattr(plugin, key) for key in expected} == expected


def test_a_webhook_keeps_its_token_and_names_what_differs():
    headers = json.dumps({"Authorization": "Bearer hunter2", "X-Team": "a"})
    result = notification(type="webhook", webhookURL="https://a.example/hunter2", webhookAdditionalHeaders=headers)
    assert "Alertmanager's JSON" in reasons(result)
    assert "X-Team" in reasons(result)
    (webhook,) = load(None).cfa.destinations
    assert webhook.url_file.read_text() == "https://a.example/hunter2\n"
    assert webhook.token_file.read_text() == "hunter2\n"


def test_mail_keeps_its_recipients_and_encryption():
    assert notification(**MAIL, smtpPort=2465, smtpSecure=True, smtpCC="b@a.example")["status"] == "same"
    smtp = load(None).cfa.destinations[0].smtp
    assert (smtp.recipients, smtp.security) == (("a@a.example", "b@a.example"), "tls")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "status", "reason"),
    [
        (MAIL | {"smtpPort": 25}, "changed", "STARTTLS"),
        (MAIL | {"smtpBCC": "b@a.example"}, "changed", "blind copy"),
        (MAIL | {"smtpCC": [1]}, "left out", "cannot read"),
        ({"type": "teams", "webhookUrl": "https://a.webhook.office.com/webhookb2/hunter2"}, "left out", "workflow"),
        ({"type": "apprise", "appriseURL": "unknown://hunter2"}, "left out", "Apprise does not accept"),
        ({"type": "slack", "slackwebhookURL": "https://"}, "left out", "not a URL"),
        ({"type": []}, "left out", "no such destination"),
    ],
)
def test_no_notification_is_changed_silently(config, status, reason):
    result = notification(**config)
    assert (result["status"], reason in reasons(result)) == (status, True)
