"""Asks a real Prometheus what Grafana would ask for the boards."""

import copy
import json
import re
import subprocess
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

from dashboards.boards.board import Json
from dashboards.boards.queries import substitute_variables
from dashboards.build import BOARDS
from dashboards.check import expressions
from tests.dashboards.peers import program

DAY = 86400


def backfill(directory: Path, series: Mapping[str, Mapping[int, float]]) -> None:
    """Store values by time for the Prometheus that will run in ``directory``."""
    lines = [f"{name} {value} {at}\n" for name, values in series.items() for at, value in values.items()]
    (directory / "samples").write_text("".join(lines) + "# EOF\n")
    command = [program("promtool"), "tsdb", "create-blocks-from", "openmetrics", "samples", "data"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)


def panel(board: str, title: str) -> dict[str, Any]:
    return next(one for one in BOARDS[board]["panels"] if one["title"] == title)


@dataclass
class Reader:
    """The boards at the time ``at``, with one service chosen, and the groups that a pattern matches."""

    url: str
    at: float
    service: str = "store"
    groups: str = ".*"

    def get(self, path: str, **parameters: object) -> Any:
        """The data of an answer of the HTTP API."""
        with urlopen(f"{self.url}/api/v1/{path}?{urlencode(parameters)}", timeout=60) as answer:
            return json.load(answer)["data"]

    def values(self, expression: str, *, since: float | None = None) -> list[float]:
        """The present values, or all since then; NaN is no value."""
        query = substitute_variables(expression, service=self.service, groups=self.groups, rate_interval="20s")
        found = self.get("query_range", query=query, start=since or self.at, end=self.at, step=2)["result"]
        return [float(value) for series in found for _, value in series["values"] if value != "NaN"]

    def shown(self, board: str, title: str) -> list[float]:
        """The present values of a panel's first query."""
        return self.values(panel(board, title)["targets"][0]["expr"])

    def answered(self, name: str, seconds: int) -> Json:
        """A board with Prometheus' answer beside each query, for a time range of that length."""
        board = copy.deepcopy(BOARDS[name])
        step = max(1, seconds // 300)
        for annotation in board["annotations"]["list"]:
            annotation.update(self._answer(annotation, seconds, step))
        for one in board["panels"]:
            for query in one.get("targets", []):
                if days := one.get("timeFrom"):
                    query.update(self._answer(query, int(days.removesuffix("d")) * DAY, DAY))
                else:
                    query.update(self._answer(query, seconds, step))
        return board

    def _answer(self, query: Json, seconds: int, step: int) -> Json:
        """The answer with its time range. Grafana aligns a range to its step, but not an instant query."""
        text = substitute_variables(query["expr"], service=self.service, groups=self.groups, rate_interval="20s")
        end = int(self.at) // step * step
        time_range = {"start": end - seconds, "end": end, "step": step}
        if query.get("instant"):
            return time_range | self.get("query", query=text, time=self.at)
        return time_range | self.get("query_range", query=text, **time_range)

    def without_data(self, since: float) -> Iterator[str]:
        """Panels with an empty query now, annotations that marked nothing since then, and variables without a choice."""
        midnight = Reader(self.url, self.at // DAY * DAY, self.service)  # Grafana aligns a query to its step
        for name, board in BOARDS.items():
            daily = {one["title"] for one in board["panels"] if one.get("interval") == "1d"}
            marks = {one["expr"] for one in board["annotations"]["list"]}
            for title, expression in expressions(board):
                reader = midnight if title in daily else self
                if not reader.values(expression, since=since if expression in marks else None):
                    yield f"{name}: {title}"
            for variable in (one for one in board["templating"]["list"] if one["type"] == "query"):
                ((series, label),) = re.findall(r"label_values\((.+), (\w+)\)", substitute_variables(variable["query"]))
                if not self.get(f"label/{label}/values", **{"match[]": series}):
                    yield f"{name}: ${label}"

    def green(self) -> set[str]:
        """Panels with a value in a green threshold. As in Grafana, a missing value takes the base color."""
        found = set()
        for name, board in BOARDS.items():
            for one in board["panels"]:
                for index, target in enumerate(one.get("targets", [])):
                    base, *steps = _steps(one, index)
                    if "green" in json.dumps([base, steps]):
                        for value in self.values(target["expr"]) or [float("-inf")]:
                            if "green" in [base, *(step for step in steps if step["value"] <= value)][-1]["color"]:
                                found.add(f"{name}: {one['title']}")
        return found


def _steps(one: dict[str, Any], index: int) -> Any:
    """The thresholds of a query. A table has an override for each, in the same order."""
    if one["type"] != "table":
        return one["fieldConfig"]["defaults"]["thresholds"]["steps"]
    settings = one["fieldConfig"]["overrides"][index]["properties"]
    return next(setting["value"]["steps"] for setting in settings if setting["id"] == "thresholds")
