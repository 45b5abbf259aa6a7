"""Send a housekeeping request to DynamoDB that is not a probe and counts in no statistic (shell)."""

from time import monotonic

from canary.client.attempt import AttemptRequest, new_call_id
from canary.client.classify import SUCCESS, classify_response
from canary.dynamodb import requests
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.requests import UnsignedRequest
from canary.dynamodb.store import ProbedTable
from fivenines_core.wire.categories import Connection


async def send_uncounted(
    context: HostContext, probed_table: ProbedTable, request: UnsignedRequest, turn: int = 0
) -> bytes | None:
    """Send a request and return its response body, or None on failure. ``turn`` rotates endpoints and addresses."""

    def build(host: str) -> bytes:
        return requests.request(request, host, probed_table.signer, context.clock.wall(), call_id=new_call_id())

    deadline = monotonic() + context.config.deadline_seconds
    address_index, endpoint_index = divmod(turn, len(probed_table.table.endpoints))
    trace = await context.client.attempt(
        AttemptRequest(probed_table.table.endpoints[endpoint_index], Connection.POOLED, address_index, build, deadline)
    )
    is_good = trace.verdict is None and classify_response(trace.status or 0, trace.headers, trace.body) is SUCCESS
    return trace.body if is_good else None
