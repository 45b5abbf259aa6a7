"""An updated checkout may still have the environment of an earlier release."""

import ast
import sys

import pytest

from fivenines import __main__ as entry_point
from tests.architecture.source_tree import ROOT


def test_an_old_python_is_refused_with_the_remedy(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "version_info", (3, 11, 2))
        with pytest.raises(SystemExit, match=r"needs Python 3\.15.*make install"):
            entry_point.main()


@pytest.mark.parametrize("name", ["__init__.py", "__main__.py"])
def test_an_old_python_can_read_as_far_as_the_refusal(name):
    ast.parse((ROOT / "fivenines" / name).read_text(), feature_version=(3, 11))
