"""Are the dashboards well made and current? (shell)."""

import importlib
from pathlib import Path
from typing import Any

from dashboards.boards.queries import filled
from dashboards.build import BOARDS, GENERATED, to_text
from dashboards.lint import lint


def check(generated: Path = GENERATED) -> list[str]:
    """Problems in words: rules broken, PromQL that does not parse (where promql-parser is installed), files that are stale."""
    problems = []
    for name, board in BOARDS.items():
        problems += [f"{name}: {problem}" for problem in [*lint(board), *_unparsable(board)]]
        path = generated / f"{name}.json"
        if not path.is_file() or path.read_text(encoding="utf-8") != to_text(board):
            problems.append(f"{name}: {path} is not current; run: fivenines dashboards build")
    return problems


def expressions(dashboard: dict[str, Any]) -> list[tuple[str, str]]:
    """Title and expression of every query of panels and annotations."""
    panels = [(panel["title"], target["expr"]) for panel in dashboard["panels"] for target in panel.get("targets", [])]
    return panels + [(one["name"], one["expr"]) for one in dashboard["annotations"]["list"]]


def _unparsable(dashboard: dict[str, Any]) -> list[str]:
    """Expressions that are not PromQL; none are looked at without the (development) parser."""
    try:
        parser = importlib.import_module("promql_parser")
    except ImportError:
        return []
    problems = []
    for title, expression in expressions(dashboard):
        try:
            parser.parse(filled(expression))
        except ValueError as error:
            problems.append(f"{title}: {error}")
    return problems
