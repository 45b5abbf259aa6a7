"""Say which requests count as failed, and which are left out, in words that a customer can check (pure).

Each function takes the names of the ``tenants``, so that no customer reads of another.
"""

from collections.abc import Collection, Iterator

from collector.config.condition_wording import in_words
from collector.config.logs import LoggedRequests
from collector.config.scrape import CountedRequests, SortedRequests


def failure_rule(log: LoggedRequests, tenants: Collection[str] = ()) -> str:
    """Return the rule of an access log in a few sentences."""
    return " ".join((*_failures_in_log(log, tenants), left_out_rule(log, tenants))).rstrip()


def counters_rule(counters: CountedRequests, tenants: Collection[str]) -> str:
    """Return the rule of some counters."""
    causes = []
    if counters.bad:
        causes.append(in_words(counters.bad, counters, tenants))
    if counters.errors:
        causes.append("the service counted it as an error")
    return f"A request has failed if {', or if '.join(causes)}. {left_out_rule(counters, tenants)}".rstrip()


def left_out_rule(source: SortedRequests, tenants: Collection[str]) -> str:
    """Return the sentence on the requests that any kind of source leaves out, or "" if there are none."""
    return f"A request is left out if {in_words(source.excluded, source, tenants)}." if source.excluded else ""


def _failures_in_log(log: LoggedRequests, tenants: Collection[str]) -> Iterator[str]:
    error = in_words(log.bad, log, tenants) if log.bad else "it got a server error (status 5xx)"
    yield (
        f"A request has failed if {error}, if it got no response or did not reach the service, or if its sender gave "
        "up waiting. One that was cancelled within a second is left out."
    )
    if log.fails_after_seconds:
        yield f"It has also failed if it took {log.fails_after_seconds:g} s or more."
    if log.good:
        condition = in_words(log.good, log, tenants)
        yield f"A request that was rejected (status 4xx) is a success if {condition}, and is otherwise left out."
    else:
        yield "Other requests that were rejected (status 4xx) are left out."
    if log.wanted_health_checks:
        yield f"A health check is left out, unless {in_words(log.wanted_health_checks, log, tenants)}."
    else:
        yield "Health checks are left out."
