"""The two walks through the code name functions and types that exist, and that use the manual's words."""

import ast
import re

import pytest

from tests.architecture.source_tree import ROOT

WALKS = ("internals/from-a-503-to-a-page.md", "internals/from-a-log-line-to-a-credit.md")
PLACE = re.compile(r"`([\w/]+\.py)(?::([\w.]+))?`")
STORED_WORDS = {"table", "endpoint", "router", "book", "trouble", "subject", "vantage", "recused"}
"""Words that only stored data, DynamoDB's code and the tables' detector use for our own things."""

each_walk = pytest.mark.parametrize("text", [(ROOT / "docs" / walk).read_text("utf-8") for walk in WALKS], ids=WALKS)


def definition(file, dotted_name):
    node = ast.parse((ROOT / file).read_text("utf-8"))
    for name in filter(None, dotted_name.split(".")):
        members = {getattr(member, "name", None): member for member in node.body}
        assert name in members, f"{file} has no {dotted_name}"
        node = members[name]
    return node


def words_in(node):
    names = (getattr(each, field, None) for each in ast.walk(node) for field in ("id", "attr", "arg", "name"))
    words = (word for name in names if name for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+", name))
    return {word.lower().removesuffix("s") for word in words}


@pytest.mark.slow
@each_walk
def test_each_step_names_a_function_and_a_type_that_exist(text):
    steps = re.findall(r"^\d+\. .*", text, re.MULTILINE)
    assert len(steps) > 10
    for step in steps:
        kinds = {type(definition(*place)) for place in PLACE.findall(step)}
        assert ast.ClassDef in kinds, step
        assert kinds & {ast.FunctionDef, ast.AsyncFunctionDef}, step


@pytest.mark.slow
@each_walk
def test_all_that_a_walk_names_uses_the_manuals_words(text):
    found = {place: words_in(definition(*place)) & STORED_WORDS for place in PLACE.findall(text)}
    assert {place: words for place, words in found.items() if words} == {}
