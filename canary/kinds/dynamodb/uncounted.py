"""Send a housekeeping request to DynamoDB that is not a probe and counts in no statistic (shell)."""

from time import monotonic

from canary.client.attempt import Request, new_call_id
from canary.client.classify import SUCCESS, answered
from canary.kinds.dynamodb import requests
from canary.kinds.dynamodb.host_parts import HostParts
from canary.kinds.dynamodb.requests import Question
from canary.kinds.dynamodb.store import Store
from fivenines_core.wire.observation import Connection


async def ask(parts: HostParts, store: Store, request: Question, turn: int = 0) -> bytes | None:
    """Send a request and return its response body, or None on failure. ``turn`` rotates endpoints and addresses."""
    build = lambda host: requests.request(request, host, store.signer, parts.clock.wall(), call_id=new_call_id())  # noqa: E731
    until = monotonic() + parts.config.deadline_seconds
    address, endpoint = divmod(turn, len(store.table.endpoints))
    trace = await parts.asker.attempt(
        Request(store.table.endpoints[endpoint], Connection.POOLED, address, build, until)
    )
    is_good = trace.verdict is None and answered(trace.status or 0, trace.headers, trace.body) is SUCCESS
    return trace.body if is_good else None
