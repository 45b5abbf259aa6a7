"""`fivenines mitigation` says in one line what came of an action."""

from typing import Any

import pytest

from fivenines.commands.on_call.mitigation import _format_action

ACTION: dict[str, Any] = {
    "hook": "shift-zone", "incident": "i-1", "decided_at": 1764000000.0, "dry_run": False, "error": None,
    "done_at": 1764000001.0, "recovered_at": 1764000004.5, "undone_at": 1764000091.0,
}  # fmt: skip


@pytest.mark.parametrize(
    ("changes", "end"),
    [
        ({}, "done, canaries healthy 3.5 s after it, undone after 90 s"),
        ({"recovered_at": None, "undone_at": None}, "done"),
        ({"dry_run": True}, "dry run"),
        ({"error": "it hangs"}, "failed: it hangs"),
        ({"done_at": None}, "started; its outcome is unknown"),
    ],
)
def test_an_actions_outcome_is_printed_in_words(changes: dict[str, Any], end: str) -> None:
    """When it was, which hook, for which incident, and how it ended."""
    line = _format_action(ACTION | changes, "Europe/Berlin")
    assert line.startswith("2025-11-24 17:00:00 CET  shift-zone")
    assert line.endswith(f"i-1  {end}")
