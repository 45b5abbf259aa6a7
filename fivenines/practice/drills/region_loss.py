"""The expectations and measurements of a drill in which a whole region goes down and comes back (pure).

A drill causes a fault on purpose and checks how the system responds. In this one, one region must keep serving
while another is down. The drill also writes to the global table, a table that is replicated to all regions. After the
failed region returns, every region must have every one of those writes.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from pydantic import Field

from fivenines.practice.drills.figures import Duration
from fivenines_core.model.settings import Frozen

NEEDS_REGIONS = "it needs two regions: set cluster.regions: [east, west] and restart, or add --simulated"


class ExpectedRegionLoss(Frozen):
    """Time limits for the loss of a region. The other limits in ``expect`` apply to the region that stays up."""

    noticed_within: Duration = Field(25.0, description="after this time, the failed region's status must never be OK")
    converged_within: Duration = Field(
        90.0, description="within this time of its return, all regions must have every write"
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class RegionLoss:
    """The measurements of a region-loss drill.

    * ``region``: the region that went down.
    * ``probes``: the surviving region's successful probes during the outage.
    * ``global_probes``: the number of those probes that went to the global table.
    * ``noticed_seconds``: the time until the failed region's status stopped showing OK, or None if it never did.
    * ``writes``, ``writes_failed``: the drill's acknowledged and failed writes to the global table.
    * ``converged_seconds``: the time from the region's return until all regions had every write, or None if never.
    * ``scrub``: the result of comparing the regions' items, which is ``clean`` or a description of the problems.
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
            yield f"{self.region} was shown as OK after being down for more than {expected.noticed_within:g} s"
        if self.writes_failed:
            yield f"{self.writes_failed} writes to the global table failed"
        if self.converged_seconds is None or self.converged_seconds > expected.converged_within:
            yield f"the regions did not converge within {expected.converged_within:g} s"
        if self.scrub != "clean":
            yield f"scrub: {self.scrub}"


def summarize_scrub(comparisons: Sequence[Mapping[str, Any]], regions: Sequence[str]) -> str:
    """Return ``clean`` if every region was compared with another and nothing differs, or else the problems.

    A scrub compares the items of each table partition with their copies in another region, the ``destination``.
    ``comparisons`` holds one result for each such comparison.
    """
    problems = []
    for comparison in comparisons:
        if not comparison["clean"]:
            problem = comparison["problem"] or f"{comparison['mismatches']} differ"
            problems.append(
                f"{comparison['table']} {comparison['partition']} in {comparison['destination']}: {problem}"
            )
    # An item is in flight if its versions differ because it is still being replicated. Such items prove nothing.
    compared = {
        comparison["destination"] for comparison in comparisons if comparison["compared"] > comparison["in_flight"]
    }
    if not problems:
        problems = [f"nothing was compared with {name}" for name in regions if name not in compared]
    return "; ".join(problems) or "clean"
