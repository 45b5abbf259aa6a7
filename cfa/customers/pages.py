"""Give each customer a status page (pure)."""

import hmac
import re
from dataclasses import replace

from cfa.config import CfaConfig
from cfa.reports.contracts.periods import end_of_contract
from fivenines_core.model.status_page import ServiceGroup, StatusPage

SECRET_CHARACTERS = 20
MAX_READABLE_CHARACTERS = 40


def with_customer_pages(config: CfaConfig, key: str) -> CfaConfig:
    """Return the configuration with a page for each customer who names none, and with the contracts on their pages."""
    pages = {page.name: page for page in config.status_pages}
    for customer in config.customers:
        if customer.page:
            page = pages[customer.page]
        else:
            groups = (ServiceGroup("", customer.services),)
            page = StatusPage(name=page_name(customer.name, key), title=f"Status for {customer.title}", groups=groups)
        ends_at = end_of_contract(customer, config.report_zone) if customer.until else None
        pages[page.name] = replace(page, customer=customer.name, target=customer.sla.target, ends_at=ends_at)
    return config.model_copy(update={"status_pages": tuple(pages.values())})


def page_name(customer: str, key: str) -> str:
    """Return a page name that nobody can guess.

    It is derived from the secret ``key``, so it stays the same after restoring a backup older than the customer.
    """
    secret = hmac.new(key.encode(), customer.encode(), "sha256").hexdigest()[:SECRET_CHARACTERS]
    words = re.findall("[a-z0-9]+", customer.lower()[:MAX_READABLE_CHARACTERS])
    return "-".join((*words, secret))
