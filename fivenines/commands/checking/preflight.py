"""Test everything in a configuration once, for ``fivenines config check --ask`` (shell).

This runs each check, looks up the table at each DynamoDB endpoint, scrapes each service's counters, samples its
logs, reads each job's token, logs in to the account that mails customers, opens the status pages at their public
addresses, and sends a test page to each destination.
"""

import asyncio
from collections.abc import Iterator
from dataclasses import asdict
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.config.destinations import destinations_by_name
from fivenines.commands.checking import check_results
from fivenines.commands.checking.check_api_keys import ApiKeyResult, check_api_keys
from fivenines.commands.checking.check_counters import CounterCheckResult, check_counters
from fivenines.commands.checking.check_customer_mail import MailAccountResult, check_customer_mail
from fivenines.commands.checking.check_jobs import JobCheckResult, check_jobs, console_url
from fivenines.commands.checking.check_pushed import check_pushed
from fivenines.commands.checking.check_results import FAILS, OK, WARNING, DiscoveryResult
from fivenines.commands.checking.check_status_pages import StatusPageResult, check_status_pages
from fivenines.commands.checking.check_table import TableCheckResult, check_tables
from fivenines.commands.checking.probe_once import run_configured_checks
from fivenines.commands.checking.running_settings import RunningSettings
from fivenines.commands.checking.send_test_page import PageDeliveryResult, send_test_pages
from fivenines.config import Config
from fivenines.config.reach import is_meant_for_pages, paged_destinations
lazy from fivenines.commands.checking.check_discovery import check_discovery
lazy from fivenines.commands.checking.check_logs import check_log


class PreflightResults(msgspec.Struct, frozen=True):
    """The results of all tests, by kind."""

    checks: list[check_results.CheckResult] = []
    tables: list[TableCheckResult] = []
    counters: list[CounterCheckResult] = []
    pages: list[PageDeliveryResult] = []
    jobs: list[JobCheckResult] = []
    destination_titles: dict[str, str] = {}
    api_keys: list[ApiKeyResult] = []
    customer_mail: MailAccountResult | None = None
    status_pages: list[StatusPageResult] = []
    discovered: list[DiscoveryResult] = []

    def rows(self) -> list[tuple[str, ...]]:
        """Return one table row per result: status, name, target and details."""
        return [
            *(row for result in self.checks for row in check_results.format_rows(result)),
            *self.discovered,
            *(
                (_status_label(result.error), result.endpoint, f"table {result.table}", result.error or "active")
                for result in self.tables
            ),
            *(row for result in self.counters for row in _counter_rows(result)),
            *(
                (_status_label(job.error), job.name, job.schedule, job.error or f"ping with: {job.command}")
                for job in self.jobs
            ),
            *(self._page_row(result) for result in self.pages),
            *(
                (
                    _status_label(result.error),
                    self.destination_titles.get(result.destination, result.destination),
                    "the API key",
                    result.error or "may read incidents",
                )
                for result in self.api_keys
            ),
            *_customer_mail_rows(self.customer_mail),
            *(
                (WARNING if result.doubt else OK, "status page", result.url, result.doubt or "served")
                for result in self.status_pages
            ),
        ]

    def _page_row(self, result: PageDeliveryResult) -> tuple[str, ...]:
        title = self.destination_titles.get(result.destination, result.destination)
        if result.error:
            return FAILS, title, "a test page", result.error
        if result.doubt:
            return WARNING, title, "a test page", f"accepted, but {result.doubt}"
        note = "" if result.is_paged else "; it is set up to get no real pages"
        return OK, title, "a test page", f"accepted, {result.seconds * 1000:.0f} ms{note}"

    def as_json(self) -> dict[str, Any]:
        """Return the results as a JSON object for ``--json``."""
        mail = self.customer_mail
        return {
            "checks": [check_results.as_json(result) for result in self.checks],
            "discovered": [
                {"host": each.host, "source": each.source, "ok": each.label == OK, "said": each.said}
                for each in self.discovered
            ],
            "endpoints": [
                {"name": result.endpoint, "ok": result.error is None, "error": result.error} for result in self.tables
            ],
            "counters": [
                {
                    "name": result.server,
                    "ok": not result.problem,
                    "reason": result.problem or None,
                    "said": result.message,
                    "statuses": asdict(result.breakdown) if result.breakdown else None,
                    "warnings": list(result.doubts),
                }
                for result in self.counters
            ],
            "jobs": [job._asdict() | {"ok": job.error is None} for job in self.jobs],
            "destinations": [
                {
                    "name": result.destination,
                    "ok": result.error is None and result.doubt is None,
                    "accepted": result.error is None,
                    "error": result.error or result.doubt,
                }
                for result in self.pages
            ],
            "api_keys": [
                {"name": result.destination, "ok": result.error is None, "error": result.error}
                for result in self.api_keys
            ],
            "customer_mail": {"from": mail.sender, "ok": mail.error is None, "error": mail.error} if mail else None,
            "status_pages": [
                {"url": result.url, "ok": result.doubt is None, "error": result.doubt} for result in self.status_pages
            ],
        }


async def run_preflight(config: Config, by: str, running: RunningSettings) -> PreflightResults:
    """Run all tests, sending the test pages in the name of the operator ``by``.

    Raise RuntimeError if a destination needs a Python package that is not installed.
    """
    checks, tables, counters, api_keys = await asyncio.gather(
        run_configured_checks(config),
        check_tables(config.canary.share_of(*config.own_zones)),
        check_counters(config.collector, {name: slow.limit_ms for name, slow in config.cfa.objectives.slow.items()}),
        check_api_keys(config.cfa),
    )
    counters += _check_log_files(config)  # not beside the checks, whose timing it would spoil
    counters += await check_pushed(config)
    pages = await send_test_pages(config.cfa.model_copy(update={"console_url": console_url(config)}), by)
    pages = list(_with_routing(pages, config.cfa, running))
    return PreflightResults(
        checks=checks,
        tables=tables,
        counters=counters,
        pages=pages,
        jobs=check_jobs(config),
        destination_titles=dict(config.cfa.inventory.destinations),
        api_keys=api_keys,
        customer_mail=await check_customer_mail(config.cfa),
        status_pages=await check_status_pages(config.cfa),
        discovered=await _check_discovery(config),
    )


async def _check_discovery(config: Config) -> list[DiscoveryResult]:
    if config.discover is None:
        return []
    return await check_discovery(config)


def _check_log_files(config: Config) -> Iterator[CounterCheckResult]:
    for log in config.collector.logs:
        if log.files:
            yield check_log(log, config)


def _with_routing(
    pages: list[PageDeliveryResult], cfa: CfaConfig, running: RunningSettings
) -> Iterator[PageDeliveryResult]:
    """Add to each result whether a real page would get there too. The test page was sent directly, by no route."""
    destinations = destinations_by_name(cfa.destinations)
    paged = paged_destinations(cfa)
    for page in pages:
        is_paged = page.destination in paged
        doubt = running.doubt_about(destinations[page.destination], should_be_paged=is_paged)
        if not is_paged and is_meant_for_pages(page.destination, cfa):
            doubt = "no outage can page it"  # the file itself is at fault, so this replaces any advice to reload
        yield msgspec.structs.replace(page, doubt=doubt, is_paged=is_paged)


def _counter_rows(result: CounterCheckResult) -> Iterator[tuple[str, ...]]:
    """Yield a server's summary, and below it any remedy, how each status is counted, and doubts about the settings."""
    label = WARNING if result.doubts and not result.problem else _status_label(result.problem)
    summary, *remedy = result.message.split("\n")
    yield label, result.server, result.counter, summary
    breakdown = result.breakdown.lines() if result.breakdown else []
    for text in (*remedy, *result.for_terminal, *breakdown, *result.route_lines, *result.doubts):
        for line in text.splitlines():
            yield "", line


def _customer_mail_rows(result: MailAccountResult | None) -> Iterator[tuple[str, ...]]:
    if result:
        accepted = "accepted; no mail was sent, though some servers judge the sender only in a real one"
        yield _status_label(result.error), "customer_mail", f"from {result.sender}", result.error or accepted


def _status_label(error: str | None) -> str:
    return FAILS if error else OK
