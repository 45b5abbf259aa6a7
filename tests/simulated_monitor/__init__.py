"""A virtual world for checks, shared by the noise benchmark and the property tests."""
