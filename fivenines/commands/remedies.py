"""Suggest a remedy to someone who is trying out a check, when either the service or the check may be wrong (pure)."""

from canary.client.trace import Trace
from fivenines_core.model.reasons import REASONS, step_of

REDIRECTS = (301, 302, 303, 307, 308)
SETTINGS_BY_STATUS = {401: "headers", 403: "headers", 404: "the path"}


def suggest_remedy(reason: str, trace: Trace) -> str:
    """Return the reason's first step, and the setting to correct if the service is right."""
    step, setting = step_of(reason, trace.status), REASONS[reason].setting
    if reason == "unexpected_status" and trace.status is not None:
        if trace.status in REDIRECTS and "location" in trace.headers:
            return f"It redirects to {trace.headers['location']}: watch that address."
        setting = "" if trace.status >= 500 else SETTINGS_BY_STATUS.get(trace.status, setting)
    return f"{step[0].upper()}{step[1:]}{f'; or correct {setting}' if setting else ''}."
