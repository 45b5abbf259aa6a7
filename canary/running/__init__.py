"""A running canary: its process, zones and hosts, and the worker that sends the probes of checks."""
