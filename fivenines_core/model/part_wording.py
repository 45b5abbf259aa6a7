"""Call the parts of a service by their label, such as ``tenant`` (pure)."""

import re
from collections.abc import Iterable


def common_label(labels: Iterable[str]) -> str:
    """Return the label that the sources share, or ``part`` if one counts by route and the other by tenant."""
    distinct = set(labels) - {""}
    return distinct.pop() if len(distinct) == 1 else "part"


def plural_label(label: str) -> str:
    """Return ``tenants``, ``companies`` or ``classes``."""
    if re.search(r"[^aeiou]y$", label):
        return f"{label[:-1]}ies"
    return f"{label}es" if label.endswith(("s", "x", "ch", "sh")) else f"{label}s"
