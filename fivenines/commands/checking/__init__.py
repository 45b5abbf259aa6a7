"""Run checks once: ``fivenines test``, and the trials of ``config check --ask`` and ``watch``."""
