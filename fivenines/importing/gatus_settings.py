"""Import the settings of a Gatus configuration that concern all its endpoints, and name the others (pure)."""

from collections.abc import Mapping

from fivenines.importing.documents import Section, children, has_key, origin
from fivenines.importing.model import Entry, Findings
from fivenines.importing.texts import duration_text
from fivenines_core.io.yaml_node import Node

CONNECTIVITY_INTERVAL_SECONDS = 60.0
CONNECTIVITY_TIMEOUT_SECONDS = 5.0
_IMPORTED = ("endpoints", "services", "suites", "external-endpoints", "alerting", "connectivity", "ui")
_REMEDIES = {
    "maintenance": "plan it with `fivenines maintenance`",
    "remote": "import the files of those instances too",
    "security": "anybody who reaches the console can read it until you give it a login",
    "announcements": "publish them as incidents or maintenance windows",
    "storage": "the history starts afresh",
    "metrics": "Prometheus' alerts on them are taken into account only if their rules are among these files",
}


def has_general_settings(node: Node) -> bool:
    """Return True for a mapping with Gatus' general settings. Its checks may be elsewhere, or be generated."""
    signs = {"connectivity": ("checker",), "ui": ("title", "header"), "security": ("basic", "oidc")}
    has_section = any((section := node.get(key)) and has_key(section, *keys) for key, keys in signs.items())
    return has_section or any(has_key(child, "message") for child in children(node, "announcements"))


def import_general_settings(config: Node, findings: Findings) -> None:
    """Take the status page's title, and add a note on the settings that are not imported."""
    others = []
    for key, setting in config.mapping().items():
        if key in _IMPORTED or key.startswith("x-") or _is_off(setting):
            continue
        if key in _REMEDIES:
            findings.notes.append(f"{origin(setting)}: {key} is not imported; {_REMEDIES[key]}")
        else:
            others.append(key)
    ui = config.get("ui")
    if ui is not None and isinstance(ui.value, dict):
        title_key = "title" if ui.get("title") else "header"
        if title := ui.get(title_key):
            findings.set_status_title(title)
        others += [f"ui.{key}" for key in ui.value if key != title_key]
    if others:
        findings.notes.append(f"{config.file}: these settings are not imported: {', '.join(others)}")


def _is_off(setting: Node) -> bool:
    switch = setting.mapping()["enabled"] if has_key(setting, "enabled") else setting
    return setting.is_null or switch.value == "false"


def connectivity_entry(connectivity: Node, environ: Mapping[str, str]) -> Entry:
    """Return the service that stands for Gatus' test of its own connection, which never alerts."""
    entry = Entry("gatus", "connectivity", origin(connectivity), service="connectivity", has_alerted=False)
    with entry.translating():
        section = Section(connectivity, environ, "connectivity.")
        checker = section.section("checker")
        entry.checks = [{"url": f"tcp://{checker.text('target')}"}]
        entry.settings = {
            "every": duration_text(checker.seconds("interval", CONNECTIVITY_INTERVAL_SECONDS)),
            "within": duration_text(CONNECTIVITY_TIMEOUT_SECONDS),
            "page_after": "0s",  # it must be known to be down by the time that another service pages
        }
        entry.changes += section.leftovers()
        entry.changes.append(
            "Gatus pauses all checks while this fails; here they count as down, and their page names it as the cause"
        )
    return entry
