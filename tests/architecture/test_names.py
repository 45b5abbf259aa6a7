"""A name means one thing."""

import re
from collections import Counter

from tests.architecture.source_tree import ROOT

CLASS = re.compile(r"^ *class (\w+)[(:\[]", re.MULTILINE)


def test_no_two_classes_of_the_alarm_engine_share_a_name():
    sources = (path.read_text(encoding="utf-8") for path in (ROOT / "cfa").rglob("*.py"))
    counts = Counter(name for source in sources for name in CLASS.findall(source))
    assert counts["Incident"] == 1
    assert [name for name, count in counts.items() if count > 1] == []
