"""The examples of the reference pages on checks, and what a probe reports."""

import re
from pathlib import Path

import uvloop

from fivenines.config import parse
from fivenines_core.model.masking import forget_secrets
from fivenines_core.wire.attributes import BODY
from tests.canary.kinds.connecting import attempts, reason

PAGES = Path(__file__).parents[3] / "docs/reference/checks"


def example(page, heading, language="yaml"):
    """Return the first code block in that language after the heading."""
    section = (PAGES / page).read_text().partition(f"\n## {heading}\n")[2]
    return re.search(rf"(?s)```{language}\n(.*?)```", section)[1]


def checks_in(text, **addresses):
    """Load a file, with each address in place of ``NAME.example`` and its port."""
    for name, address in addresses.items():
        text = re.sub(rf"(?<![\w-]){name.replace('_', '-')}\.example(:\d+)?", address, text)
    try:
        return parse(text, "fivenines.yaml").canary.checks
    finally:
        forget_secrets()  # or later tests would find a password masked that no check of theirs masks


def probe_check(check, seconds=60):
    return uvloop.run(attempts(check, seconds=seconds))[0]


def reasons_in(text, **addresses):
    return [reason(probe_check(check)) for check in checks_in(text, **addresses)]


def quoted(trace):
    return (trace.attributes or {}).get(BODY, "")
