"""Build a client and a rate limiter for each notification destination in the configuration (shell)."""

from pathlib import Path
from typing import TypeVar

from cfa.config import CfaConfig
from cfa.config.destinations import GATHERS, LOG_NAME, named
from cfa.config.destinations import Destination as DestinationConfig
from cfa.delivery.destinations.alertmanager import AlertmanagerDestination
from cfa.delivery.destinations.by_apprise import AppriseDestination
from cfa.delivery.destinations.log import LogDestination
from cfa.delivery.destinations.mail import SmtpDestination
from cfa.delivery.destinations.pagerduty import PagerDutyDestination
from cfa.delivery.destinations.port import Destination
from cfa.delivery.destinations.slack import SlackDestination
from cfa.delivery.destinations.webhook import WebhookDestination
from cfa.delivery.pacing import Pace

PAGES_FILE = "pages.log"

T = TypeVar("T")


def destinations(config: CfaConfig) -> list[Destination]:
    """Build the log destination and then the configured ones. Raises ``RuntimeError`` if a package is missing."""
    return [_made(name, settings, config) for name, settings in named(config.destinations).items()]


def paces(config: CfaConfig) -> dict[str, Pace]:
    """Build the grouping and rate limit of each destination except the log."""
    return {
        name: Pace(
            gathers=settings.kind in GATHERS,
            group_seconds=settings.group_seconds,
            most_per_minute=settings.most_per_minute,
        )
        for name, settings in named(config.destinations).items()
        if name != LOG_NAME
    }


def _made(name: str, one: DestinationConfig, config: CfaConfig) -> Destination:
    console, prefix = config.console_url, config.dedup_prefix
    match one.kind:
        case "log":
            path = Path(one.url.removeprefix("file://")) if one.url else config.data_dir / PAGES_FILE
            return LogDestination(path, console)
        case "webhook":
            return WebhookDestination(
                name, one.url_file or one.url, console, one, secret_file=one.secret_file, dedup_prefix=prefix
            )
        case "alertmanager":
            return AlertmanagerDestination(name, one.url_file or one.url, console, one)
        case "pagerduty":
            return PagerDutyDestination(name, _given(one.routing_key_file), console, one.url, one, dedup_prefix=prefix)
        case "slack":
            return SlackDestination(name, _given(one.url_file), console, one)
        case "smtp":
            return SmtpDestination(name, _given(one.smtp), console)
        case "apprise":
            return AppriseDestination(name, _given(one.url_file), console)


def _given(value: T | None) -> T:
    """Return a setting that validation has already shown not to be None."""
    assert value is not None
    return value
