"""A missing nats-py is found with the configuration's other problems, before anybody restarts."""

import sys

from fivenines.config import parse
from fivenines.embedded.config_files import SECTIONS, find_problems

TEXT = """\
canary:
  jetstream: {servers: ["nats://127.0.0.1:4222"]}
collector:
  jetstream: {servers: ["nats://127.0.0.1:4222"]}
"""


def test_only_the_sections_that_run_here_need_the_extra(monkeypatch):
    config = parse(TEXT, "f.yaml")
    assert list(find_problems(config, SECTIONS)) == []

    monkeypatch.setitem(sys.modules, "nats", None)  # as if it were not installed
    of_canary, of_collector = find_problems(config, SECTIONS)
    assert of_canary.startswith("f.yaml:2: canary.jetstream: JetStream needs nats-py: python -m pip install")
    assert of_collector.startswith("f.yaml:4: collector.jetstream: ")
    assert list(find_problems(config, ["cfa", "console"])) == []
