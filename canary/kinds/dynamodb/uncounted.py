"""Send a housekeeping request to DynamoDB that is not a probe and counts in no statistic (shell)."""

from time import monotonic

from canary.client.attempt import AttemptRequest, new_call_id
from canary.client.classify import SUCCESS, classify_response
from canary.kinds.dynamodb import requests
from canary.kinds.dynamodb.host_parts import HostComponents
from canary.kinds.dynamodb.requests import UnsignedRequest
from canary.kinds.dynamodb.store import ProbedTable
from fivenines_core.wire.observation import Connection


async def send_uncounted(
    parts: HostComponents, store: ProbedTable, request: UnsignedRequest, turn: int = 0
) -> bytes | None:
    """Send a request and return its response body, or None on failure. ``turn`` rotates endpoints and addresses."""
    build = lambda host: requests.request(request, host, store.signer, parts.clock.wall(), call_id=new_call_id())  # noqa: E731
    deadline = monotonic() + parts.config.deadline_seconds
    address_index, endpoint_index = divmod(turn, len(store.table.endpoints))
    trace = await parts.asker.attempt(
        AttemptRequest(store.table.endpoints[endpoint_index], Connection.POOLED, address_index, build, deadline)
    )
    is_good = trace.verdict is None and classify_response(trace.status or 0, trace.headers, trace.body) is SUCCESS
    return trace.body if is_good else None
