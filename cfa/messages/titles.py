"""Describe any incident, by handing it to the module for its kind (pure)."""

from collections.abc import Callable

from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from cfa.messages import monitoring, risks
from cfa.messages.burn_rates import describe_burn
from cfa.messages.checks import describe_checks
from cfa.messages.counters import describe_counters, describe_slowness
from cfa.messages.description import Description, Situation
from cfa.messages.drafts import describe_drafts
from cfa.messages.internal_problems import describe_internal_problem
from cfa.messages.jobs import describe_job
from cfa.messages.locations import describe_locations
from cfa.messages.message import Fact
from cfa.messages.store import describe_store
from cfa.messages.traffic import describe_standing_errors
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import are_only_checks

NO_INVENTORY = Inventory()

_KINDS: tuple[tuple[Callable[[Incident], object], Callable[[Situation], Description]], ...] = (
    (lambda incident: incident.is_test, monitoring.describe_test),
    (lambda incident: incident.is_about_drafts, describe_drafts),
    (lambda incident: incident.is_about_delivery, monitoring.describe_destination),
    (lambda incident: incident.is_internal and incident.scope.fire_drill, monitoring.describe_late_test),
    (lambda incident: incident.is_internal and incident.scope.internal_problem, describe_internal_problem),
    (lambda incident: incident.is_internal, monitoring.describe_task),
    (lambda incident: incident.reason == "canaries_refused", monitoring.describe_rejection),
    (lambda incident: incident.reason == "monitoring_keeps_stopping", monitoring.describe_repeated_gaps),
    (lambda incident: incident.source is DetectorKind.LOCATIONS, describe_locations),
    (lambda incident: incident.category == "monitoring", monitoring.describe_silence),
    (lambda incident: incident.category == "durability", risks.describe_archive),
    (lambda incident: incident.is_about_burn_rate, describe_burn),
    (lambda incident: incident.category == "latency", describe_slowness),
    (lambda incident: incident.reason == "certificate_expires_soon", risks.describe_certificates),
    (lambda incident: incident.reason == "replica_stale", risks.describe_replicas),
    (lambda incident: incident.source is DetectorKind.JOB, describe_job),
    (lambda incident: incident.is_about_standing_errors, describe_standing_errors),
    (lambda incident: incident.source is DetectorKind.CHECKS, describe_checks),
    (lambda incident: incident.source is DetectorKind.COUNTERS and incident.evidence.failures, describe_counters),
    (lambda incident: are_only_checks(incident.blast_radius.operations), describe_checks),
)
"""Each kind's test and describer. The first match wins, and anything else is about probes of a store."""


def describe(situation: Situation) -> Description:
    """Return the description of an incident.

    One that its kind's module cannot describe goes by its summary. An error here
    would hold up its page, and take down every list that holds it.
    """
    write = next((write for matches, write in _KINDS if matches(situation.incident)), describe_store)
    try:
        return write(situation)
    except Exception as error:  # noqa: BLE001 -- the description names it
        return _describe_by_summary(situation, error)


def _describe_by_summary(situation: Situation, error: Exception) -> Description:
    incident = situation.incident
    return Description(
        topic=f"incident {incident.id}",
        problem=incident.summary,
        lead=f"It began at {situation.time(incident.first_failure_at)}.",
        services=incident.services,
        facts=(Fact("Note", f"fivenines cannot describe this incident in full: {error!r}"),),
        steps=("check what the title names",),
    )


def title_of(incident: Incident, inventory: Inventory = NO_INVENTORY) -> str:
    """Return what fails and how, without statistics. With an inventory, services go by their titles."""
    return describe(Situation(incident, inventory, incident.opened_at)).title
