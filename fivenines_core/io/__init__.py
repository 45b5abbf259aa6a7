"""Shared input and output: YAML files, secrets, TLS, HTTP listeners and durable files."""
