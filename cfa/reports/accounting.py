"""The explanatory notes at the end of the report, which state how availability is counted (pure)."""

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


def accounting_notes(sla: str | None) -> tuple[str, ...]:
    """Return the report's closing notes, with the note on the SLA view if ``sla`` names an agreement."""
    return (_SLA_NOTE, *_GENERAL_NOTES) if sla else _GENERAL_NOTES
