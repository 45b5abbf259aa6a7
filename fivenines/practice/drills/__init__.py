"""Failure drills: inject faults from a scenario file and check that the expected incidents and pages follow."""
