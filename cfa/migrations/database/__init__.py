"""The numbered steps that rewrite the alarm engine's database. Begin with ``steps``."""
