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
