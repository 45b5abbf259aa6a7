"""Every table of ``cfa.sqlite``."""
