"""Carry who has left, and what has been sent, from the former alarm engine's database into a backup's (shell)."""

import msgspec

from cfa.customers.sent import UNKNOWN_UNTIL, SentReport
from cfa.state.database import EngineDatabase
from cfa.state.feature_rows import report_marks
from cfa.state.former_database import DAMAGED, FormerDatabase, NotKnown
from cfa.state.salvage import UNREADABLE
from fivenines.backup.kept import Kept, Subject


def keep_records(former: FormerDatabase, restored: EngineDatabase, kept: Kept) -> None:
    """Keep each subject whose table is whole. Damage in one does not affect the others."""
    with kept.attempt(Subject.REMOVED_USERS):
        _keep_removed_users(former, restored, kept)
    with kept.attempt(Subject.UNSUBSCRIPTIONS):
        _keep_unsubscriptions(former, restored, kept)
    with kept.attempt(Subject.SENT_STATEMENTS):
        _keep_sent_statements(former, restored, kept)
    with kept.attempt(Subject.SENT_REPORTS):
        _keep_sent_reports(former, restored, kept)


def _keep_removed_users(former: FormerDatabase, restored: EngineDatabase, kept: Kept) -> None:
    former.require_whole("users")
    present = {name.lower() for (name,) in former.rows("users", "name")}
    kept.removed_users = [user.name for user in restored.users() if user.name.lower() not in present]
    for name in kept.removed_users:
        restored.remove_user(name)


def _keep_unsubscriptions(former: FormerDatabase, restored: EngineDatabase, kept: Kept) -> None:
    former.require_whole("subscribers")
    rows = former.rows("subscribers", "token", "confirmed_at")
    present = {token for token, confirmed_at in rows if confirmed_at is not None}
    count_in_backup = restored.subscriber_count()
    for token in restored.subscriber_tokens() - present:
        restored.delete_subscriber(token)
    kept.unsubscriptions = count_in_backup - restored.subscriber_count()


def _keep_sent_statements(former: FormerDatabase, restored: EngineDatabase, kept: Kept) -> None:
    """Copy each statement that is new or has been mailed further. Those of a damaged table are kept if they can be read."""
    in_backup = set(restored.customer_reports())
    has_damaged_body = False
    for report_id, body, document in former.rows("customer_reports", "id", "body", "document"):
        if body in in_backup:
            continue
        try:
            msgspec.json.decode(body, type=SentReport)
        except (*UNREADABLE, TypeError):
            has_damaged_body = True
        else:
            restored.add_customer_reports([(report_id, body, document)])
    kept.sent_statements = len(restored.customer_reports()) - len(in_backup)
    if has_damaged_body:
        raise NotKnown(DAMAGED)
    former.require_whole("customer_reports")
    # The former state may itself have come from a restore that could not tell what had been sent.
    restored.set_meta(UNKNOWN_UNTIL, former.meta.get(UNKNOWN_UNTIL, 0.0))


def _keep_sent_reports(former: FormerDatabase, restored: EngineDatabase, kept: Kept) -> None:
    former.require_whole("meta")
    marks = report_marks(former.meta)
    kept.sent_reports = any(marks.get(key, mark) > mark for key, mark in restored.reports_sent().items())
    restored.set_report_marks(marks)


def hold_back_unknown(restored: EngineDatabase, kept: Kept, now: float) -> int:
    """Let nothing go by itself that may have been sent since the backup. Return the number of cancelled statements."""
    if Subject.SENT_REPORTS in kept.unknown:
        restored.set_report_marks({})  # each receiver then starts with the next edition
    if Subject.SENT_STATEMENTS not in kept.unknown:
        return 0
    restored.set_meta(UNKNOWN_UNTIL, now)
    return _cancel_waiting(restored, now)


def _cancel_waiting(restored: EngineDatabase, now: float) -> int:
    reports = [msgspec.json.decode(body, type=SentReport) for body in restored.customer_reports()]
    waiting = [report for report in reports if report.sent.waiting]
    for report in waiting:
        # The engine stops the mail to each cancelled address when it loads the record.
        restored.update_customer_report(report.key.id, msgspec.json.encode(report.with_cancellation("restore", now)))
    return len(waiting)
