"""Translate between what a mark belongs to and its key in the state database (pure).

The keys are ``boss@example.org`` for a receiver of the full weekly report without a title, and
``["boss@example.org", "month", "Acme", ""]`` for one of any other report. The key of a report's own mark has
``before_first`` in place of the receiver.
"""

import json

from cfa.reports.publishing.marks import Report, Subscription

_BEFORE_FIRST = "before_first"


def mark_key(owner: Report | Subscription) -> str:
    """Return the key under which the mark of a report or of a subscription is stored."""
    report, name = owner if isinstance(owner, Subscription) else (owner, _BEFORE_FIRST)
    is_plain_weekly = report == Report()
    return name if is_plain_weekly else json.dumps([name, *report])


def mark_owner(key: str) -> Report | Subscription:
    """Return the report or the subscription whose mark is stored under ``key``."""
    is_json = key.startswith('["') and key.endswith("]")
    name, *fields = json.loads(key) if is_json else [key]
    report = Report(*fields)
    return report if name == _BEFORE_FIRST else Subscription(report, name)
