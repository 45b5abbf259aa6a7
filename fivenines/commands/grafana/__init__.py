"""Commands that generate Grafana dashboards and the Prometheus rules behind them."""
