"""Generate one report: read its inputs, put its figures together and write its files."""
