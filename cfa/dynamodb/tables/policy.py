"""Constants for detecting failing tables from request counts: windows, and when incidents open and close (pure).

Each row (a table's reads or writes) has an *e-value*, a score that grows when the row fails more often than its
objective allows. At 1 or above, the failures are more than chance. :mod:`cfa.dynamodb.statistics.count_evidence` computes it.
"""

from dataclasses import dataclass

from cfa.statistics.count_policy import TICK_SECONDS


@dataclass(frozen=True, slots=True)
class WindowSegment:
    """One rolling window of ``seconds``, and the ``width`` in seconds of the time slots that hold its oldest counts.

    A window reuses the counts of the next shorter window, and stores only the older remainder. That remainder is its
    *segment*. For example, the 30-minute window stores only the counts from 5 to 30 minutes ago.

    A window starts at a slot boundary. It is therefore never shorter than its name says, and longer by less than
    ``width``.
    """

    name: str
    seconds: int
    width: int


SEGMENTS: tuple[WindowSegment, ...] = (
    WindowSegment("5m", 300, 10),
    WindowSegment("30m", 1_800, 60),
    WindowSegment("1h", 3_600, 60),
    WindowSegment("6h", 21_600, 360),
    WindowSegment("1d", 86_400, 1_800),
    WindowSegment("7d", 604_800, 14_400),
    WindowSegment("30d", 2_592_000, 43_200),
)
"""The windows of :data:`cfa.config.policy.WINDOWS`, with slots of 10 s, 1 min, 1 min, 6 min, 30 min, 4 h and 12 h."""
FIVE_MINUTES = 0
HOUR = [segment.name for segment in SEGMENTS].index("1h")
THIRTY_DAYS = len(SEGMENTS) - 1
"""The indexes of these windows in ``SEGMENTS``."""

FRESH_SECONDS = 60
"""Counts older than this go into the windows but are not evidence, so that past failures page nobody."""


HOT_LOG_E = -16.0
"""Rows whose log e-value exceeds this are "hot". They are updated at every tick, or in turns if there are too many.

Every row that could be significant must be hot. One row alone needs an e-value of 1. Evidence adds up across rows, so
n rows that fail together need only 1/n each. If the reads and writes of a million tables all fail, that is a log
e-value of ln(1 / 2 million) = −14.5, and this limit lies a little below it.
"""


SUSTAINED_SECONDS = 3 * TICK_SECONDS
"""The time for which a failure must last before it becomes an incident.

This keeps a leader fail-over from opening one. A fail-over heals itself in 3 to 5 s, but may show in two ticks.
"""
SERVICE_PAGE_RATIO = 0.1
"""The service-wide failure ratio that pages regardless of the budget; narrower scopes use ``PAGE_FAILURE_RATIO``."""

SERVICE_TABLE_FRACTION = 0.1
"""The fraction of the tables with traffic that must fail together for the incident to be service-wide."""
MIN_SERVICE_TABLES = 20
"""The minimum number of failing tables for that rule to apply."""
MAX_SEPARATE_TABLES = 3
"""The most failing tables that get an incident each; more than this share one incident."""
GROUP_TABLE_FRACTION = 0.9
"""The fraction of the failing tables that must belong to one group for the incident to name that group."""

RETURN_SECONDS = 300.0
"""A failure is a *return* if the previous alert for the same scope, such as a table, closed at most this long ago.

After a return, the scope must stay healthy for longer before its alert closes.
"""
RECENT_SECONDS = 60
"""The period over which an alert's recent failure ratio is measured.

That ratio helps to decide whether another incident explains the alert. In the ratio since the alert's start, hours of
mild failures would hide a new and worse fault.
"""
REFRESH_SECONDS = 60.0
"""The interval at which an open incident's statistics are recorded again."""
MAX_TABLES_NAMED = 50
"""The most tables that an incident lists by name; it always gives their total number."""
MAX_CLOSED_KEPT = 20
"""The most closed alerts that are remembered, to recognise returns and to list recently closed incidents."""
