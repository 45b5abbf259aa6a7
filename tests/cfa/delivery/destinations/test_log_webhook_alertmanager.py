"""Log, webhook and a real Alertmanager."""

import asyncio
import os
import threading
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from cfa.config.destinations import Access
from cfa.delivery.destinations.alert import fingerprint, webhook_body
from cfa.delivery.destinations.alertmanager import AlertmanagerDestination
from cfa.delivery.destinations.log import LogDestination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.webhook import WebhookDestination
from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification
from cfa.messages.labels import alert_labels
from cfa.messages.message import MessageContext
from cfa.migrations.database.notifications import complete_older
from tests.cfa.delivery.destinations.real_alertmanager import alertmanager
from tests.cfa.shell_world import EPOCH, Receiver, eventually, incident, serving

CONSOLE = "http://console.test:8080"
CONTEXT = MessageContext(CONSOLE)


def notification(word: Any = "trigger", n: int = 1, one: Incident | None = None, at: float = EPOCH) -> Notification:
    about = one or incident()
    return complete_older(
        Notification(
            incident=about,
            notify=word,
            n=n,
            destination="x",
            at=at,
            reason="evidence",
            labels=alert_labels(about, "local"),
        )
    )


async def test_the_log_holds_each_page_once_even_after_a_crash(tmp_path: Path) -> None:
    """A delivery repeated after kill -9 finds itself in the file."""
    path = tmp_path / "sub" / "pages.log"
    for _ in range(2):
        log = LogDestination(path, CONTEXT)
        await log.send(notification(), EPOCH)
        await log.close()
    log = LogDestination(path, CONTEXT)
    await log.send(notification("update", 2), EPOCH)
    assert path.read_text().splitlines().count("PAGE zone az1 · 2025-11-24 16:00:00Z · i-one/trigger/1") == 1
    assert path.read_text().count(f"{CONSOLE}/incidents/i-one") == 2


async def test_a_log_that_cannot_be_written_is_a_failed_delivery(tmp_path: Path) -> None:
    """The reason names the file."""
    log = LogDestination(tmp_path, CONTEXT)
    with pytest.raises(DeliveryFailed, match=str(tmp_path)):
        await log.send(notification(), EPOCH)


async def test_a_log_on_a_hanging_disk_delays_no_other_destination(tmp_path, monkeypatch):
    path, disk, real_open = tmp_path / "pages.log", threading.Event(), os.open
    monkeypatch.setattr(os, "open", lambda *arguments, **options: disk.wait(60) and real_open(*arguments, **options))
    log = LogDestination(path, CONTEXT)
    sending = asyncio.create_task(log.send(notification(), EPOCH))
    await asyncio.sleep(0)
    assert not sending.done()
    disk.set()
    await sending
    assert path.read_text().startswith("PAGE")


async def test_a_webhook_gets_alertmanagers_body_and_the_token(tmp_path: Path) -> None:
    """Version "4", firing then resolved, with the bearer token of the file and an idempotency key."""
    token = tmp_path / "token"
    token.write_text("s3cret\n")
    receiver = Receiver()
    async with serving(receiver.application()) as url:
        hook = WebhookDestination("webhook", f"{url}/a", CONTEXT, Access(token_file=token))
        await hook.send(notification(), EPOCH)
        over = incident(state="closed", closed_at=EPOCH + 60)
        await hook.send(notification("resolve", one=over, at=EPOCH + 60), EPOCH + 60)
        await hook.close()
    firing, resolved = receiver.got
    assert (firing["version"], firing["status"], resolved["status"]) == ("4", "firing", "resolved")
    assert firing["alerts"][0]["endsAt"] == "0001-01-01T00:00:00Z"
    assert resolved["alerts"][0]["endsAt"] == "2025-11-24T16:01:00.000Z"
    assert firing["groupKey"] == resolved["groupKey"]
    assert firing["alerts"][0]["fingerprint"] == resolved["alerts"][0]["fingerprint"]
    assert receiver.headers[0]["Authorization"] == "Bearer s3cret"
    assert receiver.headers[0]["Idempotency-Key"] == "i-one/trigger/1"
    wanted = {
        "receiver",
        "status",
        "alerts",
        "groupLabels",
        "commonLabels",
        "commonAnnotations",
        "externalURL",
        "version",
    }
    assert wanted | {"groupKey", "truncatedAlerts"} <= set(firing)


async def test_rejections_and_missing_tokens_are_failed_deliveries(tmp_path: Path) -> None:
    """A 500, a refused connection and an unreadable token each have their reason, which never quotes the token."""
    receiver = Receiver(status=500)
    async with serving(receiver.application()) as url:
        for hook, reason in (
            (WebhookDestination("webhook", url, CONTEXT), "HTTP 500"),
            (WebhookDestination("webhook", "http://127.77.7.1:1", CONTEXT), "Cannot connect"),
            (WebhookDestination("webhook", "not a url", CONTEXT), "URL|url"),
            (WebhookDestination("webhook", url, CONTEXT, Access(token_file=tmp_path / "none")), "none"),
        ):
            with pytest.raises(DeliveryFailed, match=reason):
                await hook.send(notification(), EPOCH)
            await hook.close()


def test_labels_are_bounded_and_their_fingerprint_is_stable() -> None:
    """Neither counts nor times nor texts are labels."""
    labels = webhook_body(notification(), CONTEXT)["commonLabels"]
    assert labels == {
        "alertname": "CustomerFacingAlarm",
        "severity": "page",
        "region": "local",
        "zone": "az1",
        "operations": "read,write",
        "side": "both",
        "incident": "i-one",
    }
    assert fingerprint(labels) == fingerprint(dict(reversed(labels.items())))


@pytest.mark.peer("alertmanager")
async def test_a_real_alertmanager_fires_and_resolves_our_alert(tmp_path: Path) -> None:
    """Alertmanager notifies its receiver, keeps one alert through an update and a repeat, and resolves it."""
    import time

    receiver, now = Receiver(), time.time()
    one = incident(at=now - 5)
    async with serving(receiver.application()) as hook, alertmanager(tmp_path, hook) as url:
        place = AlertmanagerDestination("alertmanager", url, CONTEXT)
        await place.send(notification(one=one, at=now), now)
        await eventually(lambda: receiver.got)
        await place.send(notification("update", one=one, at=now), time.time())
        async with aiohttp.ClientSession() as session, session.get(f"{url}/api/v2/alerts") as answer:
            alerts = await answer.json()
        over = incident(at=now - 5, state="closed", closed_at=now)
        await place.send(notification("resolve", one=over, at=now), time.time())
        await eventually(lambda: receiver.got[-1]["status"] == "resolved", 15)
        await place.close()
    assert len(alerts) == 1
    assert alerts[0]["labels"] == alert_labels(one, "local")
    assert alerts[0]["generatorURL"] == f"{CONSOLE}/incidents/i-one"
    assert alerts[0]["annotations"]["summary"] == one.summary
    assert receiver.got[0]["status"] == "firing"
    assert receiver.got[0]["version"] == webhook_body(notification(), CONTEXT)["version"]
    assert set(receiver.got[0]) <= set(webhook_body(notification(), CONTEXT))
    assert set(receiver.got[0]["alerts"][0]) == set(webhook_body(notification(), CONTEXT)["alerts"][0])
