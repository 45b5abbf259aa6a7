"""List unknown times in the terminal, each with the two commands that settle it for all its services (shell)."""

from collections.abc import Collection, Iterator

from fivenines.commands.display.plain_lines import wrapped
from fivenines.commands.shared.gap_commands import downtime_command
from fivenines_core.model.gap_wording import MAX_NAMED
from fivenines_core.model.unknown_events import owed_sentences, to_settle
from fivenines_core.wire.progress import UnknownTime


def unknown_with_commands(unknown: Collection[UnknownTime], zone: str) -> Iterator[str]:
    """Yield the times that settle themselves, and then the longest of those that need an operator."""
    for sentence in owed_sentences(unknown, zone):
        yield from wrapped(sentence)
    found = to_settle(unknown, MAX_NAMED)
    for each in found.longest:
        yield from wrapped(each.described(zone))
        yield "If the service was down, record that. If you know that it worked, vouch for it:"
        yield f"  {downtime_command('record', 'it was down', each.event, zone)}"
        yield f"  {downtime_command('vouch', 'it worked', each.event, zone)}"
    if found.rest:
        yield found.rest
