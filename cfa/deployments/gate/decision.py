"""Decide whether to promote, hold or roll back one version of a service (pure).

:mod:`cfa.deployments.gate.routes` calls :func:`decide` for ``GET /v1/gate``. The input is the last half hour of request counts, in
five-second slots, from each source: canaries (our own probes), servers and storage nodes. The rules are described in
``docs/reference/gate.md``.
"""

from dataclasses import dataclass
from typing import Literal

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.deployments.gate.comparison import GateFinding, VersionComparison
from cfa.deployments.gate.evidence import CONFIDENCE, failure_ratio_bound
from cfa.deployments.gate.rollout import Rollout, Sources, infer_rollout
from cfa.deployments.gate.terms import BAKE_SECONDS, TOLERANCE
from cfa.statistics.versions import CANARIES, SLOT_SECONDS, SLOTS, UNNAMED, no_counts, oldest_slot
from fivenines_core.model.formatting import rounded_percent

MAX_BAKE_SECONDS = 1200.0
STALE_SECONDS = 30.0

Decision = Literal["promote", "hold", "roll_back"]


@dataclass(frozen=True, slots=True, kw_only=True)
class GateQuery:
    """The parameters of a gate request. Without ``version``, all requests after ``since`` are evaluated.

    ``bake`` is the minimum observation time in seconds, and ``tolerance`` the failure ratio that must be ruled out.
    """

    service: str = ""
    version: str = UNNAMED
    since: float | None = None
    bake: float = BAKE_SECONDS
    tolerance: float = TOLERANCE

    def __post_init__(self) -> None:
        if not self.version and self.since is None:
            raise ValueError("give version, or since for a service that reports no version")
        if self.since is not None and not 0 <= self.since < 1e10:
            raise ValueError("since must be a time in seconds since 1970")
        if not 0 <= self.bake <= MAX_BAKE_SECONDS:
            raise ValueError(f"bake must be from 0 to {MAX_BAKE_SECONDS:.0f} seconds; to wait longer, repeat the gate")
        if not 0 < self.tolerance < 1:
            raise ValueError("tolerance must be between 0 and 1, such as 0.05 for 5 %")


@dataclass(frozen=True, slots=True, kw_only=True)
class GateInputs:
    """The alarm engine's data on the service at the time ``at``.

    ``sources`` holds the counts by source and version. ``allowed`` is the failure ratio that the service's objective
    allows, and ``slow`` is its latency objective. Data older than ``stale_seconds`` is not current. If monitoring is
    impaired and the counts are incomplete, ``blind`` is the reason.
    """

    at: float
    sources: Sources
    allowed: float
    slow: SlowObjective | None = None
    stale_seconds: float = STALE_SECONDS
    blind: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class GateResponse:
    """The body of ``GET /v1/gate``.

    ``baked_seconds`` is the time for which the version has been observed, and ``failure_share_below`` is the upper
    confidence bound of its failure ratio. ``versions`` lists all versions seen.
    """

    decision: Decision
    reason: str
    service: str
    version: str | None
    at: float
    baked_seconds: float
    failure_share_below: float
    versions: list[str]
    evidence: list[GateFinding]


def decide(query: GateQuery, inputs: GateInputs) -> GateResponse:
    """Decide whether to promote, hold or roll back the queried version.

    Bad results from any source can hold or roll back the version. Promotion needs a source that has seen it respond.
    """
    sources = inputs.sources
    versions = sorted({name for by_version in sources.values() for name in by_version} - {UNNAMED})
    # Without a version to look for, all requests count as one version's, and only ``since`` divides old from new.
    if not query.version:
        sources = {source: {UNNAMED: sum(by_version.values(), no_counts())} for source, by_version in sources.items()}
    since_slot = None if query.since is None else _slot_index(query.since, now=inputs.at)
    rollout = infer_rollout(sources, query.version, since_slot, start_up_slots=query.bake / SLOT_SECONDS)
    evidence, failure_bound = _collect_findings(sources, rollout, inputs)
    # The version has been watched ("baked") for the sum of the gaps between the slots in which it responded. A long
    # silence counts only as ``stale_seconds``.
    gaps_seconds = np.diff(rollout.answered) * SLOT_SECONDS
    baked = float(np.minimum(gaps_seconds, inputs.stale_seconds).sum())
    decision: Decision = "hold"
    if worse := next((finding for finding in evidence if finding.result == "worse"), None):
        decision = "roll_back"
        reason = f"{_describe_finding(worse)}; {worse.baseline}: {worse.baseline_bad:,} of {worse.baseline_total:,}"
    elif missing_data := inputs.blind or _missing_data_reason(rollout, inputs, versions):
        reason = missing_data
    elif over_objective := next((finding for finding in evidence if finding.result != "ok"), None):
        reason = f"{_describe_finding(over_objective)}: over the objective, but not shown to be this deployment's fault"
    elif baked < query.bake:
        reason = f"baking: watched for {baked:.0f} of {query.bake:g} s"
    elif failure_bound > query.tolerance:
        reason = f"too few requests: up to {rounded_percent(failure_bound)} may fail, and the tolerance is {rounded_percent(query.tolerance)}"
    else:
        decision = "promote"
        reason = f"less than {rounded_percent(failure_bound)} of its requests fail ({rounded_percent(CONFIDENCE)} confidence)"
        if failure_bound > inputs.allowed:
            reason += f"; that does not prove the objective, which allows {rounded_percent(inputs.allowed)}"
    return GateResponse(
        decision=decision,
        reason=reason,
        service=query.service,
        version=query.version or None,
        at=inputs.at,
        baked_seconds=baked,
        failure_share_below=failure_bound,
        versions=versions,
        evidence=evidence,
    )


def _slot_index(at: float, now: float) -> int:
    """Return the index of a time's slot: -1 if it is before the oldest slot, and the last if it is in the future."""
    index = int(at // SLOT_SECONDS) - oldest_slot(now)
    return min(max(index, -1), SLOTS - 1)


def _collect_findings(sources: Sources, rollout: Rollout, inputs: GateInputs) -> tuple[list[GateFinding], float]:
    """Return each source's findings, and the highest of the sources' upper bounds on the failure ratio.

    The highest bound is used because servers do not count requests that never reach them. Their many successes must not
    outweigh the canaries' few probes.
    """
    findings, bounds = [], {}
    for source, versions in sources.items():
        comparison = VersionComparison(source, versions, rollout)
        errors = comparison.evaluate(inputs.allowed)
        findings.append(errors)
        # A source gives a bound only if it has seen the version. Canaries always give one if they have probed, even if
        # no response has named the version. Until some source has seen it respond, nothing is ruled out: the bound is
        # 1.
        if comparison.saw_version or (source == CANARIES and errors.total):
            bounds[source] = failure_ratio_bound(errors.bad, errors.total) if len(rollout.answered) else 1.0
        if slow := inputs.slow or comparison.default_latency_objective():
            findings.append(comparison.evaluate(1 - slow.objective, slow.limit_ms))
    return [finding for finding in findings if finding.total], max(bounds.values(), default=1.0)


def _missing_data_reason(rollout: Rollout, inputs: GateInputs, versions: list[str]) -> str | None:
    """Return the reason why there is no current data on the version, or None if there is."""
    # ``fresh`` is the oldest slot that counts as current. ``rollout.answered`` lists the slots with a response.
    fresh = max(0, SLOTS - 1 - int(inputs.stale_seconds // SLOT_SECONDS))
    probed = inputs.sources.get(CANARIES)
    if probed and not any(counts[fresh:].any() for counts in probed.values()):
        return f"no probe of this service has counted for {inputs.stale_seconds:g} s"
    if len(rollout.answered):
        last = int(rollout.answered[-1])
        return None if last >= fresh else f"its last response was {(SLOTS - 1 - last) * SLOT_SECONDS} s ago"
    # The version has not responded. If requests were counted and none has named it, a more exact reason follows below.
    if not rollout.version or not inputs.sources or rollout.version in versions:
        return "no request has been counted yet"
    if versions:
        return f"no response has named this version; seen: {', '.join(versions)}"
    return "the service reports no version: set its version_header, or use --since TIME alone (docs/reference/gate.md)"


def _describe_finding(finding: GateFinding) -> str:
    problem = "requests fail" if finding.limit_ms is None else f"responses take over {finding.limit_ms:g} ms"
    unnamed = f" ({finding.unnamed} named no version)" if finding.unnamed else ""
    return f"{finding.source} saw {finding.bad:,} of {finding.total:,} {problem}{unnamed}"
