"""A request that is no probe, and counts in no figure (shell)."""

from time import monotonic

from canary.client.attempt import Request, new_call_id
from canary.client.classify import SUCCESS, answered
from canary.kinds.dynamodb import requests
from canary.kinds.dynamodb.host_parts import HostParts
from canary.kinds.dynamodb.requests import Question
from canary.kinds.dynamodb.store import Store
from fivenines_core.wire.observation import Connection


async def ask(parts: HostParts, store: Store, question: Question, turn: int = 0) -> bytes | None:
    """The body of a good answer, else None. ``turn`` rotates over endpoints and their addresses."""
    build = lambda host: requests.request(question, host, store.signer, parts.clock.wall(), call_id=new_call_id())  # noqa: E731
    until = monotonic() + parts.config.deadline_seconds
    address, endpoint = divmod(turn, len(store.table.endpoints))
    trace = await parts.asker.attempt(
        Request(store.table.endpoints[endpoint], Connection.POOLED, address, build, until)
    )
    is_good = trace.verdict is None and answered(trace.status or 0, trace.headers, trace.body) is SUCCESS
    return trace.body if is_good else None
