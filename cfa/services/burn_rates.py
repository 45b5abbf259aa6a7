"""Read the services' burn rates again and again, and hand them to the engine for the optional burn-rate rules (shell)."""

import asyncio
import contextlib

from cfa.budgets.any_window import burn_rates_of
from cfa.config.burn_rates import AccountName, BurnRates, ByWindow
from cfa.engine.engine import Engine
from cfa.feeds.port import FeedUnavailable
from cfa.services.live import LiveUptime

POLL_SECONDS = 30.0


async def keep_burn_rates(engine: Engine, uptime: LiveUptime) -> None:
    """Run until cancelled. Without rules, only end the incidents that earlier rules have opened."""
    windows = {seconds for rule in engine.config.burn_rates for seconds in (rule.short_seconds, rule.long_seconds)}
    if not windows:
        engine.new_burn_rates = {}
        return
    while True:
        await asyncio.sleep(POLL_SECONDS)
        with contextlib.suppress(FeedUnavailable):  # an unknown burn rate changes nothing
            engine.new_burn_rates = await _read(uptime, windows)


async def _read(uptime: LiveUptime, windows: set[int]) -> BurnRates:
    await uptime.read_ledger()
    calculator = uptime.calculator()
    rates: dict[tuple[str, AccountName], ByWindow] = {}
    for name in sorted(calculator.inventory.services.keys() & calculator.services()):
        by_account = burn_rates_of(calculator, uptime.latency.durations, calculator.inventory.services[name], windows)
        rates |= {(name, account): by_window for account, by_window in by_account.items()}
        await asyncio.sleep(0)  # the alarm engine shares this event loop
    return rates
