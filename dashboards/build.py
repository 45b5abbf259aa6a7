"""Write the Grafana dashboards as JSON files, with their provisioning files (shell)."""

import json
from pathlib import Path

from dashboards.boards import alarms, fleet, region_now, service, services, store, vantages
from dashboards.boards.board import Json

BOARDS: dict[str, Json] = {
    module.BOARD["uid"].removeprefix("fivenines-"): module.BOARD
    for module in (services, service, region_now, vantages, fleet, store, alarms)
}
"""The dashboards, by file name without the extension."""
GENERATED = Path(__file__).parent / "generated"
PROVISIONING = Path(__file__).parent / "provisioning"


def to_text(board: Json) -> str:
    """Serialise a dashboard as JSON. The same dashboard always gives the same bytes."""
    return json.dumps(board, indent=2, sort_keys=True, ensure_ascii=False) + "\n"


def build(out_dir: Path = GENERATED) -> list[Path]:
    """Write each dashboard as ``NAME.json``, and return the paths written. Raises ``OSError``.

    Provisioning files are written only if they are missing, because users edit them.
    """
    files = {out_dir / f"{name}.json": to_text(board) for name, board in BOARDS.items()}
    if out_dir.resolve() != GENERATED.resolve():
        for source in sorted(PROVISIONING.iterdir()):
            if not (copy := out_dir / "provisioning" / source.name).exists():
                files[copy] = source.read_text(encoding="utf-8")
    for path, text in files.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return list(files)
