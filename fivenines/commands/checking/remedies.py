"""Suggest a remedy to someone who is trying out a check, when either the service or the check may be wrong (pure)."""

import re
from collections.abc import Container
from typing import NamedTuple

from canary.client.trace import Trace
from fivenines_core.io.validation_errors import written_key
from fivenines_core.model.http_urls import REDIRECTS
from fivenines_core.model.reasons import REASONS, step_of

SETTINGS_BY_STATUS = {401: "headers", 403: "headers", 404: "the path"}
_SHORT_AND_FULL = re.compile(r"(\w+) \((\w+)\)")


class Written(NamedTuple):
    """The form of a check in the file: its ``keys``, and its place under ``services`` or in ``canary.checks``."""

    keys: Container[str] = ()
    is_shorthand: bool = True

    def name_of(self, setting: str) -> str:
        """Replace each pair of a short and a full name, such as ``within (deadline_seconds)``, with the one to use.

        That is the key which the check has already, or else the one that suits its place in the file.
        """

        def choose(pair: re.Match[str]) -> str:
            short_name, full_name = pair.groups()
            return written_key(full_name, self.keys) or (short_name if self.is_shorthand else full_name)

        return _SHORT_AND_FULL.sub(choose, setting)


def redirect_of(trace: Trace) -> str | None:
    """Return the address that the response redirects to, if it does."""
    return trace.headers.get("location") if trace.status in REDIRECTS else None


def suggest_remedy(reason: str, trace: Trace, written: Written) -> str:
    """Return what to do first about this reason of failure, and which setting to correct if the check is at fault."""
    step, setting = step_of(reason, trace.status), REASONS[reason].setting
    if reason == "unexpected_status" and trace.status is not None:
        if location := redirect_of(trace):
            return f"It redirects to {location}: watch that address, or add follow: true."
        setting = "" if trace.status >= 500 else SETTINGS_BY_STATUS.get(trace.status, setting)
    alternative = f"; or correct {written.name_of(setting)}" if setting else ""
    return f"{step[0].upper()}{step[1:]}{alternative}."
