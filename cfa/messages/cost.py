"""Say what an incident has cost: downtime for checks, and a part of the error budget for a store (pure)."""

from collections.abc import Iterator, Sequence

from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.phrases.names import MAX_NAME_CHARS
from fivenines_core.model.budget_window import window_adjective, window_allows
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.formatting import budget_percent, duration
from fivenines_core.model.inventory import BUDGET_SECONDS, MonitoredService
from fivenines_core.model.plain_text import shorten
from fivenines_core.wire.incident import AffectedService


def cost_facts(situation: Situation, description: Description) -> Iterator[Fact]:
    """Yield the cost, if the incident has one and it is known."""
    incident = situation.incident
    services = situation.inventory.services
    label = "Cost so far" if incident.state == "open" else "Cost"
    has_checks = any(services[name].checks for name in description.services if name in services)
    still_failing = [each for each in incident.affected if each.state != "recovered"]
    affected_services = still_failing or incident.affected
    if any(each.downtime_seconds for each in affected_services):
        yield Fact(label, _downtime(situation, affected_services))
    elif description.spends_budget and incident.evidence.budget_burned and not has_checks:
        yield Fact(label, f"{budget_percent(incident.evidence.budget_burned)} of the 30-day error budget")


def _downtime(situation: Situation, affected_services: Sequence[AffectedService]) -> str:
    """Compare downtime with the objective's allowance, for the service that has used the largest share of it."""
    incident = situation.incident
    inventory = situation.inventory

    def used_share(affected: AffectedService) -> float:
        # A service that is allowed no downtime, or is not configured, is measured against the whole 30 days.
        allowed = inventory.allowed_downtime(affected.service, situation.at)
        return (affected.downtime_seconds or 0.0) / (allowed or BUDGET_SECONDS)

    worst = max(affected_services, key=used_share)
    seconds = worst.downtime_seconds or 0.0
    # Downtime is recorded in whole seconds. That alone must not make it longer than the outage in the same message.
    lasted = situation.at - (worst.since or 0.0)
    if lasted < seconds <= lasted + 1:
        seconds = lasted
    # Maintenance may be excluded from the downtime that counts, so a comparison with the allowance could mislead.
    has_planned_work = any("maintenance" in entry.reason for entry in incident.timeline)
    service = None if has_planned_work else inventory.services.get(worst.service)
    text = _of_worst_part(worst, service, seconds=seconds, lasted=lasted)
    if not text:
        text = f"down {_seconds(seconds)}"
        if service and service.objective < 1:
            text += f"; {_budget(situation, worst, seconds)}"
    if has_planned_work:
        text += ", including any planned work"
    return f"{situation.names([worst.service])} {text}" if len(incident.affected) > 1 else text


def _of_worst_part(
    affected: AffectedService, service: MonitoredService | None, *, seconds: float, lasted: float
) -> str:
    """Return a text such as ``acme 2 min; the service 3 s``, or "" if no part stands out.

    ``seconds`` is the service's downtime, and ``lasted`` the time since it began to fail. Without a ``service``, the
    part's budget is left out. It always covers 30 days, like the list of tenants.
    """
    allowance = allowed_seconds(service.objective, BUDGET_SECONDS) if service else 0.0
    parts = affected.traffic.worst_parts if affected.traffic else ()
    part = max(parts, key=lambda each: each.downtime_seconds or 0.0, default=None)
    is_limited_to_parts = affected.only_traffic is not None and affected.only_traffic.is_limited_to_parts
    if part and part.downtime_seconds and (is_limited_to_parts or part.downtime_seconds > seconds + 1):
        # Name the worst tenant or route first. Its outage costs a large service next to nothing, so the service's
        # figure alone would look harmless. The words are few, because a page leaves out a fact that does not fit.
        text = f"{shorten(part.name, MAX_NAME_CHARS)} {_seconds(min(part.downtime_seconds, lasted))}"
        if allowance and (part.is_over_budget or part.downtime_seconds > allowance):
            text += " (30-day budget used up)"
        elif allowance:
            text += f" (30-day budget: {duration(allowance)})"
        return f"{text}; the service {_seconds(seconds)}"
    return ""


def _budget(situation: Situation, affected: AffectedService, seconds: float) -> str:
    """Return ``30 days allow 43 min``, or what is left of that after other downtime and these ``seconds``."""
    allowed = situation.inventory.allowed_downtime(affected.service, situation.at)
    window = situation.inventory.window_of(affected.service)
    if not affected.earlier_downtime_seconds:
        return f"{window_allows(window)} {duration(allowed)}"
    # After earlier downtime, a reader would take the whole allowance for what is still left.
    left = allowed - affected.earlier_downtime_seconds - seconds
    return (
        f"{window_adjective(window)} budget: {_seconds(left)} left"
        if left > 0
        else f"{window_adjective(window)} budget used up"
    )


def _seconds(seconds: float) -> str:
    return duration(seconds) if seconds >= 1 else "under 1 s"
