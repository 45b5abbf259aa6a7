"""Check customers against the contracts, services, pages, reports and mail servers of the configuration (pure).

Each function yields the place and the message of its findings.
"""

from collections.abc import Collection, Iterator, Mapping

from cfa.config import CfaConfig
from cfa.config.destinations import SmtpConfig
from fivenines.config.customer_mail import FALLBACK_SENDER
from fivenines.config.customers import CustomerSettings
from fivenines.config.misfits import nearest_name
from fivenines.config.status_pages import name_problem, part_doubt
from fivenines.config.status_url import place_of_address
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.part import Part, parse_name, parts_among


def customer_problems(
    customers: Mapping[str, CustomerSettings], slas: Collection[str], pages: Collection[str], inventory: Inventory
) -> Iterator[tuple[KeyPath, str]]:
    """Yield each SLA, line or page that a customer cannot have."""
    page_owners: dict[str, str] = {}
    for name, customer in customers.items():
        place = ("customers", name)
        if customer.sla_among(slas) is None:
            remedy = nearest_name(customer.sla, slas) or "; add it to slas"
            yield (*place, "sla"), f"there is no SLA '{customer.sla}'{remedy}"
        for index, line in enumerate(customer.services):
            if problem := _line_problem(inventory.renames.name(line), inventory):
                yield (*place, "services", index), problem
        if customer.page is None:
            continue
        owner = page_owners.setdefault(customer.page, name)
        remedy = "name another, or leave it out to have one generated"
        if customer.page not in pages:
            yield (*place, "page"), f"status_pages has no page '{customer.page}'; {remedy}"
        elif owner != name:
            yield (*place, "page"), f"this is already the page of {owner}; {remedy}"


def _line_problem(name: str, inventory: Inventory) -> str | None:
    line = parse_name(name)
    service = inventory.services.get(line.service)
    if service and not service.is_measured:
        return f"{service.name} has only a heartbeat, and so no uptime; give it a check, or leave it out here"
    if service and service.has_tables and not service.checks:
        return f"{service.name} is a dynamodb service, which has no uptime; leave it out here, and see cfa.sla"
    if service and line == Part(service.name, "*"):
        return f"* is not expanded; name this customer's part, or write {service.name} for the whole service"
    return name_problem(name, inventory)


def customer_warnings(cfa: CfaConfig, slas: Collection[str]) -> Iterator[tuple[KeyPath, str]]:
    """Yield the settings that have no effect, may show one customer's figures to another, or may make mail fail."""
    if slas and cfa.inventory.services and not cfa.customers:  # without services, the file is for `report --log`
        yield ("slas",), "they have no effect without customers; add customers, each with its sla and services"
    yield from _part_warnings(cfa)
    yield from _page_warnings(cfa)
    yield from _mail_warnings(cfa)


def _part_warnings(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    owners: dict[Part, list[str]] = {}
    for customer in cfa.customers:
        for part in parts_among(customer.covered):
            owners.setdefault(part, []).append(customer.name)
    for part, (first, *others) in owners.items():
        if doubt := part_doubt(str(part), cfa.inventory):
            yield ("customers", first, "services"), doubt
        if others:
            message = f"{first} has {part} too, so both see its figures; if it is one customer's, correct the other"
            yield ("customers", others[0], "services"), message


def _page_warnings(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    owners = {part: customer.name for customer in cfa.customers for part in parts_among(customer.covered)}
    pages = {page.name: page for page in cfa.status_pages}
    for customer in cfa.customers:
        if customer.page is None:
            continue
        for part in parts_among(pages[customer.page].shown):
            if part in owners and part not in customer.covered:
                message = f"this page shows {part}, which belongs to {owners[part]}; remove that, or name another page"
                yield ("customers", customer.name, "page"), message


def _mail_warnings(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    server = cfa.customer_mail_server
    recipient = next((customer for customer in cfa.customers if customer.to), None)
    has_public_reports = cfa.has_own_customer_mail_server and any(report.public for report in cfa.all_reports)
    if not (recipient or cfa.has_subscriptions or has_public_reports):
        if cfa.has_own_customer_mail_server or cfa.customer_mail_sender or cfa.customer_mail_rate:
            yield ("customer_mail",), "no mail uses it; give a customer an address under to, or set status_url"
        return

    place: KeyPath = ("customers", recipient.name, "to") if recipient else place_of_address(cfa)
    if cfa.has_own_customer_mail_server:
        place = ("customer_mail",)
    if server is None:
        yield place, "no report can be sent, because there is no mail server; add customer_mail with server and from"
    elif server.sender == FALLBACK_SENDER:
        yield place, f"mail would come from {FALLBACK_SENDER}, which most servers refuse; add from: ADDRESS"
    elif any(each.smtp and each.pages_someone and _is_same_account(each.smtp, server) for each in cfa.destinations):
        remedy = "give customer_mail a server or a username of its own"
        yield place, f"mail to customers shares the account that sends pages, and could use up its quota; {remedy}"


def _is_same_account(first: SmtpConfig, second: SmtpConfig) -> bool:
    if first.host.lower() != second.host.lower():
        return False
    if first.username and second.username:  # a login has one quota on all ports
        return first.username.lower() == second.username.lower()
    return first.username == second.username and first.port == second.port
