"""Define the buttons in the demo's web console, each of which starts a drill: a short, deliberate outage (shell).

A drill breaks either the bundled store or the sample web shop, whose customers are called tenants. A failure can be
seen by checks (synthetic probes), or in the counts of real requests that the servers and the clients report.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import NamedTuple

from cluster.faults.fault import Fault
from fivenines.practice.demo.control import ControlClient
from fivenines.practice.demo.shop.faults import BROKEN_TENANT, DROPPED_ONE_IN, ShopFault

GRAFANA_COMMAND = "fivenines dashboards build --out .fivenines/grafana"
"""The command that the console suggests. Its files include tokens, so they go to a folder that git ignores."""
PROBED_FAULT_SECONDS = 45.0
"""The duration of a fault that probes detect: long enough to read the page and acknowledge it."""
COUNTED_FAULT_SECONDS = 70.0
"""The duration of a fault that shows only in request counts.

Failing requests page only after about 40 s, and it takes a minute to bring a tenant's weekly uptime below 99.99 %.
"""
SLOW_FAULT_SECONDS = 360.0
"""The duration of the slowdown. Slow requests page only after five minutes without a fast one."""


class Drill(NamedTuple):
    """One button of the console's drill panel.

    ``seen_by`` is the caption below the button. ``during`` is shown while the fault is active, and the panel completes
    it with a countdown such as "in 30 s". ``after`` is shown afterwards. ``cause(seconds)`` injects the fault,
    and ``end()`` removes it early.
    """

    label: str
    seen_by: str
    during: str
    after: str
    seconds: float
    cause: Callable[[float], Awaitable[object]]
    end: Callable[[], Awaitable[None]]


def shop_drills(control: ControlClient) -> dict[str, Drill]:
    """Return the shop's drills by name, beginning with those that checks miss."""
    return {
        "tenant": Drill(
            label="One customer's requests fail",
            seen_by="Checks miss it. Servers and clients see it.",
            during=f"Every request of the tenant {BROKEN_TENANT} fails, yet every check passes. It is fixed",
            after=f"The tenant {BROKEN_TENANT} is served again. An uptime checker would have seen nothing.",
            seconds=COUNTED_FAULT_SECONDS,
            cause=partial(control.break_shop, ShopFault.TENANT),
            end=partial(control.repair_shop, ShopFault.TENANT),
        ),
        "balancer": Drill(
            label="The balancer drops requests",
            seen_by="Checks and servers miss it. Only clients see it.",
            during=f"One request in {DROPPED_ONE_IN} never reaches the server, which the checks call directly. It is fixed",
            after="The balancer works again. Neither the checks nor the server saw a failure.",
            seconds=COUNTED_FAULT_SECONDS,
            cause=partial(control.break_shop, ShopFault.BALANCER),
            end=partial(control.repair_shop, ShopFault.BALANCER),
        ),
        "shop": Drill(
            label="The shop gets a bad deployment",
            seen_by="Checks see it before any customer does.",
            during="The new version's login is broken, and only the checks have tried it. It is rolled back",
            after="The shop has been rolled back.",
            seconds=PROBED_FAULT_SECONDS,
            cause=partial(control.break_shop, ShopFault.DEPLOYMENT),
            end=partial(control.repair_shop, ShopFault.DEPLOYMENT),
        ),
        "slow": Drill(
            label="The shop gets slow",
            seen_by="Checks miss it. A ticket comes after a minute, and a page after five.",
            during="The tenants' requests succeed, but each takes longer than the latency objective allows. It is fixed",
            after="The shop is fast again. It had no downtime, but has spent some of its budget for latency.",
            seconds=SLOW_FAULT_SECONDS,
            cause=partial(control.break_shop, ShopFault.SLOW),
            end=partial(control.repair_shop, ShopFault.SLOW),
        ),
    }


def store_drills(control: ControlClient, zone: str) -> dict[str, Drill]:
    """Return the store's drills by name."""
    return {
        "zone": Drill(
            label="A zone loses power",
            seen_by="The canaries of the other zones see it in seconds.",
            during=f"Zone {zone} has no power: its servers and canaries are off. The power returns",
            after=f"Zone {zone} has power again.",
            seconds=PROBED_FAULT_SECONDS,
            cause=partial(control.add, Fault(kind="power_off", zone=zone)),
            end=partial(_restore_power, control, zone),
        )
    }


async def _restore_power(control: ControlClient, zone: str) -> None:
    for active in await control.faults():
        if active["fault"] == {"kind": "power_off", "zone": zone}:
            await control.remove(active["id"])
