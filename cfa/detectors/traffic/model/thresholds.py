"""The numbers that decide what is sent about traffic, each with its reason (pure).

The windows of the paging rule are in :mod:`cfa.statistics.paging_limits`. *Evidence* is a log likelihood ratio: chance
gives 7 less than once in a thousand tries. Run ``make bench NAME=traffic_noise`` and the worlds after a change.
"""

# --- Writers ---

UNREAD_SECONDS = 30.0
"""The collector reports every ten seconds which targets it can read. Without a report for this long, none is read."""
MAX_SAMPLE_SECONDS = 60.0
"""Prometheus scrapes at least once a minute, so a longer count follows a gap."""
MAX_RHYTHM_SECONDS = 130.0
"""Exporters push at least every two minutes, so a longer delivery follows a stall."""
MAX_REQUEST_SECONDS = 900.0
"""A line may be dated by its request's start. One that is further behind the others than this belongs to the past."""
MAX_LATE_SECONDS = 360.0
"""A failure is taken to be at most so much older than it was dated. More is a wrong time zone, and must excuse nothing."""
CATCHING_UP_SPEED = 1.5
"""A writer whose times advance so many times as fast as the clock has a backlog, and not a wrong clock."""
LATE_SECONDS = 3_600.0
"""So much of a backlog is kept in full while it is judged. A day of it would take gigabytes with 10,000 tenants."""
GIVEN_UP_SECONDS = 300.0
"""A silent writer is waited for so long. A shipper that restarts is back sooner."""
IDLE_SECONDS = 60.0
"""A writer that had no request for so long before it fell silent was shut down on purpose."""
LOST_REQUESTS = 10
"""A writer is lost once it should have had so many requests. A quiet log is silent for minutes by chance."""
LEAST_WRITER_SHARE = 0.1
"""Real traffic drifts too much to show where a smaller share of it has gone."""
TAKEN_OVER_FRACTIONS = (2 / 3, 2.0)
TAKEN_OVER_EVIDENCE = 10.0
"""The others have taken over if their rise is so many times the silent writers' rate. A surge for another reason is not."""

# --- The start of a failure ---

TELLING_FAILURES = 10
"""So many failed requests say something about a part, a writer or a zone. No window pages with fewer."""
SUSPECT_FRACTION = 0.25
"""A series is suspected with this fraction of the failed requests that page, so that views can show it early."""
STANDING_OUT_EVIDENCE = 9.0
"""A part needs so much to fail by itself. It grows with the number of parts, as some of a thousand are always unlucky."""
BROKEN_SHARE = 0.1
"""A part of which so much usually fails is left out of the whole. It would raise the limit for all the others."""
MILD_START_EVIDENCE = 10.0
"""An earlier count whose share would be healthy needs so much to be the start, since usual errors come in bursts."""
WORKED_EVIDENCE = 6.0
"""This evidence shows that a series did better before. It is low, because only then does a failure count as new."""
MAX_PAUSE_SECONDS = 900.0
"""Failed requests that are further apart than the longest window for few requests are not one failure."""

# --- Its end ---

QUIET_SECONDS = 20.0
"""The least time without failures that ends a failure. A restart loop has shorter pauses."""
MISSING_TO_SEEM_WELL = 5
"""A series seems well once so many expected failures have not come."""
RECOVERY_EVIDENCE = 10.0
"""Less would not do, because a failure just above its limit has healthy moments by chance."""
RARE_RECOVERY_EVIDENCE = 7.0
"""After a long quiet time so much is enough, or a tenant with few requests would fail for hours."""
MAX_ASSUMED_SHARE = 0.95
"""Even if every request has failed, a single success does not show that the failure is over."""
MAX_STRAY_FAILURES = 3
STRAY_FRACTION = 0.1
"""So few failed requests, at this fraction of a failure's share, are the usual errors, and do not continue it."""
RECENT_FAILURES = 50
"""A failure's latest share rests on so many failed requests, which makes it accurate to about a quarter."""
OUTLASTING_EVIDENCE = 3.0
"""So much shows that a part still fails after the whole. It is low, because a false all-clear is worse than a late one."""
REMAINDER_FRACTION = 0.75
"""What a partial repair leaves has better moments by chance, so it must fall to this fraction to be over."""
DOUBT_SECONDS = 180.0
"""For this long after a repair, failed requests may be few by chance, so one standard deviation is added to them."""

# --- What a page covers ---

LEVEL_SECONDS = 45.0
"""The time of a failure's latest share. Its first and last sixth are half a minute apart, so no blip shows in both."""
SHOWN_SECONDS = 25.0
"""A message gives the share of at least so long. It fits between the start of a failure and its page."""
CHANGED_FACTOR = 1.2
CHANGED_EVIDENCE = 7.0
"""A message gives the latest share in place of the mean if they differ so much. A reader would not notice less."""
GROWN_EVIDENCE = 12.0
"""So much shows that a share has grown. It is high, because the test is repeated at each tick for hours."""
BETTER_SECONDS = 600.0
"""A page stands for the share that it gave until the failure has been milder for so long. So a swinging one pages once."""
SAME_START_SECONDS = 30.0
"""A failure that began more than this before the one that has paged is a fault of its own."""
MANY_PARTS = 10
SMALL_FRACTION = 0.1
"""A page for so many parts covers a further one that adds this fraction. Its reader expects small ones to fail too."""

# --- Missing successes ---

STOP_SECONDS = 180.0
"""Successes must be missing for so long. Real sites pause for a minute or two."""
BACK_SECONDS = 40.0
"""Successes are back once they have come for so long. A single burst is shorter."""
STOPPED_FRACTION = 1 / 5
"""A stop leaves at most so much. Redirects, monitors and internal callers go on without the customers."""
KEPT_FRACTION = 1 / 2
"""Traffic is whole from this fraction on. On real sites, it falls to half twice as often as to a fifth."""
LEAST_REQUESTS = 30
"""A rate is judged from so many requests in five minutes. Fewer vanish by chance."""
BUSY_REQUESTS = 300
"""Without last week to compare with, missing traffic pages only if it had this many requests in five minutes.

For a ticket, it must have had this many without an idle minute between them. Fewer may be a single visitor's.
"""
DELIBERATE_STATUSES = ("HTTP 402", "HTTP 429")
"""A service answers so on purpose, to a caller who has not paid or is over its quota."""
LOCKED_OUT_PARTS = 3
LOCKED_OUT_SHARE = 0.1
LOCKED_OUT_WITHIN_SECONDS = 300.0
"""Refused parts page if so many, with this share of the good requests, began within this time.

One or two have mostly let their own keys expire, and so have a few of a thousand at any time.
"""
SAME_TIME_SECONDS = 5_400
"""The margin to both sides when this time of day is looked up on another day. It allows for daylight saving time."""
MISSING_SECONDS = 300.0
"""An all-clear waits so long for missing successes. By then they are a stop or a refusal, if they are going to be."""
SHUTDOWN_SECONDS = 1_800.0
"""Servers that were away for so long at this time of another day are shut down by a schedule. A restart is shorter."""

# --- Standing errors ---

STANDING_FAILURES = 30
STANDING_FACTOR = 2
"""They need so many failed requests in a day, at so many times the allowed share. Less is not worth a ticket."""
BURST_SIZE = 3
"""Failed requests come in bursts, as at a failover, so the test against chance counts this many as one."""
STANDING_WAIT_SECONDS = 120.0
NEWLY_DEAD_WAIT_SECONDS = 600.0
"""The ticket waits so long, so that it does not come just before a page. A part with few requests pages later."""
FLAKY_FAILURES = 3
"""A series that fails so often, without a good half hour in between, has never really recovered."""
