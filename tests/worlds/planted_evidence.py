"""Faults to plant in votes, retries and reloads. They were chosen without sight of the generator and the oracle."""

from tests.worlds.planted import Fault
from tests.worlds.search import TWINS

FAULTS = {
    "a_silent_location_still_votes": Fault(
        "cfa.detectors.checks.target:Target.evaluate",
        "attendance.is_living(location) and ",
        "",
        seed=83,
    ),
    "time_alone_confirms_a_recovery": Fault(
        "cfa.detectors.checks.target:Vote.is_confirmed_up",
        "self.good_at - self.up_since >= RECOVERY_SECONDS",
        "at - self.up_since >= RECOVERY_SECONDS",
        seed=6,
    ),
    "half_of_the_locations_are_a_majority": Fault(
        "cfa.detectors.checks.target:locations_needed",
        "voters // 2 + 1",
        "max(1, (voters + 1) // 2)",
        seed=4,
    ),
    "a_success_does_not_end_a_run_of_failures": Fault(
        "cfa.detectors.checks.target:Vote.record_failure",
        "not self.is_down or ",
        "",
        seed=55,
    ),
    "a_planned_probe_earns_no_retries": Fault(
        "canary.schedule.retry_policy:RetryPolicy._record_planned",
        "self._spent = 0",
        "pass",
        seed=5,
    ),
    "a_restart_forgets_the_spent_retries": Fault(
        "canary.schedule.retry_policy:RetryPolicy.resume",
        "self._spent, self._paused_until = state.spent, ",
        "self._paused_until = ",
        seed=92,
    ),
    "the_first_line_of_the_journal_holds": Fault(
        "canary.schedule.retry_journal:RetryJournal.read",
        "latest[line.check] = line",
        "latest.setdefault(line.check, line)",
        seed=8,
    ),
    "a_reload_drops_the_retries": Fault(
        "canary.running.retry_sender:RetrySender.apply",
        "self.policies.continue_from(previous, unchanged, monotonic())",
        "pass",
        seed=3,
        trial=TWINS,
    ),
    "a_reload_moves_the_phases": Fault(
        "canary.running.check_worker:CheckWorker._start_schedules",
        "origin=self._origin",
        "origin=start",
        seed=1,
        trial=TWINS,
    ),
    "a_reload_leaves_the_old_schedule_running": Fault(
        "canary.running.check_worker:CheckWorker.apply",
        "self._open_loop.hand_over()",
        "monotonic()",
        seed=1,
        trial=TWINS,
    ),
}
