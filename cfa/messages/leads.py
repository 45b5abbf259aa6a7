"""Say in a message where the failed requests are (pure)."""

import re
from collections.abc import Iterator, Sequence

from cfa.messages.description import Situation
from cfa.messages.message import Fact
from fivenines_core.model.addresses_of_failures import NEARLY_ALL
from fivenines_core.model.lead_wording import describe_lead, lead_lines
from fivenines_core.model.routes import matcher_for
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.leads import ROUTE, Leads

LEADS_MAX = 2
_PLAIN_HOST = re.compile(r"[a-z0-9._-]+")
"""A stranger may have chosen a host, so no other goes into a setting that people paste."""


def lead_facts(situation: Situation, failing: Sequence[AffectedService]) -> Iterator[Fact]:
    """Yield all leads if one service fails. If several do, yield one lead each for at most ``LEADS_MAX`` of them."""
    current = {each.service: each.traffic for each in failing if each.traffic and not each.traffic.is_over}
    by_service = {service: traffic.leads for service, traffic in current.items() if traffic.leads}
    if len(failing) > 1:
        with_lead = [(service, leads.found[0]) for service, leads in by_service.items() if leads.found]
        for service, lead in with_lead[:LEADS_MAX]:
            yield Fact(f"Where in {situation.names([service])}", describe_lead(lead))
        return
    for leads in by_service.values():
        for label, text in lead_lines(leads):
            yield Fact(label, text)
        if leads.request_ids:
            yield Fact("Example", f"request id {leads.request_ids[0]}")
        yield from _lost_route_facts(leads)


def _lost_route_facts(leads: Leads) -> Iterator[Fact]:
    """Suggest the setting that leaves out the requests for hosts whose routes may have been removed on purpose."""
    if not leads.lost_routes or not all(_PLAIN_HOST.fullmatch(lost.host) for lost in leads.lost_routes):
        return
    # A host may have lost only one of its routes. With the status, its other requests still count.
    conditions = sorted(f"""'host="{lost.host}", status="{lost.status}"'""" for lost in leads.lost_routes)
    yield Fact("If the route was removed on purpose, add to the log's settings", f"excluded: [{', '.join(conditions)}]")


def robot_facts(leads: Leads | None) -> Iterator[Fact]:
    """Suggest the setting that excludes a route, if it has nearly all the failures and they may be a robot's.

    Only tickets have this fact. Somebody who is woken by a page might use the setting to hide a real outage.
    """
    if leads is None or not leads.failing_addresses or not leads.found:
        return
    lead = leads.found[0]
    is_one_route = lead.field == ROUTE and len(lead.values) == 1 and lead.share_of_failures >= NEARLY_ALL
    if is_one_route and (matcher := matcher_for(lead.values[0])):
        yield Fact("If no customer uses that route, add to the log's settings", f"excluded: '{matcher}'")
