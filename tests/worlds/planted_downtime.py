"""Faults to plant in the record of outages and of watched time."""

from tests.worlds.planted import Fault
from tests.worlds.search import HEALTHY_TWINS

FAULTS = {
    "a_return_replaces_the_earlier_downtime": Fault(
        "cfa.detectors.checks.downtime:DowntimeMeter.add",
        "self.ended.append(stretch)",
        "self.ended = [stretch]",
        seed=20,
        trial=HEALTHY_TWINS,
    ),
    "the_healthy_time_between_flaps_counts": Fault(
        "cfa.detectors.checks.downtime:DowntimeMeter.follow",
        "since=at,",
        "since=self.ended[-1].end if self.ended else at,",
        seed=38,
        trial=HEALTHY_TWINS,
    ),
    "a_restart_forgets_ended_outages": Fault(
        "cfa.detectors.checks.record:UptimeRecorder.record_outage",
        "self._unsaved.append(outage)",
        "pass",
        seed=54,
    ),
}
