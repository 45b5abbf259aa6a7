"""Read the columns of Uptime Kuma's monitors and notifications (pure)."""

import json
import re
from contextlib import suppress
from typing import Any

from fivenines.importing.documents import Section
from fivenines.importing.model import Settings
from fivenines.importing.texts import literal
from fivenines_core.io.yaml_node import Node

_EMPTY = ("0", "[]", "{}", "null")
_BOOKKEEPING = (
    "id", "name", "type", "user_id", "created_date", "weight", "dns_last_result", "parent", "path", "path_name",
    "children_ids", "active", "force_inactive", "maintenance", "notification_idlist", "tags", "include_sensitive_data",
    "is_default", "apply_existing",
)  # fmt: skip


def row_section(row: Settings, file: str, defaults: dict[str, str]) -> Section:
    """Return a row as a section in which every value is a text, and every key has its name in Kuma's database.

    A column that has its value in ``defaults``, or has no default and is empty, is never reported as not imported.
    """
    texts = dict(defaults)
    for key, value in row.items():
        if value not in (None, ""):
            # So true becomes 1, 60.0 becomes 60, and a backup's key retryInterval becomes retry_interval.
            plain = int(value) if isinstance(value, int | float) and value % 1 == 0 else value
            column = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", key).lower().replace("statuscodes_json", "statuscodes")
            texts[column] = plain if isinstance(plain, str) else json.dumps(plain, separators=(",", ":"))
    section = Section(Node(file, 1, {key: Node(file, 1, literal(text)) for key, text in texts.items()}), {})
    section.ignore(*_BOOKKEEPING)
    for column, text in texts.items():
        is_unchanged = (text == defaults[column]) if column in defaults else (text in _EMPTY)
        if is_unchanged:
            section.ignore(column)
    return section


def json_value(text: str, column: str, kind: type) -> Any:
    """Return the list or dict that a column holds. Raises ``ValueError``."""
    with suppress(ValueError, RecursionError):
        if isinstance(value := json.loads(text), kind):
            return value
    raise ValueError(f"its column {column} does not hold the JSON that Kuma needs")


def header_values(row: Section, column: str) -> dict[str, str]:
    """Return the headers that a column holds as JSON. Kuma does not send those that are null or false."""
    return {
        name: value if isinstance(value, str) else json.dumps(value)
        for name, value in json_value(row.text(column, "{}"), column, dict).items()
        if value is not None and value is not False
    }
