"""The time span, the outages and the deployments of the sample history (pure). The demo's buttons cause all but the search's."""

from dataclasses import dataclass
from typing import Literal

from cfa.reports.model.period import Period
from fivenines.config import Config
from fivenines.practice.demo.shop.names import SEARCH, SERVICE
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.deployment import Deployment

SAMPLE_SECONDS = 35 * DAY_SECONDS
ROLLOUT_SECONDS = 5


@dataclass(frozen=True, slots=True)
class SampleOutage:
    """One made-up outage. ``note`` is what the engineer on call wrote, and ``zone`` the zone that lost power.

    ``version`` is the bad version of a deployment, and ``good_version`` the one that was deployed on the day before.
    """

    kind: Literal["zone", "tenant", "balancer", "deployment", "search"]
    start: int
    seconds: int
    note: str
    zone: str = ""
    version: str = ""
    good_version: str = ""

    @property
    def end(self) -> int:
        """The time of the recovery."""
        return self.start + self.seconds

    @property
    def service(self) -> str:
        """The service that failed, unless a zone did."""
        return SEARCH if self.kind == "search" else SERVICE

    @property
    def fails_checks(self) -> bool:
        """True if all checks of its ``service`` failed. The tenants' requests then succeeded."""
        return self.kind in ("deployment", "search")

    @property
    def deployments(self) -> tuple[Deployment, ...]:
        """The good deployment and then the bad one, or none for another kind of outage."""
        if self.kind != "deployment":
            return ()
        return (
            Deployment(service=SERVICE, version=self.good_version, at=self.start - DAY_SECONDS, source="servers"),
            Deployment(service=SERVICE, version=self.version, at=self.start - ROLLOUT_SECONDS, source="servers"),
        )


def end_of_sample(started_at: float) -> int:
    """Return the end of the history for a demo's first start.

    It is a whole hour, at least an hour earlier, so that the quick alarms and the graphs of the last hour see only what
    is really measured.
    """
    return int(started_at) // HOUR_SECONDS * HOUR_SECONDS - HOUR_SECONDS


def sample_outages(config: Config, until: int) -> list[SampleOutage]:
    """Return the outages, oldest first.

    The shop misses its objective in the last whole week, but keeps enough of its 30-day budget for each button.
    """
    # The demo began within the second hour after ``until``, which may be in the next week already.
    this_week = Period.containing(until + HOUR_SECONDS, "week", config.cfa.report_zone)
    last_monday = this_week.start - 7 * DAY_SECONDS

    def at(day: int, hour: int, minute: int) -> int:
        return last_monday + day * DAY_SECONDS + hour * HOUR_SECONDS + minute * 60

    zones = config.canary.zones
    return [
        SampleOutage(
            "deployment",
            at(-17, 10, 12),
            40,
            "Version 2.11 broke the login, and was rolled back.",
            version="2.11",
            good_version="2.10",
        ),
        SampleOutage("zone", at(-10, 15, 31), 30, "A power supply failed.", zones[0]),
        SampleOutage("balancer", at(-4, 19, 42), 60, "The balancer kept a server that had been removed."),
        # These two overlap, so that the combined contract has a minute to count only once.
        SampleOutage("search", at(1, 14, 5), 120, "A migration locked the search index."),
        SampleOutage("tenant", at(1, 14, 6), 480, "A migration locked one tenant's data."),
        SampleOutage("zone", at(3, 9, 21), 40, "The generator started late.", zones[-1]),
        SampleOutage(
            "deployment",
            at(4, 11, 2),
            25,
            "Version 2.14 lacked a setting, and was rolled back.",
            version="2.14",
            good_version="2.13",
        ),
    ]
