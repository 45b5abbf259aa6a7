"""Say what a restore has kept and brought back, and what is left to do (shell)."""

from collections.abc import Iterator

from fivenines.backup.kept import Kept, Subject
from fivenines.backup.restore import Restored
from fivenines_core.model.formatting import join_names, plural
from fivenines_core.model.grouping import group_by
from fivenines_core.model.plain_text import one_line


def not_kept(kept: Kept) -> Iterator[str]:
    """Yield a warning for each reason why something could not be kept."""
    for reason, subjects in group_by(kept.unknown, lambda subject: kept.unknown[subject]).items():
        names = join_names(subject.replace("_", " ") for subject in subjects)
        yield f"{names} since the backup could not be kept, because {reason}"


def summary(restored: Restored) -> Iterator[str]:
    """Yield the lines. They name no subscriber, because the output may be logged."""
    yield from _kept(restored.kept)
    yield from _people_brought_back(restored)
    yield from _held_back(restored)


def _kept(kept: Kept) -> Iterator[str]:
    if kept.revoked_locations:
        yield f"Locations whose old tokens stay revoked: {', '.join(kept.revoked_locations)}."
    if kept.replaced_secrets:
        yield f"Secrets that stay replaced: {', '.join(kept.replaced_secrets)}."
    if kept.removed_users:
        yield f"Users who stay removed: {', '.join(map(one_line, kept.removed_users))}."
    if kept.unsubscriptions:
        yield f"Subscriptions that stay ended: {kept.unsubscriptions:,}."
    if kept.sent_statements:
        yield f"Statements since the backup that stay on record as sent: {kept.sent_statements:,}."
    if kept.sent_reports:
        yield "The scheduled reports that were sent since the backup are not sent again."


def _people_brought_back(restored: Restored) -> Iterator[str]:
    unknown = restored.kept.unknown
    if Subject.REVOKED_LOCATIONS in unknown:
        yield "Locations that you have revoked since the backup may be back. Check them with: fivenines locations"
    if restored.roles_by_user:
        users = ", ".join(f"{one_line(user)} ({role})" for user, role in restored.roles_by_user.items())
        yield f"Users brought back: {users}."
        yield "All sessions and links have ended. Send new links with: fivenines users add NAME"
        if Subject.REMOVED_USERS in unknown:
            yield "Remove anyone who has left with: fivenines users remove NAME"
    if restored.subscriber_count:
        yield f"Subscribers brought back: {restored.subscriber_count:,}."
        if Subject.UNSUBSCRIPTIONS in unknown:
            yield "They may include addresses that have unsubscribed since the backup."
            yield "Once fivenines runs, remove such an address with: fivenines subscribers remove ADDRESS"


def _held_back(restored: Restored) -> Iterator[str]:
    if Subject.SENT_STATEMENTS in restored.kept.unknown:
        yield "No customer's statement goes by itself for a period that has ended, since it may have been sent already."
    if restored.cancelled_count:
        statements = plural(restored.cancelled_count, "statement")
        yield f"The waiting mail of {statements} was cancelled. Send what is still owed with: fivenines customers send"
    if Subject.SENT_REPORTS in restored.kept.unknown:
        yield "Scheduled reports start again with their next edition."
