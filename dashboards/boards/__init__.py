"""Grafana dashboards, built with the Grafana Foundation SDK."""
