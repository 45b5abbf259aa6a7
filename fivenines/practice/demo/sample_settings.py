"""Decide whether a demo has sample history, and tell its components so (shell).

The sample history is five weeks of made-up results, so that a new demo has figures and reports to show. At the first
start, :func:`plan_sample` puts a mark, with the time at which the history ends, into the data folders of the collector
and the alarm engine. Whenever the configuration is resolved, :func:`with_sample` copies that time into it.

Made-up results must never mix with real ones. A component that finds the mark, but no such time in its settings,
therefore *sets the folder aside*: it renames the folder, and starts with an empty one.
"""

import datetime as dt
from pathlib import Path

from cfa.reports.model.period import Period
from fivenines.config import Config
from fivenines.config.customers import CustomerSettings
from fivenines.config.slas import SlaSettings
from fivenines.embedded.sample_folders import MARK_FILE, mark_as_sample, sample_end
from fivenines.embedded.wiring import fill_defaults
from fivenines.practice.demo.real_services import has_real_service
from fivenines.practice.demo.sample.story import SAMPLE_SECONDS, end_of_sample, sample_outages
from fivenines.practice.demo.shop.config import has_shop
from fivenines.practice.demo.shop.faults import BROKEN_TENANT
from fivenines.practice.demo.shop.names import SEARCH, SERVICE
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.part import Part

CUSTOMER = BROKEN_TENANT
SLA = "sample"
CONTRACT = {
    "target": "99.99 %",
    "down_at": "over 5 %",
    "combined": True,
    "credits": {"99.99 %": "10 %", "99 %": "25 %"},
}


def plan_sample(resolved: Config, now: float) -> None:
    """Mark the data folders for sample history, if this is the first start of a demo that watches nothing real."""
    folders = _data_folders(resolved)
    is_new = all(path.name == MARK_FILE for folder in folders for path in folder.glob("*"))
    # A folder elsewhere may be a volume of its own, which could not be set aside later.
    is_in_state_dir = all(folder.parent == resolved.state_dir for folder in folders)
    if is_new and is_in_state_dir and has_shop(resolved) and not has_real_service(resolved):
        resolved.state_dir.mkdir(parents=True, exist_ok=True, mode=0o700)
        for folder in folders:
            mark_as_sample(folder, end_of_sample(now))


def with_sample(resolved: Config) -> Config:
    """Let the components use the sample history of their folders. Without this, they would set it aside."""
    until, until_of_engine = map(sample_end, _data_folders(resolved))
    if until is None or until != until_of_engine or not has_shop(resolved) or has_real_service(resolved):
        return resolved
    collector = resolved.collector.model_copy(update={"sample_until": until})
    console = fill_defaults(resolved.console, {"status_title": "Service status (with sample history)"})
    resolved = resolved.model_copy(update={"collector": collector, "console": console})
    if not resolved.customers:
        resolved = _with_customer(resolved, until)
    return resolved.with_inventory()


def _with_customer(resolved: Config, until: int) -> Config:
    """Give one tenant a contract for the shop and its search together. It has no address, so that nothing is ever mailed."""
    # In every time zone, this day begins after the history does.
    first_day = dt.datetime.fromtimestamp(until - SAMPLE_SECONDS + 2 * DAY_SECONDS, dt.UTC).date()
    services = (str(Part(SERVICE, BROKEN_TENANT)), SEARCH)
    customer = CustomerSettings(title="Elm Ltd. (sample)", sla=SLA, services=services, since=first_day)
    slas = {**resolved.slas, SLA: SlaSettings.model_validate(CONTRACT)}
    return resolved.model_copy(update={"slas": slas, "customers": {CUSTOMER: customer}})


def month_with_credit(resolved: Config) -> str | None:
    """Return the month for which the sample customer is owed a credit, or None if there is no such customer."""
    until = resolved.collector.sample_until
    if until is None or CUSTOMER not in resolved.customers:
        return None
    (outage,) = (each for each in sample_outages(resolved, until) if each.kind == "tenant")
    return Period.containing(outage.start, "month", resolved.cfa.report_zone).name


def _data_folders(resolved: Config) -> tuple[Path, Path]:
    return resolved.collector.data_dir, resolved.cfa.data_dir
