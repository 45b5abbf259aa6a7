"""Compare a world with twins that have the same requests and failures, but more or fewer sources."""

from collections.abc import Iterator
from dataclasses import replace

from tests.worlds.playing.play import play
from tests.worlds.record import Record
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import read_messages
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.model import CLIENTS, SERVERS
from tests.worlds.world import Service, World

TOLERANCE = 0.03
"""A further source moves the moments of all scrapes, and with them the ends of an outage."""


def differences_by_source(record: Record) -> list[Violation]:
    """Return how the twins of the world's first service differ from it, where they must not."""
    service = record.world.services[0]
    return [*_lowered_downtime(record, service), *_slower_than_checks(record, service)]


def _lowered_downtime(record: Record, service: Service) -> Iterator[Violation]:
    """Adding a healthy check or source never lowers downtime."""
    before = record.downtime[service.name].seconds
    for addition, twin in _with_healthy_additions(service):
        after = play(_with(record.world, twin)).downtime[service.name].seconds
        if after < before - max(TOLERANCE * before, Allowance.ROUNDING.seconds):
            text = f"with {addition}, {service.name} is charged {after:.1f} s instead of {before:.1f} s"
            yield Violation(record.world.seconds, "lowered_downtime", text, service.name)


def _with_healthy_additions(service: Service) -> Iterator[tuple[str, Service]]:
    """A failure names the sources that see it, so one that is added sees none."""
    if service.has_checks:
        yield "a further healthy check", replace(service, healthy_every=2)
    else:
        yield "a healthy check", replace(service, has_checks=True, every=2)
    if len(service.traffic.sources) == 1:
        yield "a healthy source", replace(service, traffic=replace(service.traffic, sources=(SERVERS, CLIENTS)))


def _slower_than_checks(record: Record, service: Service) -> Iterator[Violation]:
    """An outage that checks see pages as fast as it would without any counts."""
    if not record.world.happenings(("error",), service.name):
        return
    with_counts = _first_pages(record, service)
    without_counts = _first_pages(play(_with(record.world, replace(service, traffic=None))), service)
    for destination, at in without_counts.items():
        due = at + Allowance.ROUNDING.seconds
        if with_counts.get(destination, record.world.seconds) > due:
            text = f"checks alone would have paged {destination} for {service.name} by now"
            yield Violation(due, "as_fast_as_checks", text, service.name, destination)


def _first_pages(record: Record, service: Service) -> dict[str, float]:
    """Return when each destination first heard that the service pages."""
    messages = [each for each in read_messages(record) if service.name in each.failing and not each.is_ticket]
    return {each.destination: each.at for each in reversed(messages)}


def _with(world: World, service: Service) -> World:
    return replace(world, services=tuple(service if each.name == service.name else each for each in world.services))
