"""Build a client and a rate limiter for each notification destination in the configuration (shell)."""

from importlib import import_module

from cfa.config import CfaConfig
from cfa.config.destinations import LOG_NAME, destinations_by_name
from cfa.delivery.destinations.port import DestinationClient
from cfa.delivery.sending.pacing import Pacer
from cfa.messages.message import MessageContext
from fivenines_core.io.handover import carry_over
lazy from cfa.delivery.destinations.by_apprise import has_pager


def build_destinations(config: CfaConfig, *, is_stored: bool = True) -> list[DestinationClient]:
    """Build the log destination and then the configured ones. Raises ``RuntimeError`` if a package is missing.

    ``is_stored`` is False for a test page that bypasses the alarm engine. The console does not know such an incident,
    so its messages link to the console's home page instead.
    """
    context = MessageContext(config.console_url, config.inventory, is_stored)
    clients = []
    for name, settings in destinations_by_name(config.destinations).items():
        # Each kind's module is imported only if it is configured, so that an unused mail library takes no memory.
        module = import_module(f"cfa.delivery.destinations.{settings.traits.module}")
        clients.append(module.build(name, settings, config, context))
    return clients


def pagers_behind_apprise(config: CfaConfig) -> set[str]:
    """Return the names of the Apprise destinations that lead to a pager. Only their secret URLs tell."""
    configured = destinations_by_name(config.destinations)
    return {name for name, settings in configured.items() if settings.kind == "apprise" and has_pager(settings)}


def build_pacers(config: CfaConfig) -> dict[str, Pacer]:
    """Build a pacer for each destination except the log. A pacer groups messages and limits their rate.

    A destination is read by "people" (a chat or mailbox), by a "pager" or by a "program". Only people can take several
    incidents in one message (``can_batch``). A program must get every notification, whereas for the other two, the
    waiting notifications about one incident may be merged into one (``can_condense``).
    """
    pacers = {
        name: Pacer(
            can_batch=settings.traits.reader == "people",
            can_condense=settings.traits.reader != "program",
            group_seconds=settings.group_seconds,
            most_per_minute=settings.most_per_minute,
        )
        for name, settings in destinations_by_name(config.destinations).items()
        if name != LOG_NAME
    }
    for name, pacer in pacers.items():
        carry_over(pacer, *vars(pacer), name=name, settings=config.destinations)
    return pacers
