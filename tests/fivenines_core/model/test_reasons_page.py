"""The manual holds the catalogue of reasons. ``REWRITE_SCRIPTS=1 pytest`` writes its tables again."""

import os
import re
from pathlib import Path

import pytest

from fivenines_core.model.reasons import CHECK_REASONS, NETWORK_REASONS, STORE_REASONS

DOCS = Path(__file__).resolve().parents[3] / "docs"
REASONS = {"reference/reasons.md": [NETWORK_REASONS, CHECK_REASONS], "dynamodb/probes.md": [STORE_REASONS]}
HEAD = "| Reason | Outcome | A page says | First step |\n| --- | --- | --- | --- |\n"


def table(reasons) -> str:
    rows = (f"| `{code}` | {r.outcome.replace('_', ' ')} | {r.phrase} | {r.step} |\n" for code, r in reasons.items())
    return HEAD + "".join(rows)


@pytest.mark.parametrize("name", REASONS)
def test_the_page_has_every_reason_with_its_outcome_phrase_and_step(name: str) -> None:
    page = DOCS / name
    tables = [table(reasons) for reasons in REASONS[name]]
    pattern = re.compile(rf"{re.escape(HEAD)}(?:\|.*\n)*")
    if os.environ.get("REWRITE_SCRIPTS"):
        remaining = iter(tables)
        page.write_text(pattern.sub(lambda _: next(remaining), page.read_text(encoding="utf-8")), encoding="utf-8")
    assert pattern.findall(page.read_text(encoding="utf-8")) == tables
