"""Promote, hold or roll back: the gate's answer for one version of one service (pure). The rules: ``docs/reference/gate.md``."""

from dataclasses import dataclass
from typing import Literal

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.deployments.gate.comparison import Comparison, Finding
from cfa.deployments.gate.evidence import CONFIDENCE, excluded_share
from cfa.deployments.gate.history import CANARIES, SLOT_SECONDS, SLOTS, UNNAMED, no_counts, oldest_slot
from cfa.deployments.gate.rollout import Rollout, Sources, rollout_of

BAKE_SECONDS, BAKE_MOST_SECONDS = 120.0, 1200.0
TOLERANCE = 0.05
STALE_SECONDS = 30.0

Decision = Literal["promote", "hold", "roll_back"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Question:
    """Without ``version``, all that answered after ``since`` is judged. ``tolerance``: the failure share to rule out."""

    service: str = ""
    version: str = UNNAMED
    since: float | None = None
    bake: float = BAKE_SECONDS
    tolerance: float = TOLERANCE

    def __post_init__(self) -> None:
        if not self.version and self.since is None:
            raise ValueError("give version, or since for a service that reports no version")
        if self.since is not None and not 0 <= self.since < 1e10:
            raise ValueError("since is a time in seconds since 1970")
        if not 0 <= self.bake <= BAKE_MOST_SECONDS:
            raise ValueError(f"bake is from 0 to {BAKE_MOST_SECONDS:.0f} seconds; to bake longer, ask several times")
        if not 0 < self.tolerance < 1:
            raise ValueError("tolerance is a share between 0 and 1, such as 0.05 for 5 %")


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """What the alarm engine knows of the service at ``at``. ``blind``: why its counts are incomplete, if they are."""

    at: float
    sources: Sources
    allowed: float
    slow: SlowObjective | None = None
    stale_seconds: float = STALE_SECONDS
    blind: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The body of ``GET /v1/gate``."""

    decision: Decision
    reason: str
    service: str
    version: str | None
    at: float
    baked_seconds: float
    failure_share_below: float
    versions: list[str]
    evidence: list[Finding]


def decide(question: Question, situation: Situation) -> Answer:
    """Any source can roll a version back or hold it. Only one that has seen the version can promote it."""
    sources = situation.sources
    versions = sorted({name for one in sources.values() for name in one} - {UNNAMED})
    if not question.version:
        sources = {source: {UNNAMED: sum(one.values(), no_counts())} for source, one in sources.items()}
    since = None
    if question.since is not None:
        since = min(max(int(question.since // SLOT_SECONDS) - oldest_slot(situation.at), -1), SLOTS - 1)
    rollout = rollout_of(sources, question.version, since, question.bake / SLOT_SECONDS)
    evidence, share = _evidence(sources, rollout, situation)
    baked = float(np.minimum(np.diff(rollout.answered) * SLOT_SECONDS, situation.stale_seconds).sum())
    decision: Decision = "hold"
    if worse := next((one for one in evidence if one.result == "worse"), None):
        decision = "roll_back"
        reason = f"{_counted(worse)}; {worse.baseline}: {worse.baseline_bad} of {worse.baseline_total}"
    elif unseen := situation.blind or _unseen(rollout, situation, versions):
        reason = unseen
    elif over := next((one for one in evidence if one.result != "ok"), None):
        reason = f"{_counted(over)}: over the objective, but not shown to be this deployment's fault"
    elif baked < question.bake:
        reason = f"baking: watched for {baked:.0f} of {question.bake:g} s"
    elif share > question.tolerance:
        reason = (
            f"too few requests: up to {percent(share)} may fail, and the tolerance is {percent(question.tolerance)}"
        )
    else:
        decision = "promote"
        reason = f"less than {percent(share)} of its requests fail ({percent(CONFIDENCE)} confidence)"
        if share > situation.allowed:
            reason += f"; that does not prove the objective, which allows {percent(situation.allowed)}"
    return Answer(
        decision=decision,
        reason=reason,
        service=question.service,
        version=question.version or None,
        at=situation.at,
        baked_seconds=baked,
        failure_share_below=share,
        versions=versions,
        evidence=evidence,
    )


def _evidence(sources: Sources, rollout: Rollout, situation: Situation) -> tuple[list[Finding], float]:
    """The findings, and the failure share that they rule out by the least favourable witness.

    Servers do not count what never reaches them, so their many requests cannot stand in for the canaries' few.
    """
    findings, shares = [], {}
    for source, versions in sources.items():
        comparison = Comparison(source, versions, rollout)
        errors = comparison.finding(situation.allowed)
        findings.append(errors)
        if comparison.saw_version or (source == CANARIES and errors.total):
            shares[source] = excluded_share(errors.bad, errors.total) if len(rollout.answered) else 1.0
        if slow := situation.slow or comparison.usual_latency():
            findings.append(comparison.finding(1 - slow.objective, slow.limit_ms))
    return [one for one in findings if one.total], max(shares.values(), default=1.0)


def _unseen(rollout: Rollout, situation: Situation, versions: list[str]) -> str | None:
    """Why nothing can be said of the version at present."""
    fresh = max(0, SLOTS - 1 - int(situation.stale_seconds // SLOT_SECONDS))
    probed = situation.sources.get(CANARIES)
    if probed and not any(counts[fresh:].any() for counts in probed.values()):
        return f"no probe of this service has counted for {situation.stale_seconds:g} s"
    if len(rollout.answered):
        last = int(rollout.answered[-1])
        return None if last >= fresh else f"its last answer was {(SLOTS - 1 - last) * SLOT_SECONDS} s ago"
    if not rollout.version or not situation.sources or rollout.version in versions:
        return "no request has been counted yet"
    if versions:
        return f"no answer has named this version; seen: {', '.join(versions)}"
    return "the service reports no version: set its version_header, or ask with --since TIME alone (docs/reference/gate.md)"


def _counted(one: Finding) -> str:
    what = "requests fail" if one.limit_ms is None else f"answers take over {one.limit_ms:g} ms"
    unnamed = f" ({one.unnamed} named no version)" if one.unnamed else ""
    return f"{one.source} saw {one.bad} of {one.total} {what}{unnamed}"


def percent(share: float) -> str:
    """``4.31 %``."""
    return f"{100 * share:.3g} %"
