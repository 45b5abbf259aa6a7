"""Nobody asks any more: no canary is heard (pure). A ticket for whoever looks after the monitoring, never a page of the store.

It opens when a whole fleet of canaries is silent, or the collector is, and closes by itself when one is heard again. Its times
follow from when a canary was last heard, not from when somebody noticed: a replay gives the same incident.
"""

from cfa.config.policy import BLIND_SECONDS
from cfa.incidents.incident import Servers
from cfa.incidents.lifecycle import Details, Detection, Signal
from cfa.incidents.share import time_of_day

KEY, REASON, OVER = "monitoring", "no_canary_heard", "canaries_heard_again"
NOTICED_SECONDS = 5.0
"""So much longer a clock waits than an entry would: what is on its way arrives first."""


def silence(region: str, at: float, canary_at: float, servers: Servers) -> Detection:
    """``canary_at``: when a canary was last heard; ``servers``: how they fare since."""
    if at - canary_at <= BLIND_SECONDS:
        return Detection(Signal.CLEAR, OVER, at, key=KEY)
    since = time_of_day(canary_at)
    details = Details(
        scope={"region": region},
        category="monitoring",
        finding="monitoring_blind",
        operations=(),
        side="client",
        first_failure_at=canary_at,
        summary=f"region {region}: monitoring down: no canary was heard since {since} UTC, so nobody knows what customers "
        f"get; servers {servers.verdict}{': ' + servers.detail if servers.detail else ''}",
        servers=servers,
    )
    return Detection(Signal.TICKET, REASON, canary_at + BLIND_SECONDS, details, KEY)
