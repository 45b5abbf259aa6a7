"""Try each key for PagerDuty's REST API once, for ``fivenines config check --ask`` (shell)."""

import asyncio

import msgspec

from cfa.config import CfaConfig
from cfa.config.destinations import Destination, destinations_by_name
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.pagerduty.client import PagerDutyClient


class ApiKeyResult(msgspec.Struct, frozen=True):
    """The result for one destination's API key; ``error`` is None if the key may read incidents."""

    destination: str
    error: str | None = None


async def check_api_keys(config: CfaConfig) -> list[ApiKeyResult]:
    """Try all keys concurrently."""
    configured = destinations_by_name(config.destinations)
    return await asyncio.gather(*(_check(name, each) for name, each in configured.items() if each.has_api_key))


async def _check(name: str, settings: Destination) -> ApiKeyResult:
    client = PagerDutyClient(settings)
    try:
        await client.try_api_key()
    except DeliveryFailed as failure:
        remedy = "; use a REST API key, and for an account in the EU set api_url" if failure.permanent else ""
        return ApiKeyResult(name, f"{failure}{remedy}")
    finally:
        await client.close()
    return ApiKeyResult(name)
