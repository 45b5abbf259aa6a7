"""Lay out an incident's leads, which say where its failed requests are, for its page and for the terminal (pure)."""

from collections.abc import Iterator
from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model.formatting import plural
from fivenines_core.model.lead_wording import lead_lines
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.leads import RARE, FieldCounts, Leads


@dataclass(frozen=True, slots=True, kw_only=True)
class ValueRow:
    """The requests that have one value of a field. ``failed_percent`` is of those requests."""

    value: str
    failures: str
    requests: str
    failed_percent: str
    is_lead: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceLeads:
    """One service's leads as labelled ``sentences``, and a table for each field. Fields with a lead come first."""

    service: str
    compared: str
    sentences: tuple[tuple[str, str], ...]
    request_ids: tuple[str, ...]
    tables: dict[str, tuple[ValueRow, ...]]


def leads_by_service(incident: Incident, now: float) -> Iterator[ServiceLeads]:
    """Yield the leads of each service that has any to show. Times have a date if they are not on the day of ``now``."""
    for affected in incident.affected:
        leads = affected.traffic.leads if affected.traffic else None
        if leads and (leads.fields or leads.request_ids or leads.failing_addresses):
            yield ServiceLeads(
                service=affected.service,
                compared=_compared(leads, incident.time_zone, now),
                sentences=tuple(lead_lines(leads))
                or (("Where", "no value, nor any two or three, clearly explains the failures."),),
                request_ids=leads.request_ids,
                tables=_tables(leads),
            )


def _compared(leads: Leads, zone: str, now: float) -> str:
    since = wording.moment(leads.since, zone, now)
    until = wording.moment(leads.until, zone, leads.since)
    requests = plural(leads.requests, "request")
    return f"{requests} from {since} to {until}, of which {wording.whole(leads.failures)} failed"


def _tables(leads: Leads) -> dict[str, tuple[ValueRow, ...]]:
    with_lead = {lead.field for lead in leads.found}
    fields = sorted(leads.fields, key=lambda each: each.field not in with_lead)
    return {each.field: tuple(_rows(each, leads)) for each in fields}


def _rows(counts: FieldCounts, leads: Leads) -> Iterator[ValueRow]:
    for each in counts.values:
        yield ValueRow(
            value="all others" if each.value == RARE else each.value,
            failures=wording.whole(each.failures),
            requests=wording.whole(each.requests),
            failed_percent=wording.failed_percent(each.failures / each.requests) if each.requests else wording.NOTHING,
            is_lead=any(lead.field == counts.field and each.value in lead.values for lead in leads.found),
        )
