"""Read the thresholds of probes from Prometheus' alerting rules (pure)."""

import math
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from fivenines.importing.documents import Section, has_key, origin
from fivenines.importing.model import Entry
from fivenines.importing.patterns import from_go
from fivenines.importing.relabeling import Labels
from fivenines.importing.texts import certificate_days, duration_text
from fivenines_core.io.yaml_node import Node

Meaning = Literal["down", "up", "certificate", "slow", "unknown"]
BLACKBOX_METRICS = "probe_"
GATUS_METRICS = "gatus_"
_GATUS_SUCCESS = "gatus_results_endpoint_success"
_SELECTOR = re.compile(r"""\{((?:[^{}"']|"(?:\\.|[^"\\])*"|'[^']*')*)\}""")
_MATCHER = re.compile(r"""(\w+)\s*(=~|!~|!=|=)\s*(?:"((?:\\.|[^"\\])*)"|'([^']*)')""")

# The patterns below match an expression whose selectors, spaces and parentheses have been removed. So
# ``probe_success{job="web"} == 0 and up == 1`` reads ``probe_success==0andup==1``.
_PRODUCT = r"\d[\d.]*(?:\*\d[\d.]*)*"
# _LEFT is the time that a certificate has left, "… - time()". _UNIT is any divisors after it, such as "/ 86400".
_LEFT = "probe_ssl_earliest_cert_expiry-time"
_UNIT = r"(?:/\d[\d.]*)*"
_UNEXPIRED = rf"{_LEFT}{_UNIT}>=?0"
_SHAPES: tuple[tuple[Meaning, str], ...] = (
    ("down", r"probe_success(?:==0|<1|!=1)(?:andup==1)?"),
    ("up", r"probe_success(?:==1|>0|!=0)"),
    ("certificate", rf"(?:{_UNEXPIRED}and)?{_LEFT}(?P<unit>{_UNIT})<=?(?P<limit>{_PRODUCT})(?:and{_UNEXPIRED})?"),
    ("slow", rf"(?:avg_over_time)?probe_(?:http_|icmp_)?duration_seconds(?:\[\w+\])?>=?(?P<limit>{_PRODUCT})"),
)
"""The expressions that are understood."""


class LabelCondition(NamedTuple):
    """One condition in a rule's selector, such as ``job!~"dev.*"``."""

    label: str
    pattern: re.Pattern[str]
    must_match: bool


@dataclass(frozen=True, slots=True)
class Rule:
    """An alerting rule. ``meaning`` says what makes it fire.

    For ``down`` and ``up``, ``seconds`` is how long that state must last (the rule's ``for``). For ``certificate`` and
    ``slow``, it is the limit on the remaining validity or on the probe's duration.
    """

    meaning: Meaning
    matchers: tuple[LabelCondition, ...]
    seconds: float
    origin: str

    def selects(self, labels: Labels) -> bool:
        """Return True if the rule applies to a target with ``labels``."""
        return all(bool(pattern.fullmatch(labels.get(name, ""))) == wanted for name, pattern, wanted in self.matchers)

    def may_select(self, labels: Labels) -> bool:
        """Return False only if ``labels`` rule the target out. Prometheus may add further labels to them."""
        known = tuple(matcher for matcher in self.matchers if matcher.label in labels)
        return replace(self, matchers=known).selects(labels)


def read_rules(nodes: Iterable[Node], prefix: str, notes: list[str]) -> list[Rule]:
    """Return the rules on the metrics that begin with ``prefix``, and add a note on each one that is not understood."""
    rules = []
    for node in (node for node in nodes if has_key(node, "alert") and has_key(node, "expr")):
        if prefix not in str(node.mapping()["expr"].value):
            continue
        rule = None
        with suppress(ValueError):
            rule = _parse(Section(node, {}))
        if rule:
            rules.append(rule)
        else:
            rules.append(Rule("unknown", matchers=(), seconds=0, origin=origin(node)))  # it may alert on any target
            notes.append(f"{origin(node)}: the alert {node.mapping()['alert'].value} is not imported")
    # An "up" rule with the same selector as a "down" rule only announces the recovery, so it is dropped.
    outages = {rule.matchers for rule in rules if rule.meaning == "down"}
    return [rule for rule in rules if rule.meaning != "up" or rule.matchers not in outages]


def _parse(rule: Section) -> Rule | None:
    expression = rule.text("expr").replace(_GATUS_SUCCESS, "probe_success")  # both are 1 or 0
    bare = re.sub(r"[\s()]", "", _SELECTOR.sub("", expression))
    selectors = ",".join(_SELECTOR.findall(expression))
    matchers = tuple(_matcher(*parts) for parts in _MATCHER.findall(selectors))
    for meaning, shape in _SHAPES:
        if match := re.fullmatch(shape, bare):
            seconds = rule.seconds("for") if meaning in ("down", "up") else _limit_seconds(match)
            return Rule(meaning, matchers, seconds, origin(rule.node))
    return None


def _limit_seconds(match: re.Match[str]) -> float:
    """Return the limit. A divisor on the left is one of its factors: ``/ 86400 < 14`` gives 86400 * 14 seconds."""
    divisors = match.groupdict().get("unit", "").split("/")[1:]
    return math.prod(map(float, [*divisors, *match["limit"].split("*")]))


def _matcher(name: str, operator: str, double_quoted: str, single_quoted: str) -> LabelCondition:
    value = re.sub(r"\\(.)", r"\1", double_quoted or single_quoted)
    pattern = from_go(value) if "~" in operator else re.escape(value)
    return LabelCondition(name, re.compile(pattern), must_match=not operator.startswith("!"))


def apply_rules(entry: Entry, rules: Sequence[Rule], labels: Labels, *, timeout: float, has_tls: bool) -> None:
    """Give the entry the thresholds of the rules that select it. Of several, the one that fires soonest counts."""

    def limits(meaning: Meaning) -> list[float]:
        return [rule.seconds for rule in rules if rule.meaning == meaning and rule.selects(labels)]

    if limits("up"):
        raise ValueError("an alert expects this probe to fail, which no check can")
    if waits := limits("down"):
        entry.settings["page_after"] = duration_text(min(waits))
    elif possible := [rule for rule in rules if rule.meaning == "down" and rule.may_select(labels)]:
        soonest = min(possible, key=lambda rule: rule.seconds)
        entry.settings["page_after"] = duration_text(soonest.seconds)
        entry.changes.append(
            f"it pages by the alert at {soonest.origin}, although these files do not give it that alert's labels"
        )
    elif any(rule.meaning == "down" for rule in rules) and not any(rule.may_select(labels) for rule in rules):
        # Without any rule on outages, the rules are probably in a file that was not given.
        entry.has_alerted = False
    elif entry.has_alerted:
        entry.notes.append("no imported alert rule covers it, so page_after has its default")
    if (slow := limits("slow")) and 0 < min(slow) < timeout:
        entry.settings["slow"] = duration_text(min(slow))
    # A limit of 0 fires only once the certificate has expired. If there is no other, min_days keeps its default.
    if has_tls and any(expiry := limits("certificate")):
        entry.checks[0]["min_days"] = certificate_days(max(expiry))
