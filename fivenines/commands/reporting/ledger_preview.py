"""Show whose figures ``fivenines ledger exclude`` changes (shell).

The preview goes to standard error and never stops the command, because scripts use it, also while nothing runs.
"""

import asyncio
import time
from collections.abc import Coroutine, Sequence
from typing import Any

import typer
from msgspec import structs

from cfa.excluding.preview import Proposal, changes_by
from cfa.reports.generating.customers import record_for_contracts
from cfa.reports.model.period import Period
from fivenines.clients.records import Records
from fivenines.commands.display.exclusion_preview import preview_text
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config
from fivenines_core.model.late_counts import MAX_UNREAD_SECONDS
from fivenines_core.model.part_scopes import listed_services
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.api_exclusions import Change, Preview
from fivenines_core.wire.exclusion import LedgerExclusion

NOT_YET_NUMBERED = -1


def preview_exclusion(settings: Config, start: float, end: float, where: dict[str, str]) -> None:
    """Print what a new exclusion changes."""
    if settings.cfa.inventory.services:  # tables have no downtime
        added = LedgerExclusion(NOT_YET_NUMBERED, start, end, where, in_force=True)
        _print(_changes_by_adding(settings, added))


def preview_undo(settings: Config, number: int) -> None:
    """Print what undoing an exclusion changes."""
    if settings.cfa.inventory.services:
        _print(_changes_by_undoing(settings, number))


def _print(computation: Coroutine[Any, Any, list[Change]]) -> None:
    try:
        with spinner("Computing what changes"):
            changes = asyncio.run(computation)
    except (OSError, ValueError) as error:
        typer.echo(f"warning: cannot show whose figures change: {error}", err=True)
        return
    typer.echo(preview_text(Preview(changes=tuple(changes))), err=True)
    if any(change.customer for change in changes):
        typer.echo("Reports that were sent stay as they are until you send a correction.", err=True)


async def _changes_by_adding(settings: Config, added: LedgerExclusion) -> list[Change]:
    records = Records.of(settings)
    return await _changes(records, added, [*await _exclusions(records), added])


async def _changes_by_undoing(settings: Config, number: int) -> list[Change]:
    records = Records.of(settings)
    present = await _exclusions(records)
    matching = [each for each in present if each.id == number and each.in_force]
    if len(matching) != 1:  # each collector numbers its own
        raise ValueError(f"{len(matching)} exclusions in force have the number {number}")
    undone = structs.replace(matching[0], in_force=False)
    others = [each for each in present if each not in matching]
    return await _changes(records, undone, [*others, undone])


async def _exclusions(records: Records) -> list[LedgerExclusion]:
    async with records.open_ledger() as ledger:
        return await ledger.excluded_times()


async def _changes(records: Records, changed: LedgerExclusion, proposed: Sequence[LedgerExclusion]) -> list[Change]:
    """Return the figures that would change if the ledger's exclusions were ``proposed``.

    ``proposed`` is the whole list after the command, and ``changed`` is the entry in it that is new or undone.
    """
    config = records.config
    inventory = config.inventory
    now = time.time()
    first_day = Period.containing(changed.start, "day", config.report_zone)
    record = await record_for_contracts(
        config, first_day, lambda since: records.read_record(since - MAX_UNREAD_SECONDS, now)
    )
    service = changed.where.get("service") or owner_of(changed.where.get("table", ""))
    proposal = Proposal(
        services=frozenset(map(inventory.renames.name, listed_services(service)) if service else inventory.services),
        start=changed.start,
        end=changed.end,
        of_incidents=record.excluded,
        of_ledger=proposed,
        recorded_times=record.recorded_times,
    )
    async with records.open_ledger() as ledger:
        return await changes_by(proposal, config, record, ledger, now)
