"""Classify an incident as an outage, a gray failure, wrong answers and so on (pure).

This classification is called the incident's *finding*. It combines what the canaries saw, what the servers' own metrics
say, and what the routers report about the failed requests. Servers are *silent* if their metrics cannot be scraped.
``docs/reference/scope.md`` has the full table.

| canaries | servers report           | requests                             | finding           |
|----------|--------------------------|--------------------------------------|-------------------|
| bad      | anything                 | answered, wrongly                    | correctness       |
| bad      | silent                   |                                      | never_arrived     |
| bad      | bad                      |                                      | outage            |
| bad      | ok, or no metrics yet    | not sent, or not seen by the router  | never_arrived     |
| bad      | ok, or no metrics yet    | answered with a server's error       | outage            |
| bad      | ok                       | seen, late, refused, or unknown      | gray_failure      |
| bad      | no metrics yet           | unknown                              | unknown           |
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from cfa.config.policy import KINDS, WRONG_ANSWERS_PAGE
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.incident import Finding, ServerAssessment

MAJORITY = 0.5
"""The fraction of the failures that must be alike to characterize the whole incident."""

NOT_SENT = frozenset({str(Phase.DNS), str(Phase.TCP), str(Phase.TLS)})
"""Phases that fail before a request is sent."""

NOT_SEEN, SEEN_AND_FAILED = "not_seen", "seen_and_failed"
ARRIVED = frozenset({"seen_late", SEEN_AND_FAILED, "seen_and_refused", "seen_and_answered"})
"""The router outcomes (:class:`collector.ingest.server_outcome.ServerOutcome`) that show that a request arrived."""

SERVER_ERROR = "http_5"
"""The prefix of a failure reason when the server responded with a 5xx error."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailureBreakdown:
    """An incident's failed attempts, counted in total, by request phase, by reason and by what the router reported.

    ``kind`` is the kind of scope, such as ``zone``, and ``wrong`` is the number of wrong answers.
    """

    kind: str
    failures: int
    wrong: int
    phases: Mapping[str | None, int]
    reasons: Mapping[str, int]
    router_outcomes: Mapping[str, int]


def classify_failure(failed: FailureBreakdown, servers: ServerAssessment) -> Finding:
    """Return the finding by the module's table, unless the scope is a canary host or zone rather than the service."""
    if not KINDS[failed.kind].pages:
        return "canaries_in_trouble"
    if failed.wrong >= WRONG_ANSWERS_PAGE or failed.wrong >= MAJORITY * max(1, failed.failures):
        return "correctness"
    if servers.verdict == "silent":
        return "never_arrived"
    if servers.verdict == "bad":
        return "outage"
    return _classify_by_requests(failed, servers)


def _classify_by_requests(failed: FailureBreakdown, servers: ServerAssessment) -> Finding:
    """Classify by how far the failed requests got, for when the servers' metrics show no problem."""
    with_phase = sum(failed.phases.values())
    not_sent = sum(n for phase, n in failed.phases.items() if phase in NOT_SENT)
    arrived = sum(n for outcome, n in failed.router_outcomes.items() if outcome in ARRIVED)
    not_seen = failed.router_outcomes.get(NOT_SEEN, 0)
    errors = sum(n for reason, n in failed.reasons.items() if reason.startswith(SERVER_ERROR))
    if with_phase and not_sent >= MAJORITY * with_phase:
        return "never_arrived"
    # Most of the requests whose fate is known were not sent, or were lost on the way to the router.
    if not_seen and not_seen > arrived and not_seen + not_sent >= MAJORITY * (not_seen + not_sent + arrived):
        return "never_arrived"
    # The servers themselves failed most of the requests, according to the canaries or to the routers.
    canaries_got_errors = with_phase and errors >= MAJORITY * with_phase
    routers_saw_errors = failed.router_outcomes.get(SEEN_AND_FAILED, 0) > MAJORITY * max(1, arrived + not_seen)
    if canaries_got_errors or routers_saw_errors:
        return "outage"
    return "gray_failure" if servers.verdict == "ok" else "unknown"


def describe_outcomes(outcomes: Mapping[str, int]) -> str:
    """Describe the routers' outcomes of failed requests in one sentence; return "" if there are none."""
    texts = {
        NOT_SEEN: "never arrived",
        "seen_late": "arrived after the client had given up",
        SEEN_AND_FAILED: "arrived and failed",
        "seen_and_refused": "arrived and were refused",
        "seen_and_answered": "were answered, but the answer was lost, late or wrong",
    }
    known = Counter({outcome: n for outcome, n in outcomes.items() if outcome in texts})
    if not known:
        return ""
    parts = ", ".join(f"{n} {texts[outcome]}" for outcome, n in known.most_common())
    return f"of {sum(known.values())} failed requests looked up at the routers, {parts}"
