"""Keep the routes in the state folder, so that they are watched after a restart even if the API server is away (shell)."""

import logging
from pathlib import Path
from typing import Literal

import msgspec

from fivenines.kubernetes.route import Route
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.io.full_disk import unless_disk_full

logger = logging.getLogger("fivenines.kubernetes")

ROUTES_FILE = "discovered.json"


class _Stored(msgspec.Struct):
    version: Literal[1]
    routes: list[Route]


def load_routes(state_dir: Path) -> list[Route]:
    """Return the stored routes. If they cannot be read, all are found anew."""
    path = state_dir / ROUTES_FILE
    try:
        return msgspec.json.decode(path.read_bytes(), type=_Stored).routes
    except FileNotFoundError:
        return []
    except (OSError, msgspec.DecodeError) as error:
        logger.warning("cannot read %s, so each host is watched again once it works: %s", path, error)
        return []


def store_routes(state_dir: Path, routes: list[Route]) -> None:
    """Replace the stored routes."""
    with unless_disk_full("the discovered hosts"):
        replace_durably(state_dir / ROUTES_FILE, [msgspec.json.encode(_Stored(1, routes))], mode=0o600)
