"""Passes Prometheus' answers through the libraries of the oldest and the newest supported Grafana.

No Grafana server runs, so these tests imitate how it fills in variables and turns the answers into data frames.
Install the libraries with ``tools/boards/grafana/install``.
"""

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path

from dashboards.boards.board import Json
from dashboards.build import BOARDS
from tests.dashboards.board_reader import Reader
from tests.dashboards.peers import missing, program

SCRIPTS = Path(__file__).resolve().parents[2] / "tools/boards/grafana"
INSTALLED = SCRIPTS / "node_modules/.grafana"

Texts = dict[str, list[str]]
"""What a panel shows: a table's cells by heading, a graph's values by legend, or a single value by the panel's title."""

_WORST_PARTS = ["Service", "Part", "Uptime", "Downtime", "Verdict"]
_MISSED_PARTS = ["Service", "Missed", "As of"]
_BUDGETS = ["Service", "SLI", "Window", "Objective", "Reached", "Budget left", "Burn rate", "Budget gone"]
HEADINGS = {
    "services: Error budgets": _BUDGETS,
    "service: Error budgets": _BUDGETS,
    "services: Services, worst first": [
        "Service", "State", "Since", "Uptime", "Objective", "Downtime", "Allowed", "Budget left", "Last 24 hours",
        "Budget gone", "Based on",
    ],
    "services: Worst tenants and routes": _WORST_PARTS,
    "services: Tenants and routes that missed": _MISSED_PARTS,
    "service: Worst tenants and routes": _WORST_PARTS,
    "service: Tenants and routes that missed": _MISSED_PARTS,
    "service: Open incidents": ["Incident", "Severity", "First failure"],
    "region-now: The last minute, worst first": [
        "Zone", "Endpoint", "Availability", "Failed", "Good", "Unobserved", "Slowest p99",
    ],
    "three-vantages: By table or route": ["Table", "Canaries", "Customers", "Servers"],
    "three-vantages: By the observer's zone": ["Zone", "Canaries", "Customers", "Servers"],
    "canary-fleet: Locations, worst first": [
        "Region", "Location", "State", "Last seen", "Checks", "Assigned", "Configuration", "Available", "Median", "p99",
    ],
    "alarms: Open incidents of services": ["Service", "Incident", "Severity", "First failure"],
    "alarms: Destinations": ["Destination", "Broken", "Notices waiting", "Longest wait"],
}  # fmt: skip


class Grafana:
    """Both versions of the libraries, bundled into ``folder``."""

    def __init__(self, folder: Path) -> None:
        if not INSTALLED.exists():
            missing("Grafana's libraries are not installed: tools/boards/grafana/install")
        subprocess.run([program("node"), "bundle.js", folder], cwd=SCRIPTS, check=True)
        self._bundles = sorted(folder.glob("*.cjs"))

    def show(self, panels: Mapping[str, Json], at: float) -> dict[str, Texts]:
        """Return what each answered panel shows at that time, which must be the same in both versions."""
        request = json.dumps({"at": at, "panels": list(panels.values())})
        oldest, newest = (
            json.loads(subprocess.check_output([program("node"), bundle], input=request.encode()))
            for bundle in self._bundles
        )
        for name, old, new in zip(panels, oldest, newest, strict=True):
            assert list(old.items()) == list(new.items()), f"{name}: {old} in the oldest Grafana, {new} in the newest"
        return dict(zip(panels, newest, strict=True))


def answered_panels(reader: Reader) -> dict[str, Json]:
    """Return every panel with its answers for the last minute, by "board: title"."""
    return {
        f"{name}: {panel['title']}": panel
        for name in BOARDS
        for panel in reader.answered(name, seconds=60)["panels"]
        if panel["type"] != "row"
    }


def is_whole(table: Json, shown: Texts, headings: list[str]) -> bool:
    """Return True if a table has all its columns, and one row for each set of labels in its answers."""
    label_sets = {frozenset(series["metric"].items()) for query in table["targets"] for series in query["result"]}
    if not label_sets:
        return not any(shown.values())  # Grafana shows the table's text for "no value"
    return list(shown) == headings and all(len(cells) == len(label_sets) for cells in shown.values())


def broken_tables(panels: Mapping[str, Json], shown: Mapping[str, Texts]) -> dict[str, Texts]:
    """Return what is left of each table that is not whole."""
    return {
        name: shown[name]
        for name, panel in panels.items()
        if panel["type"] == "table" and not is_whole(panel, shown[name], HEADINGS[name])
    }
