"""The detector for jobs, which report each run with a ping."""
