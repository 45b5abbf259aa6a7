"""Import the monitors and notifications of Uptime Kuma, from its JSON backup or a database in that form (pure)."""

import json
from collections.abc import Iterator

from fivenines.importing.kuma_checks import translate_monitor
from fivenines.importing.kuma_notifications import translate_notification
from fivenines.importing.kuma_pages import import_pages
from fivenines.importing.kuma_rows import row_section
from fivenines.importing.model import Destination, Entry, Findings, Settings
from fivenines.importing.texts import literal, service_name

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


def import_kuma(text: str, file: str, findings: Findings) -> None:
    """Add an entry for each monitor. Raises ``ValueError`` if the text is no complete backup."""
    try:
        backup = json.loads(text)
        rows = list(backup["monitorList"])
        notifications = list(backup.get("notificationList") or ())
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        raise ValueError(f"{file} is a damaged backup of Uptime Kuma; export it again, or import kuma.db") from error
    findings.notes.append(f"{file}: history, tags and maintenance windows are not imported")
    # Our reader of kuma.db sets this key if SQLite's write-ahead log was not beside the database.
    if backup.get("lacksLog"):
        findings.notes.append(f"{file}: if it was copied while Kuma ran, copy kuma.db-wal too, for the latest changes")
    monitors = _by_id(rows)
    destinations = {key: translate_notification(row, file) for key, row in _by_id(notifications).items()}
    tokens: set[str] = set()
    entries: dict[str, Entry] = {}
    parents = {str(row.get("parent")) for row in monitors.values()}
    for row in rows:
        if not isinstance(row, dict):
            findings.entries.append(Entry("kuma", "an entry of monitorList", file, omission="it is not a monitor"))
            continue
        if row.get("type") == "group" and str(row.get("id")) in parents:
            continue  # it becomes the group of its monitors
        name = _name(row)
        entry = Entry("kuma", name, f"{file}:{row.get('id')}", service=service_name(name))
        findings.entries.append(entry)
        entries[str(row.get("id"))] = entry
        with entry.translating():
            lineage = [row, *_groups(row, monitors)]
            if not all(each.get("active", True) for each in lineage):
                raise ValueError("it is paused, or its group is")
            if name != entry.service:
                entry.settings["title"] = literal(name)
            if groups := lineage[1:]:
                entry.settings["group"] = literal(" / ".join(map(_name, reversed(groups))))
            monitor = row_section(row, file, _DEFAULTS)
            translate_monitor(entry, monitor, tokens)
            entry.changes += monitor.leftovers()
            _add_destinations(entry, lineage, destinations)
    used = findings.destinations
    for unused in (each for each in destinations.values() if each not in used):
        findings.notes.append(f"{file}: no imported monitor notifies {unused.name}, so it is not imported")
    if "statusPageList" in backup:
        import_pages(backup, entries, file, findings)
    else:
        findings.notes.append(f"{file}: a JSON backup has no status pages; import kuma.db to bring them")


def _name(row: Settings) -> str:
    return str(row.get("name") or row.get("id")).strip()


def _by_id(rows: list[object]) -> dict[str, Settings]:
    return {str(row["id"]): row for row in rows if isinstance(row, dict) and row.get("id") is not None}


def _groups(row: Settings, monitors: dict[str, Settings]) -> Iterator[Settings]:
    """Yield the monitor's group, that group's parent, and so on. In Kuma, they all fail when the monitor does."""
    seen = set()
    while (key := str(row.get("parent"))) in monitors and key not in seen:
        seen.add(key)
        row = monitors[key]
        yield row


def _add_destinations(entry: Entry, lineage: list[Settings], destinations: dict[str, Destination]) -> None:
    """Give ``entry`` the notifications that are switched on for its monitor, or for one of its groups."""
    wanted: set[str] = set()
    is_readable = True
    for row in lineage:
        switches = row.get("notificationIDList") or {}
        if isinstance(switches, dict):
            wanted.update(key for key, is_on in switches.items() if is_on)
        else:
            entry.changes.append("its list of notifications, or that of its group, cannot be read")
            is_readable = False
    entry.has_alerted = bool(wanted) or not is_readable
    entry.destinations = [destination for key, destination in destinations.items() if key in wanted]
    if entry.destinations:
        entry.settings.setdefault("remind", "off")  # Kuma notifies once, unless it is told to resend
    entry.notes += [f"its notification {key} is not in the file" for key in sorted(wanted - destinations.keys())]
