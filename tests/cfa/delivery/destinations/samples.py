"""Sample notifications and secret files for destinations."""

from pathlib import Path
from typing import Any

from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification
from cfa.messages.labels import alert_labels
from cfa.messages.message import MessageContext
from cfa.migrations.database.notifications import complete_older
from tests.cfa.shell_world import EPOCH, incident

CONSOLE = "http://console.test:8080"
CONTEXT = MessageContext(CONSOLE)


def notification(word: Any = "trigger", n: int = 1, one: Incident | None = None) -> Notification:
    about = one or incident()
    labels = alert_labels(incident(), "local")
    return complete_older(
        Notification(incident=about, notify=word, n=n, destination="x", at=EPOCH, reason="evidence", labels=labels)
    )


def written(folder: Path, text: str, name: str = "secret") -> Path:
    path = folder / name
    path.write_text(f"{text}\n")
    return path
