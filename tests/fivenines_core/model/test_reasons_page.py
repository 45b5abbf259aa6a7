"""The manual holds the catalogue of reasons. ``REWRITE_SCRIPTS=1 pytest`` writes its tables again."""

import os
import re
from pathlib import Path

import pytest

from fivenines_core.model.reasons import CHECK_REASONS, NETWORK_REASONS, STORE_REASONS

DOCS = Path(__file__).resolve().parents[3] / "docs"
REASONS = {"reference/reasons.md": [NETWORK_REASONS, CHECK_REASONS], "dynamodb/probes.md": [STORE_REASONS]}
PAGES_WITH_STEPS = {"dynamodb/probes.md"}
TABLE = re.compile(r"\| Reason \| Outcome \| A page says \|.*\n(?:\|.*\n)*")


def table(reasons, has_steps: bool) -> str:
    rows = [["Reason", "Outcome", "A page says", "First step"], ["---"] * 4]
    for code, reason in reasons.items():
        rows.append([f"`{code}`", reason.outcome.replace("_", " "), reason.phrase, reason.step])
    if not has_steps:
        rows = [row[:-1] for row in rows]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


@pytest.mark.parametrize("name", REASONS)
def test_the_page_has_every_reason_as_the_catalogue_has_it(name: str) -> None:
    page = DOCS / name
    tables = [table(reasons, name in PAGES_WITH_STEPS) for reasons in REASONS[name]]
    if os.environ.get("REWRITE_SCRIPTS"):
        remaining = iter(tables)
        page.write_text(TABLE.sub(lambda _: next(remaining), page.read_text(encoding="utf-8")), encoding="utf-8")
    assert TABLE.findall(page.read_text(encoding="utf-8")) == tables
