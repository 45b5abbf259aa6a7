"""Presentation: the built-in web console, Grafana dashboards as code, and generated Prometheus rules."""
