"""Constants for judging counts of requests, which the detectors for tables and for traffic share (pure)."""

TICK_SECONDS = 10
"""The length of a tick: counts are collected for this long and then evaluated together."""
TICKET_SECONDS = 60.0
"""The delay before a ticket opens, so that a failure that becomes a page within a minute is reported only once."""
VANISHED_SECONDS = 300.0
"""An incident closes after this long without any request, because nothing more can be learned."""
PAUSES_VANISHED = 5
"""With sparse traffic, the time without requests must also be this many times the average gap between requests."""
MIN_CONFIRMING_FAILURES = 3
MIN_CONFIRMING_FRACTION = 0.25
"""Servers confirm a failure that clients see, or the reverse, if they count ``MIN_CONFIRMING_FAILURES`` failures too.

Their failure ratio must also be at least ``MIN_CONFIRMING_FRACTION`` of that of the failure.
"""
RESPONSE_SECONDS = 300.0
"""The time from a page until someone acts.

"5 minutes for user-facing or otherwise highly time-critical services" (Google, Site Reliability Engineering, chapter
11).
"""

IGNORED_BURST_SECONDS = 10.0
"""The length of the worst stretch, which is ignored: a leader fail-over takes 3–5 s, or twice that with a retry."""
