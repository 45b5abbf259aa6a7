"""Translate between what a mark belongs to and its key in the state database (pure).

The keys are ``boss@example.org`` for a receiver of the full weekly report without a title, and
``["boss@example.org", "month", "Acme", ""]`` for one of any other report. The key of a report's own mark has
``before_first`` in place of the receiver.
"""

import json

from cfa.reports.publishing.marks import ReportIdentity, ReportReceiver

_BEFORE_FIRST = "before_first"


def mark_key(owner: ReportIdentity | ReportReceiver) -> str:
    """Return the key under which the mark of a report or of a subscription is stored."""
    report, name = owner if isinstance(owner, ReportReceiver) else (owner, _BEFORE_FIRST)
    is_plain_weekly = report == ReportIdentity()
    return name if is_plain_weekly else json.dumps([name, *report])


def mark_owner(key: str) -> ReportIdentity | ReportReceiver:
    """Return the report or the subscription whose mark is stored under ``key``."""
    is_json = key.startswith('["') and key.endswith("]")
    name, *fields = json.loads(key) if is_json else [key]
    report = ReportIdentity(*fields)
    return report if name == _BEFORE_FIRST else ReportReceiver(report, name)
