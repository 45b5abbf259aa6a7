"""The deployment gate: decides from errors and latency whether to promote, hold or roll back a new version."""
