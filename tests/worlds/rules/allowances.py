"""Everything that the oracle lets pass although the bare promises do not, each with its reason.

An allowance that a user would mind does not belong here. It is a fault of fivenines, or the manual states it.
"""

from enum import Enum


class Allowance(Enum):
    """A reason, and for a fixed margin its ``seconds``. A rule uses any other through ``Truth.allows``."""

    def __init__(self, reason: str, seconds: float = 0.0) -> None:
        self.reason = reason
        self.seconds = seconds

    # --- Margins ---
    PROCESSING = "A result must reach the engine, which looks for due messages once a second.", 4.0
    ROUNDING = "Successes are reported by the second, and downtime is kept in whole seconds.", 1.0
    PRINTED_TIME = "A message cuts its times to the second, and rounds its durations.", 1.5
    PROBE_AFTER_PAUSE = "A canary that was paused sends a probe late, and reports it with its planned time.", 2.1
    SILENT_LOCATION = "A location's vote lapses after this silence, and counts again after as long.", 15.0
    RETRY_BACKOFF = (
        "The wait between attempts at a destination doubles up to this, so a retry follows its return.",
        60.0,
    )
    MERGED_RECOVERIES = "Services that recover this close together share one message in a chat.", 10.0
    LAST_REPORT = "Watched time ends with the canary's last report, which is up to two seconds old and rounded.", 2.5

    # --- Pages ---
    EVIDENCE_STARTS_AGAIN = "Nobody probed, or the clock stepped, so an outage or a recovery must be seen anew."
    TIMER_STARTS_AGAIN = "Only the time of day outlives a process, so a clock step or a restore can restart a wait."
    EXCUSED_RUN = "A job's ping may have been lost while the engine was off for long. It has until its next run."
    FOLLOWER = "A destination that has the page for a needed service is not woken again for those that need it."
    FOLLOWER_IN_OWN_INCIDENT = "A job shares no incident, so a pager that has its cause has no alert to name it in."
    FOLLOWER_IN_WINDOW = "A window covers those that need its service, while it fails or its next result may say so."
    RETURN_IS_AN_UPDATE = "The flapping rule announces a return by an update, and pages only if it stays down."
    RESTORE_FORGETS = "A restore loses what happened since its backup: results, acknowledgements and sent messages."
    RESOLVED_BY_HAND = "After an operator has resolved an outage, it pages as a new one."
    UNSURE_DELIVERY = "A message whose response was lost, or that was under way in a crash, is sent again."
    PAGERDUTY_DOES_NOT_ANSWER = "If PagerDuty cannot say who has a page, a needless escalation is better than none."
    EXPIRED_ALERT = "Alertmanager drops an alert that it was not sent for four minutes, and then gets it anew."

    # --- All-clears ---
    NAMED_EARLY = "A page also names failures that are still too short. They get no all-clear of their own."
    IN_ANOTHER_PAGE = "A pager's alert may mention a service that has a page of its own, and does not wait for it."
    NEVER_IN_THE_ALERT = "A pager's alert ends with the outages that paged, not with one that was muted throughout."
    RESOLVE_AFTER_FAILED_TRIGGER = "A trigger that got an error may have opened an alert all the same, which must end."
    INTERMITTENT = "Failures between successes end only after a longer time without one, up to a day."
    WATCHED_RETURN = "A pager's alert stays open while a return in it is watched for ten minutes."

    # --- Words ---
    UNCONFIRMED_RECOVERY = (
        "A failure that comes before a recovery is confirmed continues the outage, and has its start."
    )
    SHARE_NOT_YET_KNOWN = "Until each address has been probed, the cost so far may count an outage as total."
    LAST_LOCATION_TO_RECOVER = "A ticket for one location that outlasts an outage of all may be dated from within it."
    REFRESHED_ALERT = "An open alert is sent to Alertmanager every minute, with the figures of its last message."
    TIMES_OF_TWO_CLOCKS = "After a step of the clock, no time of day is right both for before it and for after it."

    # --- Downtime ---
    UNCERTAIN_ENDS = (
        "Where probes were lost or outvoted, each end of an outage may be off by an interval and a timeout."
    )
    SAMPLED_FAILURES = (
        "In a partial failure, a failed planned probe stands for its whole interval, but one at each end may not count."
    )
    PROBE_ACROSS_A_GAP = "A probe that is under way in a pause or a restore makes the time since its start watched."
    UNPROVEN_CANARY = "While the centre is away, only a probe shows that a canary ran. Time before it is unknown."
    STEP_FORWARD = "A step forward looks like a time in which fivenines was off, until the next probe."

    # --- Traffic ---
    TICK = "Traffic is judged in ticks, so a failure is dated to a tick, on top of the time that a count covers.", 10.0
    HEALTHY_COUNTS = "Like any partial failure, failing traffic may need a healthy minute for its all-clear.", 60.0
    COUNTED_DOWNTIME = "Downtime from requests is right within a tenth, within one sample, or within this.", 10.0
    TICKET_WAITS = "The ticket for standing errors waits to see whether they become an outage.", 180.0
    BLIP_IN_ONE_COUNT = "A long count in which only some requests have failed does not show that this has lasted."
    FAILOVER_IN_TWO_COUNTS = "Two counts in a row that have lost under ten seconds may be one failover."
    LATE_TO_SHOW = "A page covers a further part or check, unless a count has shown it healthy since."
    BURST_NEARBY = "A burst of background errors just before or after a failure looks like a part of it."
    COUNTING_STARTS_AGAIN = "After a gap in the counts, the first sample may be only a baseline for the next."
    COUNT_ACROSS_A_GAP = "A count that follows missed scrapes does not say when in that time its requests failed."
    SMALL_PART_RECOVERS = "A part with few requests takes long to show that it no longer fails."
    COUNT_AFTER_A_MUTE = "Only a count that begins after a mute shows that requests still fail."
    SHARED_PAGE = "Failures share a page if the counts cannot show that they began more than ten seconds apart."
    FAINT_FAILURE = "A failure of under 1 % of the requests has no start or end that stands out from the background."
