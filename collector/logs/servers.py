"""Tell by the names of a log's files which *server* wrote them (pure)."""

import re
from collections.abc import Collection
from pathlib import PurePath

from collector.logs.positions import before_rotation

_DATE = re.compile(
    r"""[._-]?(?<!\d)(?:
        (?:19|20)\d\d[._/-][01]\d(?:[._/-][0-3]\d)?(?:[_T-][0-2]\d(?:[:-]?\d\d){0,2}|/[0-2]\d(?=/))?  # 2026-12-10, 2026/12/10/13
        | [0-3]\d[._-][0-3]\d[._-]20\d\d  # 10-12-2026
        | \d{6,}(?:[_T-]\d{2,})?  # 20261210, IIS's 261210, a Unix time
        | (?:year|month|day|hour)=\d+
    )(?!\d)(?:-size|-time)?""",
    re.VERBOSE,
)
_ADDRESS = re.compile(r".*?\d+(?:\.\d+){3}")


def server_of(path: PurePath) -> PurePath:
    """Return what the paths of all of one server's files have in common, which has no date, number or compression."""
    # Without the dot, a relative path that begins with a dated folder would become an absolute one.
    undated = PurePath(_DATE.sub("", str(path) if path.is_absolute() else f"./{path}"))
    # Otherwise 192.0.2.1.log and 192.0.2.2.log would be two rotations of one log.
    match = _ADDRESS.match(undated.name)
    address = match[0] if match else ""
    return undated.parent / (address + before_rotation(undated.name.removeprefix(address)))


def short_name(server: PurePath, servers: Collection[PurePath]) -> str:
    """Return the folder or file that tells a server from the others, such as ``web2`` or ``web2.log``."""
    shared = set(server.parts).intersection(*(each.parts for each in servers))
    own = [part for part in server.parts if part not in shared]
    return str(PurePath(*own) if own else server)
