"""Tell a typed log from an address, and turn it into the settings of a source (shell)."""

import os.path
import re
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from fivenines.config.counters import PUSHED_LOG
from fivenines.guessing.finding import FoundSource
from fivenines.guessing.past import PAST
from fivenines_core.model.input_kinds import ListOf

_SCHEME_OR_PORT = re.compile(r"[^/]*:")
_LIKE_A_LOG = re.compile(r"^[/.~]|\*|(^|/)logs?/|[._](logs?|jsonl?|gz)[-.0-9]*$")
_CANNOT_SEE = (
    "requests that never reach this server; while it is down, it logs nothing. Nor does it show the errors that a gRPC "
    "service sends with the status 200"
)


def is_log(typed: str) -> bool:
    """Return whether a log is meant, even by a mistyped name, which must not be looked up as a host."""
    if _SCHEME_OR_PORT.match(typed):
        return False
    if typed == str(PUSHED_LOG) or _LIKE_A_LOG.search(typed):
        return True
    first, slash, _ = typed.partition("/")
    if slash:
        return os.path.isdir(first)  # noqa: PTH112 -- Path raises errors, as for a very long name
    similar_logs = get_close_matches(typed, map(str, Path().glob("*.log")), cutoff=0.85)
    return bool(similar_logs) or os.path.isfile(typed)  # noqa: PTH113 -- as above


def log_source(names: list[str], total: str | None, log_format: str | None, skip: str | None) -> FoundSource:
    """Return one source for these files or patterns. Raises ``ValueError``."""
    if not all(map(is_log, names)):
        raise ValueError("name either logs or addresses, or requests would count twice")
    paths = [name if name == str(PUSHED_LOG) else _absolute(name) for name in names]
    is_one_text = ListOf.NAMES.entries(paths[0]) == paths  # outside a list, a comma would split the name
    settings: dict[str, Any] = {"log": paths[0] if is_one_text else paths}
    if log_format:
        settings["format"] = log_format
    if skip:
        settings["skip"] = skip
    if total:
        settings["total"] = total
    if str(PUSHED_LOG) not in paths:
        settings["past"] = PAST
    return FoundSource("Access log", ", ".join(paths), settings, _CANNOT_SEE)


def _absolute(name: str) -> str:
    """Return the whole path. A link stays as it is, since a rotation may point it elsewhere."""
    return str(Path(os.path.expanduser(name)).absolute())  # noqa: PTH111 -- Path raises an error for an unknown user
