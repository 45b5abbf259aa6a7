"""Made-up locations, one in each state, for tests and pictures."""

import msgspec
import numpy as np

from cfa.statistics.by_location import figures_by_location
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.canary_report import UnusableCheck
from fivenines_core.wire.fleet import Fleet, LocationProblem, LocationStatus


def healthy(name: str, now: float, **changes) -> LocationStatus:
    fields = {
        "state": "ok",
        "joined": True,
        "last_seen_at": now - 1,
        "hosts": (f"{name}-canary-1",),
        "version": "1.0.0",
    }
    return LocationStatus(name=name, **fields | {"checks": 12, "assigned_checks": 12, "up_to_date": True} | changes)


def troubled(now: float, count: int = 5) -> Fleet:
    """One location is silent, one lacks a secret and one has never reported."""
    silent = LocationProblem("silent", "No report for 7 min. Check that its canary runs and can reach the centre.")
    lacking = LocationProblem(
        "checks_unusable", "Cannot run login: LOGIN_PASSWORD is not set. Set it on the canary's machine."
    )
    unusable = UnusableCheck(check="login", reason="secret_missing", detail="LOGIN_PASSWORD is not set")
    locations = (
        healthy("frankfurt", now),
        healthy("singapore", now, state="silent", last_seen_at=now - 420, problems=(silent,), up_to_date=False),
        healthy("virginia", now, state="problem", checks=11, unusable=(unusable,), problems=(lacking,)),
        healthy("dublin", now, hosts=("dublin-1", "dublin-2")),
        LocationStatus(name="sydney", state="waiting", joined=True, assigned_checks=12),
        *(healthy(f"edge-{number:02}", now) for number in range(5, count)),
    )
    return Fleet(at=now, locations=locations[:count], unwatched=("intranet",))


def fleet_of(answers: dict) -> Fleet:
    """A state that names no fleet has the one location of a plain installation."""
    now = answers["status"]["at"]
    return answers.get("fleet") or Fleet(at=now, locations=(healthy("local", now, joined=False),))


def by_location(answers: dict, service: str | None) -> dict:
    """``GET /v1/by-location``. ``answers["probes"]`` has the good and bad probes by location, or they are made up."""
    fleet, counts = fleet_of(answers), {}
    made_up = {
        location.name: (17_280, 41 * (location.state == "silent"))
        for location in fleet.locations
        if location.state != "waiting"
    }
    for number, (name, (good, bad)) in enumerate(answers.get("probes", made_up).items()):
        counts[name] = np.array([good, bad, *np.roll([0] * 5 + [good - good // 9, good // 9] + [0] * 6, number % 3)])
    inventory = Inventory(locations=tuple(location.name for location in fleet.locations))
    rows = figures_by_location(counts, inventory, None)
    return msgspec.to_builtins(ByLocation(at=fleet.at, start=0, range="1d", service=service, locations=rows))
