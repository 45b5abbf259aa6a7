"""The figures of each service: its state, uptime, error budget and history."""
