"""Faults to plant in votes, retries and reloads. They were chosen without sight of the generator and the oracle."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "a_dead_canary_does_not_block_a_quorum": Fault(
        "cfa.detectors.checks.target:locations_needed",
        "min(quorum, voters)",
        "quorum",
    ),
    "a_silent_location_still_votes": Fault(
        "cfa.detectors.checks.target:Target.evaluate",
        "attendance.is_living(location) and ",
        "",
    ),
    "time_alone_confirms_a_recovery": Fault(
        "cfa.detectors.checks.vote:Vote.is_confirmed_up",
        "self.good_at - self.up_since >= RECOVERY_SECONDS",
        "at - self.up_since >= RECOVERY_SECONDS",
    ),
    "half_of_the_locations_are_a_majority": Fault(
        "cfa.detectors.checks.target:locations_needed",
        "voters // 2 + 1",
        "max(1, (voters + 1) // 2)",
    ),
    "a_success_does_not_end_a_run_of_failures": Fault(
        "cfa.detectors.checks.vote:Vote.record_failure",
        "not continues_run or ",
        "",
    ),
    "a_planned_probe_earns_no_retries": Fault(
        "canary.schedule.retry_policy:RetryPolicy._record_planned",
        "self._spent = 0",
        "pass",
    ),
    "a_restart_forgets_the_spent_retries": Fault(
        "canary.schedule.retry_policy:RetryPolicy.resume",
        "self._spent, self._paused_until = state.spent, ",
        "self._paused_until = ",
    ),
    "the_first_line_of_the_journal_holds": Fault(
        "canary.schedule.retry_journal:RetryJournal.read",
        "latest[line.check] = line",
        "latest.setdefault(line.check, line)",
    ),
    "a_reload_drops_the_retries": Fault(
        "canary.running.retry_sender:RetrySender.apply",
        "self.policies.continue_from(previous, unchanged, monotonic())",
        "pass",
    ),
    "a_reload_moves_the_phases": Fault(
        "canary.running.check_worker:CheckWorker._start_schedules",
        "origin=self._origin",
        "origin=start",
    ),
    "a_reload_leaves_the_old_schedule_running": Fault(
        "canary.running.check_worker:CheckWorker.apply",
        "self._open_loop.hand_over()",
        "monotonic()",
    ),
}
