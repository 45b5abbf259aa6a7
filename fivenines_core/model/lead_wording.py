"""Put leads into words, for messages, the console and the commands (pure)."""

from collections.abc import Iterator

from fivenines_core.model.formatting import failed_percent, join_names
from fivenines_core.model.part_wording import plural_label
from fivenines_core.wire.leads import RARE, Lead, Leads

ALIKE_FIELDS_MAX = 3


def lead_lines(leads: Leads) -> Iterator[tuple[str, str]]:
    """Yield a label and a text for each thing that the leads say, apart from their request ids."""
    if leads.lost_routes:
        yield "Lost route", f"the proxy has no route for requests to {_lost_hosts(leads)}."
    for lead in leads.found[:1]:
        yield "Where", describe_lead(lead)
    for lead in leads.found[1:]:
        yield "Also", f"apart from that, {describe_lead(lead)}"
    if leads.alike:
        yield "Where", f"all {join_names(map(plural_label, leads.alike[:ALIKE_FIELDS_MAX]))} fail alike."
    if leads.failing_addresses and leads.addresses:
        yield "Callers", f"most failures come {from_addresses(leads.failing_addresses, leads.addresses)}."


def describe_lead(lead: Lead) -> str:
    """Return a text such as ``route /cart has 98 % of the failures. All its requests fail, and 0.2 % of the others``."""
    if len(lead.values) == 1:
        subject, whose = f"{lead.field} {lead.values[0]} has", "its"
    else:
        subject, whose = f"{plural_label(lead.field)} {join_names(lead.values)} have", "their"
    own = f"{_portion(lead.failed_share).capitalize()} {whose} requests fail"
    return f"{subject} {_portion(lead.share_of_failures)} the failures. {own}, and {_portion(lead.others_failed_share)} the others."


def from_addresses(failing: int, addresses: int) -> str:
    """Return ``from one address`` or ``from 3 of 212 addresses``."""
    return "from one address" if failing == 1 else f"from {failing} of {addresses:,} addresses"


def _lost_hosts(leads: Leads) -> str:
    hosts = sorted(lost.host for lost in leads.lost_routes if lost.host != RARE)
    if len(hosts) < len(leads.lost_routes):
        hosts.append("other hosts" if hosts else "some hosts")
    return join_names(hosts)


def _portion(share: float) -> str:
    if share >= 1:
        return "all"
    return f"{failed_percent(share)} of" if share else "none of"
