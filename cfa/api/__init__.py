"""The alarm engine's HTTP API: status, incidents, services, operator actions, the deployment gate and metrics."""
