"""Send a request to equivalent servers in turn until one answers, using callbacks instead of a task (shell)."""

from collections.abc import Callable, Sequence

from cluster.contract.messages import Body, Refused
from cluster.transport.hub import Hub, NoAnswer, Outcome, Unreachable


def ask_in_turn(
    hub: Hub,
    sender: str,
    servers: Sequence[str],
    body: Body,
    then: Callable[[Body | None], None],
    *,
    timeout_seconds: float,
) -> None:
    """Call ``then`` with the first response that is not a refusal, or None if all fail.

    The call may happen before this function returns.
    """

    def answered(answer: Outcome) -> None:
        if isinstance(answer, Refused | Unreachable | NoAnswer):
            ask_in_turn(hub, sender, servers[1:], body, then, timeout_seconds=timeout_seconds)
        else:
            then(answer)

    if servers:
        hub.ask_then(sender, servers[0], body, answered, timeout_seconds=timeout_seconds)
    else:
        then(None)
