"""Collect what a restore has kept of the former state, and what it could not keep (shell).

A restore must undo no revocation, and repeat no mail. So it carries what only moves forward from the state that it
replaces into the unpacked backup. That state may be missing or damaged, which never stops the restore.
"""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum, auto

from cfa.state.former_database import NotKnown


class Subject(StrEnum):
    """Something that only moves forward."""

    REVOKED_LOCATIONS = auto()
    REPLACED_SECRETS = auto()
    REMOVED_USERS = auto()
    UNSUBSCRIPTIONS = auto()
    SENT_STATEMENTS = auto()
    SENT_REPORTS = auto()


@dataclass
class Kept:
    """What has happened since the backup, and stays so. ``unknown`` says why a subject could not be kept.

    ``sent_reports`` is true if any scheduled report has been sent.
    """

    revoked_locations: list[str] = field(default_factory=list)
    replaced_secrets: list[str] = field(default_factory=list)
    removed_users: list[str] = field(default_factory=list)
    unsubscriptions: int = 0
    sent_statements: int = 0
    sent_reports: bool = False
    unknown: dict[Subject, str] = field(default_factory=dict)

    @contextlib.contextmanager
    def attempt(self, *subjects: Subject) -> Iterator[None]:
        """End the block if the former state cannot tell about these subjects, and note why."""
        try:
            yield
        except NotKnown as error:
            self.unknown |= dict.fromkeys(subjects, str(error))
