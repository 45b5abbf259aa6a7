"""The explanatory notes at the end of the report, which state how availability is counted (pure)."""

from collections.abc import Iterable

from cfa.reports.model.report import ServiceUptime
from fivenines_core.model.formatting import duration
from fivenines_core.model.inventory import Inventory

NOTABLE_DELAY = 0.05
"""The fraction of the allowed downtime from which the time between two probes matters."""
REQUEST_NOTES = (
    (
        "Five minutes of requests count with the share that failed, taken of at least 30 requests, but with at most "
        "15 seconds. If at least 5 % failed in one of those minutes, they are counted in slots of ten seconds instead, "
        "where that gives more."
    ),
    (
        "A slot counts with its failed share of the time until the next request. That time is at most ten seconds if "
        "no other slot of the five minutes has a failure, and otherwise at most a minute, within the five minutes."
    ),
    (
        "Failures with no success between them count from the first to the last if they lie in five different minutes at "
        "most an hour apart, five hours at most a day apart, or five days (UTC) at most a week apart. Their silences of "
        "over a minute are marked as estimated, as is downtime known only from coarse counts or the requests of others."
    ),
)
DOWNTIME_NOTES = (
    (
        "Downtime comes from the outages of checks, and from failed requests where those are counted. A partial outage "
        "counts with the share that failed. Planned work, exclusions and slow responses do not count."
    ),
    (
        "Consecutive slots of ten seconds in which checks, servers or clients have at least 5 % of downtime are one "
        "event. Each event costs what the worst of them says, and events add up. All other time, and an event of over "
        "ten minutes, is cut every five minutes, and the worst counts in each piece."
    ),
    *REQUEST_NOTES,
    "An outage that hits everybody also counts for those who sent no request during it.",
)
ONLY_FAILURES_NOTE = "Five or more failed requests without any success in the whole period are always a miss."
UPTIME_NOTES = (
    "Uptime is 1 − downtime ÷ watched time. Time that was not watched is neither up nor down.",
    "A log file is watched even while it has no requests, except in a silence of over a week.",
    "The health checks in a log are left out, unless its settings name them.",
    *DOWNTIME_NOTES,
    "Downtime that an operator has recorded counts like an outage of the checks, and is watched time.",
    (
        "A service missed its objective if it was down for longer than the whole period allows. It met it if that "
        "allowance also covers the time that is unknown. Short restarts are left out of that time."
    ),
    ONLY_FAILURES_NOTE,
)
_SLA_NOTE = (
    "SLA view: for each five-minute interval (UTC), 1 − errors/requests, where errors are answers with 500 or 503 and "
    "requests are all that the service answered, throttles and customers' mistakes included; an interval without requests "
    "is 100 %; the figure is the mean over all intervals of the period. By the letter of the SLA a name that does not "
    "resolve is 100 % available; in the customer view it is not."
)
_GENERAL_NOTES: tuple[str, ...] = (
    (
        "Customer view: good / (good + bad) of all attempts. Timeouts, refused connections, DNS and TLS failures are bad. "
        "Time without data is neither good nor bad; coverage says how much of it there was."
    ),
    (
        "Request availability: the same for requests that got a response, which are all that servers can count. Both have a "
        "95 % Jeffreys interval. Throttled requests and customers' mistakes count in neither."
    ),
    (
        "The counts of canaries, customers and servers are never added. An SDK's retry is a further attempt; whole calls, "
        "with their retries, are counted separately. A canary's retries do not count."
    ),
    (
        "Results from a canary host that reported itself unhealthy are left out. For a canary, every response that a "
        "correct request should not get is a failure, including a 4xx."
    ),
    "“Not enough evidence” means that this many requests cannot tell whether the objective was met; it is not a pass.",
    "The error budget is the failures that the objective allows in the 30 days up to the end of the period.",
    "The slowest hour has the highest mean time of successful responses. Times are the upper bounds of histogram buckets.",
    "An outage lasts from its first failure until the service works again. Sums of outages leave out time without data.",
)


def uptime_notes(lines: Iterable[ServiceUptime], inventory: Inventory) -> tuple[str, ...]:
    """Return the notes on uptime, with one on the interval of probes where that matters for an objective."""
    delays = [
        check.interval_seconds
        for line in lines
        if line.service in inventory.services
        for check in inventory.services[line.service].checks.values()
        if check.interval_seconds > NOTABLE_DELAY * (line.downtime_allowed_seconds or 0)
    ]
    if not delays:
        return UPTIME_NOTES
    late = f"An outage's start and end are seen up to one interval late, here up to {duration(max(delays))}."
    return *UPTIME_NOTES, f"{late} That can decide a close verdict; probe more often to narrow it."


def accounting_notes(sla: str | None) -> tuple[str, ...]:
    """Return the report's closing notes, with the note on the SLA view if ``sla`` names an agreement."""
    return (_SLA_NOTE, *_GENERAL_NOTES) if sla else _GENERAL_NOTES
