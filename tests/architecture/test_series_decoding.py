"""Only ``fivenines_core.model.resources`` knows how the stored columns of a series encode services and checks."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("canary", "cfa", "collector", "dashboards", "fivenines", "fivenines_core")
DECODERS = (ROOT / "fivenines_core/model/resources.py", ROOT / "fivenines_core/wire/api_incidents.py")
"""The second has one comparison of its own, because ``wire`` cannot import ``model``."""
SUSPECT = re.compile(r'\.CHECK\b|"check"|(partition|split)\("/"|"/" (not )?in ')
STORED_NAME = re.compile(r"(?<!:)table|scope|service|stored|subject|values")  # ":table" is part of an ARN


def decodes(node: ast.AST) -> bool:
    match node:
        case ast.Call(func=ast.Attribute(value=name, attr=method), args=[ast.Constant("/"), *_]):
            return method.endswith(("partition", "split")) and bool(STORED_NAME.search(ast.unparse(name)))
        case ast.Compare(left=ast.Constant("/"), comparators=[name]):
            return bool(STORED_NAME.search(ast.unparse(name)))
        case ast.Compare():
            text = ast.unparse(node)
            return "OperationClass.CHECK" in text or ("'check'" in text and "operation" in text)
    return False


@pytest.mark.parametrize(
    "code", ['key.table.split("/")', '"/" in table', "kind is OperationClass.CHECK", '"check" in operations']
)
def test_decoding_is_recognised(code):
    assert decodes(ast.parse(code, mode="eval").body)


@pytest.mark.slow
@pytest.mark.parametrize("package", PACKAGES)
def test_no_other_module_decodes_a_series(package):
    found = [
        f"{path.relative_to(ROOT)}:{node.lineno}"
        for path in sorted((ROOT / package).rglob("*.py"))
        if path not in DECODERS and SUSPECT.search(text := path.read_text(encoding="utf-8"))
        for node in ast.walk(ast.parse(text))
        if decodes(node)
    ]
    assert found == [], "use a function of fivenines_core.model.resources"
