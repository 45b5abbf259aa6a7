"""Remove the control characters that come with pasted text, and that a PDF would show as boxes (pure)."""

from copy import replace

from cfa.incidents.actions import OperatorAction
from fivenines_core.model.plain_text import without_controls


def with_clean_texts(action: OperatorAction) -> OperatorAction:
    """Return the action without control characters in its reasons, notes and public messages."""
    mute = action.mute
    if mute is not None:
        mute = replace(mute, public_message=without_controls(mute.public_message))
    return replace(
        action, text=without_controls(action.text), public_reason=without_controls(action.public_reason), mute=mute
    )
