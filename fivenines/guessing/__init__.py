"""Guess the settings with which a program's request counters are counted, for ``fivenines watch``.

They are written into the configuration file, so nothing here is used while fivenines runs.
"""
