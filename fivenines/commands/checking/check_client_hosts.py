"""Show what OpenTelemetry's clients have sent about each service, for ``fivenines config check --ask`` (shell).

They push their metrics, so only the running collector can be asked. That nothing has arrived is no error: the settings
are usually checked before they are applied.
"""

import time

import msgspec

from fivenines.clients.ledger import CollectorUnreachable, LedgerClient, LedgerRequestFailed
from fivenines.commands.checking.check_counters import CounterCheckResult, format_totals
from fivenines.config import Config
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.model.subject import service_of
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.observation import Vantage


async def check_client_hosts(config: Config) -> list[CounterCheckResult]:
    """Return a result for each service with ``clients.hosts``."""
    service_hosts = config.collector.customers.service_hosts
    if not service_hosts:
        return []
    resolved = resolve_monitoring(config, config.state_dir)
    ledger = LedgerClient.from_config(resolved)
    rows, problem = [], ""
    try:
        rows = await _recent_rows(ledger)
        why_none = "no requests were reported in the last minutes"
    except CollectorUnreachable:
        why_none = "fivenines is not running here"
    except LedgerRequestFailed as error:
        why_none, problem = f"the collector cannot be read ({error})", "collector_unreadable"
    advice = f"send OTLP to {ledger.url}/v1/otlp/v1/metrics with the token in {resolved.collector.token_file}"
    results = []
    for service, hosts in service_hosts.items():
        own = [row for row in rows if service_of(row.series.table) == service]
        message = _describe(own) if own else f"{why_none}; {advice}"
        results.append(CounterCheckResult(f"{service}/clients", ", ".join(hosts), message, problem))
    return results


async def _recent_rows(ledger: LedgerClient) -> list[IntervalRow]:
    """Return the clients' counts in the current and the previous interval."""
    current = interval_of(time.time())
    span = {"start": str(current - INTERVAL_SECONDS), "end": str(current + INTERVAL_SECONDS)}
    rows = await ledger.get("/v1/intervals", span | {"vantage": Vantage.CUSTOMER.value, "by": "host,table"})
    return msgspec.convert(rows, list[IntervalRow])


def _describe(rows: list[IntervalRow]) -> str:
    requests, bad = format_totals([item for row in rows for item in row.counts.items()])
    clients = ", ".join(sorted({row.series.host for row in rows}))
    return f"{requests} in the last minutes, {bad}, from {clients}"
