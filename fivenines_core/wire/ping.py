"""A job's ping, as the console forwards it to the alarm engine (pure)."""

from typing import Annotated, Literal

import msgspec

PING_PATH = "/v1/ping"
MAX_OUTPUT_BYTES = 2_000
"""Only this much of the end of a ping's body is forwarded."""
MAX_TOKEN_CHARS = 128
MAX_EXIT_STATUS = 2**63 - 1
HOLD_SECONDS = 15.0
"""The console holds a ping this long for an alarm engine that is away, so a shorter absence loses none."""
NO_ID = ""
"""The id of the run whose pings have none. Such runs cannot be told apart, so a start replaces the previous one."""
MAX_RUNS = 100
"""The most runs of one job that are followed at a time."""

PingKind = Literal["success", "start", "fail", "log"]


class Ping(msgspec.Struct, frozen=True, kw_only=True):
    """One report of a job. ``run_id`` pairs a start with its end, and ``output`` is the end of the request's body."""

    kind: PingKind = "success"
    exit_status: Annotated[int, msgspec.Meta(ge=-MAX_EXIT_STATUS - 1, le=MAX_EXIT_STATUS)] | None = None
    run_id: Annotated[str, msgspec.Meta(max_length=36)] | None = None
    output: str = ""


class PingRequest(msgspec.Struct, frozen=True, kw_only=True):
    """The body of ``POST /v1/ping``.

    ``method`` is that of the job's own request. ``is_relayed`` is set by a standby engine, so that two cannot form a loop.
    """

    token: str
    ping: Ping
    method: str = "POST"
    is_relayed: bool = False
