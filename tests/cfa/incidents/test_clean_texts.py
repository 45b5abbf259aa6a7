"""Control characters are removed from the reasons that a customer's letter shows."""

from cfa.incidents.actions import OperatorAction
from cfa.incidents.clean_texts import with_clean_texts


def test_a_public_reason_loses_only_its_control_characters():
    reason = "Z\u00fcrich\x07: 5\u00a0min\x7f, \U0001f468\u200d\U0001f527"
    action = OperatorAction(kind="exclude", by="ann", object_id="i-1", text="\x08", public_reason=reason)
    clean = with_clean_texts(action)
    assert (clean.text, clean.public_reason) == ("", "Z\u00fcrich: 5\u00a0min, \U0001f468\u200d\U0001f527")
