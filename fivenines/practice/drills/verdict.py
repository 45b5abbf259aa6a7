"""Decide whether a drill passed, by comparing the observed incidents and pages with the expected ones (pure)."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from fivenines.practice.drills.durability import Durability
from fivenines.practice.drills.figures import MeasuredFigure
from fivenines.practice.drills.region_loss import RegionLoss
from fivenines.practice.drills.scenario import ExpectedIncident, Scenario, Scoped
from fivenines_core.wire.incident import SEVERITY_ORDER

ApiObject = dict[str, Any]
"""An incident, page or mitigation action as the alarm engine's API returns it."""

_SEVERITY_RANK: dict[str, int] = {severity: rank for rank, severity in enumerate(reversed(SEVERITY_ORDER))}
"""The most severe has rank 0, and so sorts first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DrillObservations:
    """Everything observed during one drill. Times are UTC epoch seconds.

    ``in_force_at`` is the time at which the first fault took effect. ``recused`` lists the canary hosts that the alarm
    engine reported as untrusted. ``figures`` holds the metrics that were sampled during the drill.
    """

    in_force_at: float | None
    ended_at: float
    incidents: tuple[ApiObject, ...] = ()
    pages: tuple[ApiObject, ...] = ()
    recused: tuple[str, ...] = ()
    failed_probes: int | None = None
    actions: tuple[ApiObject, ...] = ()
    """The automatic mitigation actions."""
    blind_at: float | None = None
    """The time at which the alarm engine first reported that it has no data, or None if it never did."""
    figures: Sequence[MeasuredFigure] = ()
    region_loss: RegionLoss | None = None
    gate: dict[str, str] = field(default_factory=dict)
    """The deployment gate's latest decision for each version."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentMatch:
    """The scope and timings of the incident that was matched to one of several expected incidents."""

    expected_scope: dict[str, str]
    scope: dict[str, str] | None
    detected_seconds: float | None
    paged_seconds: float | None
    cleared_seconds: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """The result of a drill. Durations count from the moment at which the first fault took effect.

    ``recused`` lists the canary hosts that the alarm engine reported as untrusted. ``blind_seconds`` is the time until
    the engine reported that it had no data. ``found`` has one match per expected incident, if the scenario expects
    several. ``figures`` holds the sampled metrics and their checks. ``reason`` lists the unmet expectations.
    """

    scenario: str
    seed: int
    passed: bool
    detected_seconds: float | None
    paged_seconds: float | None
    cleared_seconds: float | None
    scope: dict[str, str] | None
    expected_scope: dict[str, str] | None
    scope_correct: bool
    pages: int
    recused: list[str] = field(default_factory=list)
    reason: str = ""
    failed_probes: int | None = None
    blind_seconds: float | None = None
    mitigated_seconds: float | None = None
    found: list[IncidentMatch] | None = None
    durability: Durability | None = None
    figures: Sequence[MeasuredFigure] | None = None
    region_loss: RegionLoss | None = None

    def to_json(self) -> dict[str, Any]:
        """Return the verdict as a JSON object in the documented key order, without optional results that are unset."""
        fields = asdict(self)
        for optional in (
            "failed_probes",
            "blind_seconds",
            "mitigated_seconds",
            "found",
            "durability",
            "figures",
            "region_loss",
        ):
            if fields[optional] is None:
                del fields[optional]
        return fields


def evaluate_drill(
    scenario: Scenario, observed: DrillObservations, *, seed: int, durability: Durability | None = None
) -> Verdict:
    """Check the observations against the scenario; the verdict's ``reason`` lists every unmet expectation."""
    expect = scenario.expect
    matches = match_incidents(expect.expected, observed.incidents)
    # The verdict reports the scope and the timings of one incident, the primary one.
    if matches:
        first_expected, primary = matches[0]
        expected_scope = first_expected.scope
    else:
        primary = _most_severe(observed.incidents)
        expected_scope = None
    problems = [
        *_count_problems(scenario, observed),
        *_unwanted_incident_problems(scenario, observed),
        *_canary_problems(scenario, observed),
    ]
    problems += [check.text for figure in observed.figures for check in figure.checks if not check.passed]
    problems += [
        f"the gate answered {observed.gate.get(version, 'nothing')} for {version}, not {decision}"
        for version, decision in expect.gate.items()
        if observed.gate.get(version) != decision
    ]
    if expect.region_loss and observed.region_loss:
        problems += observed.region_loss.problems(expect.region_loss)
    if durability is not None:
        problems += durability.problems(durable=expect.durable, whole=expect.whole)
    for expected, actual in matches:
        problems += incident_problems(scenario, expected, actual, observed)
    if matches:
        scope_correct = all(actual is not None and actual["scope"] in expected.scopes for expected, actual in matches)
    else:
        has_paged = any(incident["severity"] == "page" for incident in observed.incidents)
        scope_correct = not (expect.incident == "none" and has_paged)
    return Verdict(
        scenario=scenario.name,
        seed=seed,
        passed=not problems,
        detected_seconds=seconds_until(observed, primary, "opened_at"),
        paged_seconds=seconds_until(observed, primary, "paged_at"),
        cleared_seconds=seconds_until(observed, primary, "closed_at"),
        scope=primary["scope"] if primary else None,
        expected_scope=expected_scope,
        scope_correct=scope_correct,
        pages=page_count(observed.pages),
        recused=sorted(observed.recused),
        reason="; ".join(problems) or "as expected",
        failed_probes=None if expect.failed_probes_at_most is None else observed.failed_probes,
        blind_seconds=_seconds_after_fault(observed, observed.blind_at),
        mitigated_seconds=_seconds_to_mitigation(scenario, observed),
        found=[_build_match(observed, *pair) for pair in matches] if len(matches) > 1 else None,
        durability=durability,
        region_loss=observed.region_loss,
        figures=observed.figures or None,
    )


def could_not_run(scenario: Scenario, seed: int, reason: str) -> Verdict:
    """Return the failed verdict of a drill that could not start."""
    expected = scenario.expect.expected_incident
    return Verdict(
        scenario=scenario.name,
        seed=seed,
        passed=False,
        detected_seconds=None,
        paged_seconds=None,
        cleared_seconds=None,
        scope=None,
        expected_scope=None if expected is None else expected.scope,
        scope_correct=False,
        pages=0,
        reason=reason,
    )


# --- matching incidents to expectations ---------------------------------------------------------------------------


def match_incidents(
    expected: Sequence[ExpectedIncident], incidents: Sequence[ApiObject]
) -> list[tuple[ExpectedIncident, ApiObject | None]]:
    """Pair each expected incident with an actual one: by scope if possible, else the most severe, then the earliest."""
    unmatched = sorted(incidents, key=_by_severity_then_time)
    matches: list[ApiObject | None] = []
    for wanted in expected:
        in_scope = next((incident for incident in unmatched if incident["scope"] in wanted.scopes), None)
        matches.append(in_scope)
        unmatched = [incident for incident in unmatched if incident is not in_scope]
    # An expectation that no incident fits takes the next one that is left over, so that the verdict can show both.
    left_over = iter(unmatched)
    return [(wanted, match or next(left_over, None)) for wanted, match in zip(expected, matches, strict=True)]


def _most_severe(incidents: Sequence[ApiObject]) -> ApiObject | None:
    return min(incidents, key=_by_severity_then_time, default=None)


def _by_severity_then_time(incident: ApiObject) -> tuple[int, float]:
    return _SEVERITY_RANK.get(incident["severity"], len(_SEVERITY_RANK)), incident["opened_at"]


def page_count(pages: Sequence[ApiObject]) -> int:
    """Count the triggered pages, each once regardless of how many destinations it went to."""
    return len({(page["incident"], page["created_at"]) for page in pages if page["event"] == "trigger"})


def seconds_until(observed: DrillObservations, incident: ApiObject | None, key: str) -> float | None:
    """Return the seconds from the first fault to the incident's timestamp ``key``, or None if either is missing."""
    return _seconds_after_fault(observed, None if incident is None else incident.get(key))


def _seconds_after_fault(observed: DrillObservations, at: float | None) -> float | None:
    return None if at is None or observed.in_force_at is None else round(float(at) - observed.in_force_at, 3)


def describe_scope(scope: dict[str, str]) -> str:
    """Format a scope as text, such as ``zone az1, endpoint fips``."""
    return ", ".join(f"{kind} {name}" for kind, name in scope.items()) or "nothing"


def _build_match(observed: DrillObservations, expected: ExpectedIncident, incident: ApiObject | None) -> IncidentMatch:
    return IncidentMatch(
        expected_scope=expected.scope,
        scope=incident["scope"] if incident else None,
        detected_seconds=seconds_until(observed, incident, "opened_at"),
        paged_seconds=seconds_until(observed, incident, "paged_at"),
        cleared_seconds=seconds_until(observed, incident, "closed_at"),
    )


# --- unmet expectations -------------------------------------------------------------------------------------------


def _count_problems(scenario: Scenario, observed: DrillObservations) -> list[str]:
    """Report pages and tickets above the limits. By default, one page is allowed for each expected paging incident."""
    expect, pages = scenario.expect, page_count(observed.pages)
    limit = expect.pages_at_most
    if limit is None:
        # With "incident: any", every number of pages is allowed.
        limit = pages if expect.incident == "any" else sum(expected.severity == "page" for expected in expect.expected)
    problems = [f"{pages} pages, at most {limit} expected"] if pages > limit else []
    tickets = [incident for incident in observed.incidents if incident["severity"] == "ticket"]
    if expect.tickets_at_most is not None and len(tickets) > expect.tickets_at_most:
        named = ", ".join(describe_scope(incident["scope"]) for incident in tickets)
        problems.append(f"{len(tickets)} tickets ({named}), at most {expect.tickets_at_most} expected")
    return problems


def _unwanted_incident_problems(scenario: Scenario, observed: DrillObservations) -> list[str]:
    """Report incidents that must not have opened."""
    expect = scenario.expect
    problems = []
    if expect.incident == "none" and not expect.incidents:
        paged = [incident for incident in observed.incidents if incident["severity"] == "page"]
        problems += [f"paged for {describe_scope(incident['scope'])}: {incident['summary']}" for incident in paged]
    for unwanted in expect.must_not_fire:
        problems += [
            f"fired: {incident['severity']} for {describe_scope(incident['scope'])}"
            for incident in observed.incidents
            if _matches_filter(incident, unwanted)
        ]
    return problems


def _matches_filter(incident: ApiObject, incident_filter: Scoped) -> bool:
    return all(
        incident.get(name) == value
        for name, value in incident_filter.model_dump(exclude_none=True).items()
        if value is not None
    )


def _canary_problems(scenario: Scenario, observed: DrillObservations) -> list[str]:
    """Report unmet expectations on untrusted canary hosts, missing data, mitigation and failed probes."""
    expect = scenario.expect
    missing = sorted(set(expect.recused) - set(observed.recused))
    problems = [f"not reported as untrusted: {', '.join(missing)}"] if missing else []
    if expect.blind_within is not None:
        problems += _deadline_problems(
            _seconds_after_fault(observed, observed.blind_at), expect.blind_within, "reported missing data"
        )
    if expect.mitigated is not None:
        problems += _deadline_problems(
            _seconds_to_mitigation(scenario, observed),
            expect.mitigated.within,
            f"recovered through {expect.mitigated.hook}",
        )
    limit, failed = expect.failed_probes_at_most, observed.failed_probes
    if limit is not None and failed is None:
        problems.append("the number of failed probes is unknown")
    elif limit is not None and failed is not None and failed > limit:
        problems.append(f"{failed} probes failed, at most {limit} expected")
    return problems


def _seconds_to_mitigation(scenario: Scenario, observed: DrillObservations) -> float | None:
    """Return the seconds from the first fault until probes stopped failing after the expected hook had run."""
    wanted = scenario.expect.mitigated
    begun = observed.in_force_at or 0.0
    recovery_times = (
        action["recovered_at"]
        for action in observed.actions
        if wanted is not None and action["hook"] == wanted.hook and not action["dry_run"] and action["recovered_at"]
    )
    return _seconds_after_fault(observed, min((at for at in recovery_times if at > begun), default=None))


def incident_problems(
    scenario: Scenario, expected: ExpectedIncident, incident: ApiObject | None, observed: DrillObservations
) -> list[str]:
    """Report each way in which the incident differs from the expected one."""
    if incident is None:
        return [f"no incident; expected {describe_scope(expected.scope)}"]
    problems = []
    if incident["scope"] not in expected.scopes:
        wanted = " or ".join(describe_scope(scope) for scope in expected.scopes)
        problems.append(f"scope is {describe_scope(incident['scope'])}, expected {wanted}")
    if expected.operations is not None and sorted(incident["operations"]) != sorted(expected.operations):
        problems.append(f"operations are {incident['operations']}, expected {list(expected.operations)}")
    for attribute, wanted_value in (
        ("side", expected.side),
        ("severity", expected.severity),
        ("category", expected.category),
        ("finding", expected.finding),
    ):
        if wanted_value is not None and incident.get(attribute) != wanted_value:
            problems.append(f"{attribute} is {incident.get(attribute)}, expected {wanted_value}")
    key = "paged_at" if expected.severity == "page" else "opened_at"
    problems += _deadline_problems(
        seconds_until(observed, incident, key), expected.within, "paged" if key == "paged_at" else "opened"
    )
    if scenario.expect.clears_within is not None:
        problems += _deadline_problems(
            seconds_until(observed, incident, "closed_at"), scenario.expect.clears_within, "cleared"
        )
    return [
        *problems,
        *_closed_early_problems(seconds_until(observed, incident, "closed_at"), scenario.expect.clears_after),
    ]


def _closed_early_problems(took: float | None, minimum: float | None) -> list[str]:
    if took is None or minimum is None or took >= minimum:
        return []
    return [f"resolved after {took:.1f} s, while its fault was in force (expected: not before {minimum:g} s)"]


def _deadline_problems(took: float | None, within: float, event: str) -> list[str]:
    if took is None:
        return [f"never {event}"]
    return [f"{event} after {took:.1f} s, expected within {within:g} s"] if took > within else []
