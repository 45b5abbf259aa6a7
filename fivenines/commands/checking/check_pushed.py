"""Show what servers and clients have pushed about each service, for ``fivenines config check --ask`` (shell).

Only the running collector can be asked. That nothing has arrived is no error: the settings
are usually checked before they are applied.
"""

import time

import msgspec

from collector.config.logs import LoggedRequests
from collector.config.scrape import PushedRequests
from fivenines.clients.ledger import CollectorUnreachable, LedgerClient, LedgerRequestFailed
from fivenines.commands.checking.check_counters import CounterCheckResult, format_totals
from fivenines.config import Config
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.model.resources import service_of, without_owner
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import ScrapeState
from fivenines_core.wire.traffic import OTHER, TrafficSource
lazy from fivenines.guessing.log_doubts import errors_that_count_as_good


async def check_pushed(config: Config) -> list[CounterCheckResult]:
    """Return a result for each source with ``clients.hosts``, ``counters.service_name`` or ``log: pushed``."""
    customers = config.collector.customers
    logs = [log for log in config.collector.logs if not log.files]
    sources: list[PushedRequests | LoggedRequests] = [*customers.pushed_sources, *logs]
    if not sources:
        return []
    resolved = resolve_monitoring(config, config.state_dir)
    ledger = LedgerClient.from_config(resolved)
    rows: dict[TrafficSource, list[IntervalRow]] = {source.counted_by: [] for source in sources}
    states: list[ScrapeState] = []
    problem = ""
    try:
        rows = {counted_by: await _recent_rows(ledger, counted_by) for counted_by in rows}
        states = msgspec.convert(await ledger.get("/v1/targets", {}), list[ScrapeState])
        why_none = "no requests were reported in the last minutes"
    except CollectorUnreachable:
        why_none = "fivenines is not running here"
    except LedgerRequestFailed as error:
        why_none, problem = f"the collector cannot be read ({error})", "collector_unreadable"
    token = f"with the token in {resolved.collector.token_file}"
    results = []
    for source in sources:
        own = [row for row in rows[source.counted_by] if service_of(row.series.resource) == source.service]
        if isinstance(source, LoggedRequests):
            name = source.name
            sender = "pushed"
            advice = f"POST the lines to {ledger.url}{_route_of(source, logs)}"
        else:
            name = f"{source.service}/{source.counted_by}"
            sender = source.service_name or ", ".join(customers.service_hosts.get(source.service, ()))
            advice = f"send OTLP to {ledger.url}/v1/otlp/v1/metrics"
        message = _describe(source, own) if own else f"{why_none}; {advice} {token}"
        doubts = _doubts(source, own)
        result = CounterCheckResult(server=name, counter=sender, message=message, problem=problem, doubts=doubts)
        state = next((state for state in states if state.target == name), None)
        results.append(_with_state(result, state) if state else result)
    return results


def _route_of(log: LoggedRequests, pushed_logs: list[LoggedRequests]) -> str:
    has_two = sum(each.service == log.service for each in pushed_logs) > 1
    return f"/v1/logs/{log.service}?source={log.counted_by}" if has_two else f"/v1/logs/{log.service}"


def _with_state(result: CounterCheckResult, state: ScrapeState) -> CounterCheckResult:
    """Add what the collector has made of a log's lines since it started, or its doubts about pushed metrics."""
    doubts = [*state.warnings, *result.doubts]
    if state.statuses:
        doubts += errors_that_count_as_good(state.statuses)
    return msgspec.structs.replace(result, problem=state.detail, breakdown=state.statuses, doubts=tuple(doubts))


async def _recent_rows(ledger: LedgerClient, counted_by: TrafficSource) -> list[IntervalRow]:
    """Return the counts in the current and the previous interval."""
    source = Source.SERVER if counted_by == "servers" else Source.CUSTOMER
    current = interval_of(time.time())
    span = {"start": str(current - INTERVAL_SECONDS), "end": str(current + INTERVAL_SECONDS)}
    rows = await ledger.get("/v1/intervals", span | {"vantage": source.value, "by": "host,table"})
    return msgspec.convert(rows, list[IntervalRow])


def _describe(source: PushedRequests | LoggedRequests, rows: list[IntervalRow]) -> str:
    requests, bad = format_totals([item for row in rows for item in row.counts.items()])
    if source.counted_by == "servers" or isinstance(source, LoggedRequests):
        return f"{requests} in the last minutes, {bad}"
    clients = ", ".join(sorted({row.series.host for row in rows}))
    return f"{requests} in the last minutes, {bad}, from {clients}"


def _doubts(source: PushedRequests | LoggedRequests, rows: list[IntervalRow]) -> tuple[str, ...]:
    # Requests that belong to no part are counted under the part OTHER. If that is the only part in the rows, the
    # ``part`` setting has matched no request.
    if {without_owner(row.series.resource) for row in rows} != {OTHER}:
        return ()
    noun = "field" if isinstance(source, LoggedRequests) else "attribute"
    return (f"no request has had a usable {noun} {source.part}, so all count as other",)
