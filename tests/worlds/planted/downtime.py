"""Faults to plant in the record of outages and of watched time."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "a_partial_failure_counts_from_its_start": Fault(
        "cfa.detectors.checks.votes:ServiceVotes._remember",
        "*still_needed, ",
        "",
    ),
    "a_return_replaces_the_earlier_downtime": Fault(
        "cfa.detectors.checks.ended_stretches:EndedStretches.add",
        "self.ended.append(stretch)",
        "self.ended = [stretch]",
    ),
    "the_healthy_time_between_flaps_counts": Fault(
        "cfa.detectors.checks.downtime:DowntimeMeter.follow",
        "since=changed_at, began_at=changed_at",
        "since=self.ended[-1].end if self.ended else changed_at, began_at=changed_at",
    ),
    "a_restart_forgets_ended_outages": Fault(
        "cfa.uptime.recorder:UptimeRecorder.record_outage",
        "self._unsaved.append(outage)",
        "pass",
    ),
}
