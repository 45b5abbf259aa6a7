"""Write the Grafana dashboards as JSON files, with their provisioning files (shell)."""

import json
from collections.abc import Mapping
from pathlib import Path

from dashboards.boards import alarms, fleet, region_now, service, services, sources, store
from dashboards.boards.board import Json
from dashboards.prometheus import PROMETHEUS_URL

BOARDS: dict[str, Json] = {
    module.BOARD["uid"].removeprefix("fivenines-"): module.BOARD
    for module in (services, service, region_now, sources, fleet, store, alarms)
}
"""The dashboards, by file name without the extension."""
SERVICE_BOARDS = {name: board for name, board in BOARDS.items() if board is not store.BOARD}
"""Those for an installation without the bundled store."""
GENERATED = Path(__file__).parent / "generated"
PROVISIONING = Path(__file__).parent / "provisioning"


def to_text(board: Json) -> str:
    """Serialise a dashboard as JSON. The same dashboard always gives the same bytes."""
    return json.dumps(board, indent=2, sort_keys=True, ensure_ascii=False) + "\n"


def build(out_dir: Path = GENERATED, boards: Mapping[str, Json] = BOARDS) -> list[Path]:
    """Write each dashboard as ``NAME.json``, and return the paths written. Raises ``OSError``."""
    files = {out_dir / f"{name}.json": to_text(board) for name, board in boards.items()}
    for path, text in files.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return list(files)


def provisioning_files(boards: Path, prometheus_url: str) -> dict[str, str]:
    """Return the files for Grafana and Alertmanager by name, for dashboards in the folder ``boards``."""
    files = {source.name: source.read_text() for source in sorted(PROVISIONING.iterdir())}
    for name, default, value in (
        ("dashboards.yaml", "/var/lib/grafana/dashboards/fivenines", str(boards.resolve())),
        ("datasources.yaml", PROMETHEUS_URL, prometheus_url),
    ):
        if value != default:
            files[name] = files[name].replace(default, json.dumps(value, ensure_ascii=False))
    return files
