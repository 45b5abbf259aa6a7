"""Decide which components need a variable, and what stands in for one that this process does not need (shell).

Components on several machines share one file. A canary's machine then lacks the key of a webhook, and the alarm
engine's machine lacks the passwords of the checks.
"""

from collections.abc import Collection, Iterator

from canary.kinds.registry import KINDS
from fivenines.config.variables import FREE_KEYS
from fivenines_core.io.yaml_tree import KeyPath

COMMANDS = "commands"
"""Stands for ``status`` and the other commands that neither probe nor notify."""
_STAND_IN_MARK = "unset-variable-"

_SECTIONS = ("cluster", "canary", "collector", "cfa", "console", "traffic")
_SCHEDULE_KEYS = {"name", "service", "every", "within", "cadence_seconds", "deadline_seconds", "zones", "addresses", "hosts_per_zone"}  # fmt: skip
"""What the alarm engine must know of the checks."""
_ALERT_KEYS = {"objective", "slow", "page_after", "quorum", "remind", "runbook", "owner", "title", "needs", "heartbeat"}


def is_needed(path: KeyPath, sections: Collection[str]) -> bool:
    """Return True if the setting at ``path`` matters to one of ``sections``, or to :data:`COMMANDS` among them."""
    readers = _readers(path)
    return readers is None or not readers.isdisjoint(sections)


def _readers(path: KeyPath) -> set[str] | None:
    """Return the sections that use the setting, or None if all do."""
    section, keys = path[0], path[2:] if path[0] == "services" else path[1:]
    is_schedule = FREE_KEYS.isdisjoint(keys) and not _SCHEDULE_KEYS.isdisjoint(keys)
    schedule = {"cfa", COMMANDS} if is_schedule else set()
    match (section, *keys):
        case ("notify", *_) | ("services", "notify", *_) | ("cfa", "destinations" | "heartbeat", *_):
            return {"cfa"}
        case ("services", "heartbeat", "token" | "token_file"):
            return {"cfa"}
        case ("services", "counters", *_) | ("collector", "service_counters" | "scrape", *_):
            return {"collector"}
        case ("services" | "defaults", key, *_) if key in _ALERT_KEYS:
            return {"cfa", "canary", COMMANDS}
        case ("services" | "defaults", *_) | ("canary", "checks", *_):
            return {"canary"} | schedule
        case ("grafana", *_):
            return {"grafana"}
        case ("report", *_):
            return {"cfa", COMMANDS}
    return {str(section), COMMANDS} | schedule if section in _SECTIONS else None


def is_stand_in(text: str) -> bool:
    """Return True if the text holds a stand-in, whose form need not be checked."""
    return "${" in text or _STAND_IN_MARK in text


def stand_ins(name: str) -> Iterator[str]:
    """Yield texts to try for the unset variable ``name``, until the setting that holds it is valid."""
    word = _STAND_IN_MARK + name.lower().replace("_", "-").strip("-")[:40]
    yield from (f"${{{name}}}", word, "1", f"https://{word}", f"{word}@example.invalid", "127.0.0.1", "true", "0.99")
    yield f"{word}:1"
    yield from (f"{kind.schemes[0]}://{word}:1" for kind in KINDS.values() if kind.schemes)
