"""The expectations and measurements of a drill in which a whole region goes down and comes back (pure).

Another region must keep serving meanwhile. The drill writes to the global table, which is replicated to all regions,
and checks that every region has every write in the end.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

from fivenines.drills.figures import Duration

NEEDS_REGIONS = "it needs two regions: set cluster.regions: [east, west] and restart, or add --simulated"


class ExpectedRegionLoss(BaseModel):
    """Time limits for the loss of a region. The rest of ``expect`` applies to the first region, which stays up."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    noticed_within: Duration = Field(25.0, description="after this time, the failed region's status must never be OK")
    converged_within: Duration = Field(
        90.0, description="within this time of its return, all regions must have every write"
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class RegionLoss:
    """The measurements of a region-loss drill. ``region`` is the region that went down.

    ``probes`` counts the surviving region's successful probes during the outage, and ``global_probes`` those of them
    that went to the global table. ``noticed_seconds`` is the time until the failed region's status stopped showing OK.
    ``converged_seconds`` is the time from its return until all regions had every write. Either is None if that never
    happened. ``scrub`` is the result of comparing the regions' items: ``clean``, or the problems.
    """

    region: str
    probes: int
    global_probes: int
    noticed_seconds: float | None
    writes: int
    writes_failed: int
    converged_seconds: float | None
    scrub: str

    def problems(self, expected: ExpectedRegionLoss) -> Iterator[str]:
        """Yield a message for each expectation that was not met."""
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


def summarize_scrub(comparisons: Sequence[Mapping[str, Any]], regions: Sequence[str]) -> str:
    """Return ``clean`` if every region was compared with another and nothing differs, or else the problems."""
    problems = [
        f"{scrub['table']} {scrub['partition']} in {scrub['destination']}: {scrub['problem'] or str(scrub['mismatches']) + ' differ'}"
        for scrub in comparisons
        if not scrub["clean"]
    ]
    compared = {
        comparison["destination"] for comparison in comparisons if comparison["compared"] > comparison["in_flight"]
    }
    return (
        "; ".join(problems or [f"nothing was compared with {name}" for name in regions if name not in compared])
        or "clean"
    )
