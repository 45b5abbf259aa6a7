"""Import the monitors and notifications of Uptime Kuma, from its JSON backup or a database in that form (pure)."""

import json
import re
from collections.abc import Iterator

from fivenines.importing.documents import Section
from fivenines.importing.gatus_alerts import translate_provider
from fivenines.importing.kuma_checks import json_value, translate_monitor
from fivenines.importing.model import Destination, Entry, Findings, Settings
from fivenines.importing.texts import literal, service_name
from fivenines_core.io.yaml_node import Node

_DEFAULTS = {
    "accepted_statuscodes": '["200-299"]', "dns_resolve_server": "1.1.1.1", "dns_resolve_type": "A",
    "expected_tls_alert": "none", "gamedig_given_port_only": "1", "http_body_encoding": "json", "json_path": "$",
    "json_path_operator": "==", "kafka_producer_sasl_options": '{"mechanism":"None"}', "location": "world",
    "maxredirects": "10", "method": "GET", "mqtt_check_type": "keyword", "ntp_root_dispersion_threshold": "500",
    "ntp_stratum_threshold": "5", "ntp_time_offset_threshold": "1000", "oauth_auth_method": "client_secret_basic",
    "packet_size": "56", "ping_count": "1", "ping_numeric": "1", "ping_per_request_timeout": "2",
    "response_max_length": "1024", "save_error_response": "1", "snmp_version": "2c", "url": "https://",
}  # fmt: skip
"""The values that Kuma's form or schema gives to every monitor, whatever its type. Other columns start empty."""
_EMPTY = ("0", "[]", "{}", "null")
_BOOKKEEPING = (
    "id", "name", "type", "user_id", "created_date", "weight", "dns_last_result", "parent", "path", "path_name",
    "children_ids", "active", "force_inactive", "maintenance", "notification_idlist", "tags", "include_sensitive_data",
    "is_default", "apply_existing",
)  # fmt: skip
_PROVIDERS = {
    "slack": ("slack", {"slackwebhookURL": "webhook-url"}),
    "mattermost": ("mattermost", {"mattermostWebhookUrl": "webhook-url"}),
    "rocket.chat": ("rocketchat", {"rocketwebhookURL": "webhook-url"}),
    "discord": ("discord", {"discordWebhookUrl": "webhook-url"}),
    "PagerDuty": ("pagerduty", {"pagerdutyIntegrationKey": "integration-key"}),
    "telegram": ("telegram", {"telegramBotToken": "token", "telegramChatID": "id",
                              "telegramMessageThreadID": "topic-id"}),
    "gotify": ("gotify", {"gotifyserverurl": "server-url", "gotifyapplicationToken": "token",
                          "gotifyPriority": "priority"}),
    "ntfy": ("ntfy", {"ntfyserverurl": "url", "ntfytopic": "topic", "ntfyaccesstoken": "token",
                      "ntfyPriority": "priority"}),
    "pushover": ("pushover", {"pushoveruserkey": "user-key", "pushoverapptoken": "application-token",
                              "pushoverdevice": "device", "pushoverpriority": "priority"}),
    "smtp": ("email", {"smtpHost": "host", "smtpPort": "port", "smtpFrom": "from", "smtpTo": "to",
                       "smtpUsername": "username", "smtpPassword": "password"}),
}  # fmt: skip
"""For each type of notification, the provider of Gatus that does the same, and its names for the settings."""


def import_kuma(text: str, file: str, findings: Findings) -> None:
    """Add an entry for each monitor. Raises ``ValueError`` if the text is no complete backup."""
    try:
        backup = json.loads(text)
        monitors = {str(row["id"]): row for row in backup["monitorList"]}
        destinations = {str(row["id"]): _destination(row, file) for row in backup.get("notificationList", ())}
        notified = {key: dict(row.get("notificationIDList") or {}) for key, row in monitors.items()}
    except (ValueError, KeyError, TypeError) as error:
        raise ValueError(f"{file} is a damaged backup of Uptime Kuma; export it again, or import kuma.db") from error
    findings.notes.append(f"{file}: history, tags, status pages and maintenance windows are not imported")
    if backup.get("lacksLog"):
        findings.notes.append(f"{file}: if it was copied while Kuma ran, copy kuma.db-wal too, for the latest changes")
    for key, row in monitors.items():
        name = str(row.get("name") or key).strip()
        entry = Entry("kuma", name, f"{file}:{key}", service=service_name(name))
        findings.entries.append(entry)
        with entry.translating():
            lineage = list(_with_groups(key, monitors))
            if not all(monitors[each].get("active", True) for each in lineage):
                raise ValueError("it is paused, or its group is")
            if name != entry.service:
                entry.settings["title"] = literal(name)
            monitor = _section(row, file, _DEFAULTS)
            translate_monitor(entry, monitor)
            entry.changes += monitor.leftovers()
            entry.destinations = [
                destination
                for number, destination in destinations.items()
                if any(notified[each].get(number) for each in lineage)
            ]


def _with_groups(key: str, monitors: dict[str, Settings]) -> Iterator[str]:
    """Yield a monitor's id, and those of the groups that fail when it does."""
    seen = set()
    while key in monitors and key not in seen:
        yield key
        seen.add(key)
        key = str(monitors[key].get("parent"))


def _section(row: Settings, file: str, defaults: dict[str, str]) -> Section:
    """Return a row as texts, under the database's names. A column with its default value counts as read."""
    texts = dict(defaults)
    for key, value in row.items():
        if value not in (None, ""):
            plain = int(value) if isinstance(value, int | float) and value % 1 == 0 else value
            column = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", key).lower().replace("statuscodes_json", "statuscodes")
            texts[column] = plain if isinstance(plain, str) else json.dumps(plain, separators=(",", ":"))
    section = Section(Node(file, 1, {key: Node(file, 1, literal(text)) for key, text in texts.items()}), {})
    unchanged = (key for key, text in texts.items() if text in ((defaults[key],) if key in defaults else _EMPTY))
    section.ignore(*_BOOKKEEPING, *unchanged)
    return section


def _destination(row: Settings, file: str) -> Destination:
    destination = Destination("kuma", str(row["name"]), f"{file}:{row['id']}")
    with destination.translating():
        config = json_value(row["config"] or "", "config", dict)
        kind, names = _PROVIDERS.get(config.get("type"), ("", {}))
        settings = _section({names.get(key, key): value for key, value in config.items()}, file, {})
        translate_provider(destination, kind, settings)
    return destination
