"""What must be true when a whole region goes dark and returns, and what a drill measured of it (pure)."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

from fivenines.drills.figures import Duration

NEEDS_REGIONS = "it needs two regions: set cluster.regions: [east, west] and restart, or add --simulated"


class ExpectedRegionLoss(BaseModel):
    """The rest of ``expect`` is about the first region, which survives."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    noticed_within: Duration = Field(25.0, description="from then on, the dark region's status is never OK")
    converged_within: Duration = Field(90.0, description="so long after its return, all regions have every write")


@dataclass(frozen=True, slots=True, kw_only=True)
class RegionLoss:
    """``probes``, ``global_probes``: the survivor's good ones in the dark time. ``None``: it never happened."""

    region: str
    probes: int
    global_probes: int
    noticed_seconds: float | None
    writes: int
    writes_failed: int
    converged_seconds: float | None
    scrub: str

    def problems(self, expected: ExpectedRegionLoss) -> Iterator[str]:
        """Why the drill fails."""
        if not 0 < self.global_probes < self.probes:
            yield "the survivor's canaries did not probe both the regional and the global table"
        if self.noticed_seconds is None or self.noticed_seconds > expected.noticed_within:
            yield f"{self.region} was shown as OK after more than {expected.noticed_within:g} s in the dark"
        if self.writes_failed:
            yield f"{self.writes_failed} writes to the global table failed"
        if self.converged_seconds is None or self.converged_seconds > expected.converged_within:
            yield f"the regions did not converge within {expected.converged_within:g} s"
        if self.scrub != "clean":
            yield f"scrub: {self.scrub}"


def agreement(comparisons: Sequence[Mapping[str, Any]], regions: Sequence[str]) -> str:
    """``clean`` when each of ``regions`` was compared with another and nothing differs; or what is wrong."""
    wrong = [
        f"{one['table']} {one['partition']} in {one['destination']}: {one['problem'] or str(one['mismatches']) + ' differ'}"
        for one in comparisons
        if not one["clean"]
    ]
    compared = {one["destination"] for one in comparisons if one["compared"] > one["in_flight"]}
    return (
        "; ".join(wrong or [f"nothing was compared with {name}" for name in regions if name not in compared]) or "clean"
    )
