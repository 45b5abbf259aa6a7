"""The interface of a log format, and the fields that all formats share (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple, Protocol

TIME, STATUS, DURATION = "time", "status", "duration"
HOST, PATH, METHOD, USER_AGENT = "host", "path", "method", "user_agent"
FLAGS = "flags"
"""How the request began or ended, in the program's own words, such as HAProxy's ``CD--`` or Heroku's ``H15``."""
FRONTEND, BACKEND, SERVER = "frontend", "backend", "server"
"""The way that a request took through HAProxy."""
CLIENT, REQUEST_ID = "remote_addr", "request_id"
UPSTREAM, UPSTREAM_ADDRESS = "upstream", "upstream_addr"
"""The server behind a proxy. Where a line has both, the first names a group of servers."""
METHODS = "GET|POST|PUT|PATCH|DELETE|HEAD|OPTIONS|CONNECT|TRACE|PROPFIND"
USUAL_STATUS = r"101|20[0-246-7]|30[1-478]|4[01]\d|42[1-9]|431|444|451|460|49\d|50\d|52\d"
SERVERS_RANK = 0
GIVEN_FORMAT = "the given format"


class TimeOf(Enum):
    """The moment of a request that its line is dated by."""

    START = auto()
    END = auto()
    START_IF_IN_MS = auto()
    """In the combined format, nginx logs the end. Apache and Traefik log the start, and a duration such as ``7ms``."""


class Routing(NamedTuple):
    """The names of the fields in which a proxy logs a request's ``route`` and ``entry_point``.

    ``none`` is a regular expression for the value of the route's field when the proxy has found no route.
    """

    route: str
    none: str
    entry_point: str


ENVOYS_ROUTING = Routing(FLAGS, none="(.*,)?NR(,.*)?", entry_point="downstream_local_address")


@dataclass(frozen=True, slots=True)
class Conventions:
    """The meaning of a format's fields."""

    name: str
    duration_unit_seconds: float = 1.0
    time_of: TimeOf = TimeOf.END
    time_format: str = ""
    """The format for ``strptime``, if the time is not to be recognised."""
    fractions_are_seconds: bool = False
    """If any duration has a fraction, all are in seconds. It tells two versions of a program apart."""
    host_remedy: str = ""
    """How to make the server log the host."""
    may_be_traefik: bool = False
    is_cloudflare: bool = False
    """These two switch on rules for that program's lines in :mod:`collector.logs.meanings`."""
    repeated_by: str = ""
    """The field with a request's id, if the request has a line for each message that it has logged."""
    waited_between: tuple[str, ...] = ()
    """The fields with a request's start and end, if its duration does not show how long a caller waited."""
    routing: Routing | None = None
    rank: int = SERVERS_RANK
    """An application may log the requests that its server logs too. So only a file's formats of the lowest rank count."""

    @property
    def own_fields(self) -> tuple[str, ...]:
        """The fields that are read from every line of this format, whatever the settings are."""
        of_routing = (self.routing.route, self.routing.entry_point, HOST, PATH) if self.routing else ()
        return (*filter(None, [self.repeated_by]), *self.waited_between, *of_routing)


class Found(NamedTuple):
    """Lines of one format. ``values`` has each line's text for each wanted field, unless the format lacks that field.

    ``fields`` names all the fields of one sample line, wanted or not.
    """

    conventions: Conventions
    values: Mapping[str, Sequence[str]]
    fields: list[str]
    lines: Sequence[str] = ()


class Parsed(NamedTuple):
    """The values found in some lines, and the indexes of the ``rest`` of them."""

    found: list[Found]
    rest: Sequence[int]


class LogFormat(Protocol):
    """One way to write a request on a line."""

    def parse(self, lines: Sequence[str], fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines that are in this format."""
