"""Check that the Grafana dashboards pass the lint rules and that their generated files are up to date (shell)."""

import importlib
from pathlib import Path
from typing import Any

from dashboards.boards.queries import substitute_variables
from dashboards.build import BOARDS, GENERATED, to_text
from dashboards.lint import lint


def check(generated: Path = GENERATED) -> list[str]:
    """Return a message for each lint violation, stale file and (if promql-parser is installed) invalid query."""
    problems = []
    for name, board in BOARDS.items():
        problems += [f"{name}: {problem}" for problem in [*lint(board), *_syntax_errors(board)]]
        path = generated / f"{name}.json"
        if not path.is_file() or path.read_text() != to_text(board):
            problems.append(f"{name}: {path} is not current; run: fivenines dashboards build")
    return problems


def expressions(dashboard: dict[str, Any]) -> list[tuple[str, str]]:
    """Return the title and PromQL expression of every panel query and annotation."""
    panels = [(panel["title"], target["expr"]) for panel in dashboard["panels"] for target in panel.get("targets", [])]
    return panels + [(annotation["name"], annotation["expr"]) for annotation in dashboard["annotations"]["list"]]


def _syntax_errors(dashboard: dict[str, Any]) -> list[str]:
    """Return the PromQL syntax errors, or none if the parser (a development dependency) is not installed."""
    try:
        parser = importlib.import_module("promql_parser")
    except ImportError:
        return []
    problems = []
    for title, expression in expressions(dashboard):
        try:
            parser.parse(substitute_variables(expression))
        except ValueError as error:
            problems.append(f"{title}: {error}")
    return problems
